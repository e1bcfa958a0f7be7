// Package memnet provides in-memory connections and a listener for them. In a synctest bubble they run on virtual
// time.
package memnet

import (
	"io"
	"net"
	"os"
	"sync"
	"time"
)

// half is one direction of a connection. mu guards the fields below it.
type half struct {
	size int
	open func() bool // called with mu held

	mu         sync.Mutex
	changed    *sync.Cond
	data       []byte
	eof, abort bool // the writer has closed; the reader has closed
	deadlines  [2]time.Time
	timers     [2]*time.Timer
}

// Indexes into half.deadlines and half.timers.
const (
	reading = iota
	writing
)

// Pipe returns both ends of a connection. Unlike net.Pipe it has addresses, and buffers size bytes in each direction
// before Write blocks. While open returns false, neither data nor a close reaches the other end; call Wake when its
// result changes.
func Pipe(client, server net.Addr, size int, open func() bool) (near, far *Conn) {
	up, down := &half{size: size, open: open}, &half{size: size, open: open}
	up.changed, down.changed = sync.NewCond(&up.mu), sync.NewCond(&down.mu)
	return &Conn{in: down, out: up, local: client, remote: server}, &Conn{in: up, out: down, local: server, remote: client}
}

func (h *half) wake() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.changed.Broadcast()
}

func (h *half) passed(which int) bool {
	at := h.deadlines[which]
	return !at.IsZero() && !time.Now().Before(at)
}

func (h *half) set(which int, at time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if t := h.timers[which]; t != nil {
		t.Stop()
		h.timers[which] = nil
	}
	h.deadlines[which] = at
	if wait := time.Until(at); !at.IsZero() && wait > 0 {
		h.timers[which] = time.AfterFunc(wait, h.wake)
	}
	h.changed.Broadcast()
}

func (h *half) read(b []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for {
		switch {
		case h.abort:
			return 0, net.ErrClosed
		case h.passed(reading):
			return 0, os.ErrDeadlineExceeded
		case len(h.data) > 0 && h.open():
			n := copy(b, h.data)
			if h.data = h.data[n:]; len(h.data) == 0 {
				h.data = nil // or tests that measure a server's memory would count the buffer
			}
			h.changed.Broadcast()
			return n, nil
		case h.eof && len(h.data) == 0 && h.open():
			return 0, io.EOF
		}
		h.changed.Wait()
	}
}

func (h *half) write(b []byte) (n int, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for {
		switch room := h.size - len(h.data); {
		case h.eof:
			return n, net.ErrClosed
		case h.abort && h.open():
			return n, io.ErrClosedPipe
		case h.passed(writing):
			return n, os.ErrDeadlineExceeded
		case n == len(b):
			return n, nil
		case room > 0:
			k := min(room, len(b)-n)
			h.data = append(h.data, b[n:n+k]...)
			n += k
			h.changed.Broadcast()
			continue
		}
		h.changed.Wait()
	}
}

func (h *half) stop(flag *bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	*flag = true
	for _, t := range h.timers {
		if t != nil && h.eof && h.abort {
			t.Stop()
		}
	}
	h.changed.Broadcast()
}

// Conn is one end of a Pipe.
type Conn struct {
	in, out       *half
	local, remote net.Addr
}

// Wake makes blocked reads and writes check again whether the pipe is open.
func (c *Conn) Wake() {
	c.in.wake()
	c.out.wake()
}

// Read implements net.Conn.
func (c *Conn) Read(b []byte) (int, error) { return c.in.read(b) }

// Write implements net.Conn.
func (c *Conn) Write(b []byte) (int, error) { return c.out.write(b) }

// Close lets the other end read the buffered data, followed by EOF.
func (c *Conn) Close() error {
	c.out.stop(&c.out.eof)
	c.in.stop(&c.in.abort)
	return nil
}

// LocalAddr implements net.Conn.
func (c *Conn) LocalAddr() net.Addr { return c.local }

// RemoteAddr implements net.Conn.
func (c *Conn) RemoteAddr() net.Addr { return c.remote }

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error {
	c.in.set(reading, t)
	c.out.set(writing, t)
	return nil
}

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(t time.Time) error {
	c.in.set(reading, t)
	return nil
}

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(t time.Time) error {
	c.out.set(writing, t)
	return nil
}

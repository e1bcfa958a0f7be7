package transcript

import (
	"context"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// pipeSize is how many bytes one direction of a connection holds before its
// writer has to wait, like the buffers of a TCP connection.
const pipeSize = 64 << 10

// pipe returns both ends of an in-memory connection. Unlike net.Pipe it is buffered, so one end can write while
// the other does not read, and it has loopback addresses.
func pipe(client, server net.Addr) (net.Conn, net.Conn) {
	up, down := newHalfPipe(), newHalfPipe()
	return &pipeEnd{in: down, out: up, local: client, remote: server},
		&pipeEnd{in: up, out: down, local: server, remote: client}
}

// halfPipe is one direction of a pipe. mu guards the fields below it.
type halfPipe struct {
	mu         sync.Mutex
	changed    *sync.Cond
	data       []byte
	eof, abort bool // the writer has closed; the reader has closed
	read       deadline
	write      deadline
}

func newHalfPipe() *halfPipe {
	h := new(halfPipe)
	h.changed = sync.NewCond(&h.mu)
	return h
}

// deadline is guarded by the mutex of its halfPipe.
type deadline struct {
	at    time.Time
	timer *time.Timer
}

func (d *deadline) passed() bool { return !d.at.IsZero() && !time.Now().Before(d.at) }

func (h *halfPipe) set(d *deadline, at time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if d.timer != nil {
		d.timer.Stop()
		d.timer = nil
	}
	d.at = at
	if wait := time.Until(at); !at.IsZero() && wait > 0 {
		d.timer = time.AfterFunc(wait, func() {
			h.mu.Lock()
			defer h.mu.Unlock()
			h.changed.Broadcast()
		})
	}
	h.changed.Broadcast()
}

func (h *halfPipe) Read(b []byte) (int, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for {
		switch {
		case h.abort:
			return 0, net.ErrClosed
		case h.read.passed():
			return 0, os.ErrDeadlineExceeded
		case len(h.data) > 0:
			n := copy(b, h.data)
			h.data = h.data[n:]
			h.changed.Broadcast()
			return n, nil
		case h.eof:
			return 0, io.EOF
		}
		h.changed.Wait()
	}
}

func (h *halfPipe) Write(b []byte) (n int, err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for {
		switch room := pipeSize - len(h.data); {
		case h.eof:
			return n, net.ErrClosed
		case h.abort:
			return n, io.ErrClosedPipe
		case h.write.passed():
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

func (h *halfPipe) stop(flag *bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	*flag = true
	for _, d := range []*deadline{&h.read, &h.write} {
		if d.timer != nil && h.eof && h.abort {
			d.timer.Stop()
		}
	}
	h.changed.Broadcast()
}

// pipeEnd is one end of a pipe.
type pipeEnd struct {
	in, out       *halfPipe
	local, remote net.Addr
}

// Read implements net.Conn.
func (e *pipeEnd) Read(b []byte) (int, error) { return e.in.Read(b) }

// Write implements net.Conn.
func (e *pipeEnd) Write(b []byte) (int, error) { return e.out.Write(b) }

// Close closes this end. The other end can still read the buffered data, followed by EOF.
func (e *pipeEnd) Close() error {
	e.out.stop(&e.out.eof)
	e.in.stop(&e.in.abort)
	return nil
}

// LocalAddr implements net.Conn.
func (e *pipeEnd) LocalAddr() net.Addr { return e.local }

// RemoteAddr implements net.Conn.
func (e *pipeEnd) RemoteAddr() net.Addr { return e.remote }

// SetDeadline implements net.Conn.
func (e *pipeEnd) SetDeadline(t time.Time) error {
	e.in.set(&e.in.read, t)
	e.out.set(&e.out.write, t)
	return nil
}

// SetReadDeadline implements net.Conn.
func (e *pipeEnd) SetReadDeadline(t time.Time) error {
	e.in.set(&e.in.read, t)
	return nil
}

// SetWriteDeadline implements net.Conn.
func (e *pipeEnd) SetWriteDeadline(t time.Time) error {
	e.out.set(&e.out.write, t)
	return nil
}

// listener accepts in-memory connections.
type listener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
	port   atomic.Int32 // of the last client
}

func newListener() *listener {
	return &listener{conns: make(chan net.Conn), closed: make(chan struct{})}
}

func loopback(port int) net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: port} }

// Addr implements net.Listener.
func (l *listener) Addr() net.Addr { return loopback(80) }

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// dial connects to the listener.
func (l *listener) dial(ctx context.Context) (net.Conn, error) {
	const firstPort = 40_000
	client, server := pipe(loopback(firstPort+int(l.port.Add(1))), l.Addr())
	select {
	case l.conns <- server:
		return client, nil
	case <-l.closed:
		return nil, net.ErrClosed
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

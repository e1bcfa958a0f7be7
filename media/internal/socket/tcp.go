// Package socket implements the ICE-TCP listener. A packet whose write would block is dropped, because waiting would
// delay every subscriber of the same publisher.
package socket

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/media/handoff"
	"dragoman/media/port"
)

// TCP accepts a limited number of ICE-TCP connections. Each has its own send queue, so a client that does not read
// blocks no other.
type TCP struct {
	*handoff.Listener
	socket    net.Listener
	cancel    context.CancelFunc
	accepting sync.WaitGroup
	open      atomic.Int64
	refused   atomic.Uint64
	full      atomic.Uint64 // packets that found no room in a queue
}

const (
	maxTCP = 4096
	// smallPacket is the size, in bytes, below which a packet counts as audio, RTCP or STUN.
	smallPacket = 400
	// tcpQueue is how many bytes may wait for a client; above videoQueue only small
	// packets are taken.
	tcpQueue   = 128 << 10
	videoQueue = 96 << 10
	// tcpWriteTimeout is how long a client may take to read anything.
	tcpWriteTimeout = 10 * time.Second

	acceptRetryDelay = time.Second
)

// ListenTCP opens the listener.
func ListenTCP(addr string, log *slog.Logger) (*TCP, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	return serveTCP(l, log), nil
}

func serveTCP(l net.Listener, log *slog.Logger) *TCP {
	ctx, cancel := context.WithCancel(context.Background())
	t := &TCP{Listener: handoff.New(l.Addr()), socket: l, cancel: cancel}
	t.accepting.Go(func() {
		for c, err := l.Accept(); !errors.Is(err, net.ErrClosed); c, err = l.Accept() {
			if err != nil { // file descriptors may have run out
				log.Warn("could not accept a TCP connection", "listener", "media.tcp", "err", err)
				bridge.Sleep(ctx, acceptRetryDelay)
				continue
			}
			t.Deliver(c)
		}
	})
	return t
}

// Close implements net.Listener.
func (l *TCP) Close() error {
	defer l.accepting.Wait()
	defer l.cancel()
	return errors.Join(l.socket.Close(), l.Listener.Close())
}

// Accept implements net.Listener.
func (l *TCP) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if l.open.Add(1) > maxTCP {
			l.open.Add(-1)
			l.refused.Add(1)
			_ = conn.Close()
			continue
		}
		c := &tcpConn{Conn: conn, l: l}
		c.ready.L = &c.mu
		c.wg.Go(c.write)
		return c, nil
	}
}

// Connections returns how many connections are open, and how many were refused at the limit.
func (l *TCP) Connections() (open int64, refused uint64) { return l.open.Load(), l.refused.Load() }

// Dropped counts the writes that ended in port.ErrFull.
func (l *TCP) Dropped() uint64 { return l.full.Load() }

// tcpConn is a connection that is written to by a goroutine of its own.
type tcpConn struct {
	net.Conn
	l    *TCP
	wg   sync.WaitGroup
	once sync.Once

	mu     sync.Mutex
	ready  sync.Cond // signalled when data is queued or the connection closes
	queue  []byte
	closed bool
}

// Write puts a packet, with its length before it (RFC 4571), into the queue.
func (c *tcpConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	limit := tcpQueue
	if len(b) >= smallPacket {
		limit = videoQueue
	}
	if c.closed {
		return 0, io.ErrClosedPipe
	}
	if len(c.queue)+len(b) > limit {
		c.l.full.Add(1)
		return 0, port.ErrFull
	}
	c.queue = append(c.queue, b...)
	c.ready.Signal()
	return len(b), nil
}

func (c *tcpConn) write() {
	var out []byte
	for {
		c.mu.Lock()
		for len(c.queue) == 0 && !c.closed {
			c.ready.Wait()
		}
		if c.closed {
			c.mu.Unlock()
			return
		}
		out, c.queue = c.queue, out[:0]
		c.mu.Unlock()
		_ = c.Conn.SetWriteDeadline(time.Now().Add(tcpWriteTimeout))
		if _, err := c.Conn.Write(out); err != nil {
			c.mu.Lock()
			c.closed = true
			c.mu.Unlock()
			_ = c.Conn.Close() // its reader notices
			return
		}
	}
}

// Close implements net.Conn.
func (c *tcpConn) Close() error {
	c.mu.Lock()
	c.closed = true
	c.ready.Signal()
	c.mu.Unlock()
	err := c.Conn.Close()
	c.wg.Wait()
	c.once.Do(func() { c.l.open.Add(-1) })
	return err
}

// SetWriteDeadline does nothing: writes do not wait.
func (c *tcpConn) SetWriteDeadline(time.Time) error { return nil }

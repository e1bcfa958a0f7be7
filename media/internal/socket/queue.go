package socket

import (
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/media/port"
)

const (
	// smallPacket is the size, in bytes, below which a packet counts as audio, RTCP or STUN.
	smallPacket = 400
	// tcpQueue is how many bytes may wait for a client; above videoQueue only small
	// packets are taken.
	tcpQueue   = 128 << 10
	videoQueue = 96 << 10
	// tcpWriteTimeout is how long a client may take to read anything.
	tcpWriteTimeout = 10 * time.Second
)

// QueuedConn is a connection whose writes never block. Its own goroutine sends the queued packets together, until Close.
type QueuedConn struct {
	net.Conn
	full *atomic.Uint64
	wg   sync.WaitGroup

	mu     sync.Mutex
	ready  sync.Cond // signalled when data is queued or the connection closes
	queue  []byte
	closed bool
}

// NewQueuedConn takes a connection over. It counts dropped packets in full.
func NewQueuedConn(conn net.Conn, full *atomic.Uint64) *QueuedConn {
	c := &QueuedConn{Conn: conn, full: full}
	c.ready.L = &c.mu
	c.wg.Go(c.write)
	return c
}

// Write queues one whole packet with its framing, or drops it.
func (c *QueuedConn) Write(b []byte) (int, error) {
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
		c.full.Add(1)
		return 0, port.ErrFull
	}
	c.queue = append(c.queue, b...)
	c.ready.Signal()
	return len(b), nil
}

func (c *QueuedConn) write() {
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
func (c *QueuedConn) Close() error {
	c.mu.Lock()
	c.closed = true
	c.ready.Signal()
	c.mu.Unlock()
	err := c.Conn.Close()
	c.wg.Wait()
	return err
}

// SetWriteDeadline does nothing: writes do not wait.
func (c *QueuedConn) SetWriteDeadline(time.Time) error { return nil }

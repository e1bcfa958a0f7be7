package socket

import (
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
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
	// eagerFlush is how many bytes may wait for a Flush, so that a long batch does not overflow the queue.
	eagerFlush = 32 << 10
	// tcpWriteTimeout is how long a client may take to read anything.
	tcpWriteTimeout = 10 * time.Second
)

// QueuedConn is a connection whose writes never block. Its own goroutine, which ends with Close, waits for the socket.
type QueuedConn struct {
	net.Conn
	full      *atomic.Uint64
	raw       syscall.RawConn // nil unless Conn is a plain socket
	writeSome func(fd uintptr)
	wg        sync.WaitGroup

	mu      sync.Mutex
	ready   sync.Cond // signalled when data is queued or the connection closes
	queue   []byte
	writing bool // the goroutine has taken packets from the queue
	closed  bool
}

// NewQueuedConn takes a connection over. It counts dropped packets in full.
func NewQueuedConn(conn net.Conn, full *atomic.Uint64) *QueuedConn {
	c := &QueuedConn{Conn: conn, full: full}
	c.ready.L = &c.mu
	if plain, ok := conn.(*net.TCPConn); ok {
		c.raw, _ = plain.SyscallConn() // nil after an error
		c.writeSome = func(fd uintptr) { c.queue = slices.Delete(c.queue, 0, tryWrite(fd, c.queue)) }
	}
	c.wg.Go(c.write)
	return c
}

// Write sends one whole packet with its framing, or drops it.
func (c *QueuedConn) Write(b []byte) (int, error) {
	if _, err := c.Queue(b); err != nil {
		return 0, err
	}
	c.Flush()
	return len(b), nil
}

// Queue implements port.Stream.
func (c *QueuedConn) Queue(packet []byte) (first bool, err error) { return c.enqueue(nil, packet) }

func (c *QueuedConn) enqueue(header, b []byte) (first bool, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	limit := tcpQueue
	if len(b) >= smallPacket {
		limit = videoQueue
	}
	if c.closed {
		return false, io.ErrClosedPipe
	}
	if len(c.queue)+len(b) > limit {
		c.full.Add(1)
		return false, port.ErrFull
	}
	first = len(c.queue) == 0
	c.queue = append(append(c.queue, header...), b...)
	if len(c.queue) >= eagerFlush {
		c.flush()
	}
	return first, nil
}

// Flush implements port.Stream.
func (c *QueuedConn) Flush() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.flush()
}

// flush writes as much as the socket takes immediately, which is cheaper than waking the goroutine. The lock is held.
func (c *QueuedConn) flush() {
	if c.raw != nil && !c.writing && len(c.queue) > 0 {
		_ = c.raw.Control(c.writeSome) // the goroutine's write reports a closed socket
	}
	if len(c.queue) > 0 {
		c.ready.Signal()
	}
}

func (c *QueuedConn) write() {
	var out []byte
	for {
		c.mu.Lock()
		c.writing = false
		for len(c.queue) == 0 && !c.closed {
			c.ready.Wait()
		}
		if c.closed {
			c.mu.Unlock()
			return
		}
		out, c.queue, c.writing = c.queue, out[:0], true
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

package transport

import (
	"net"
	"slices"
	"sync"
	"time"

	"github.com/pion/dtls/v3/pkg/protocol"
)

const (
	// maxBurst is the most bytes that are sent together. Fragments of a larger message take several system calls.
	maxBurst = 32 << 10
	// burstDelay is how long a fragment waits for the next one, which the congestion window may hold back.
	burstDelay = time.Millisecond
)

var burstBuffers = sync.Pool{New: func() any { return new([maxBurst]byte) }}

// burstConn sends the fragments of a large data channel message with one system call. Pion's SCTP writes them one by
// one, and does not mark the last. So a packet that fills the MTU waits for a shorter one, for at most burstDelay.
type burstConn struct {
	net.Conn
	writeSegments func(b []byte, size int) bool // see secure.Link.WriteSegments

	mu    sync.Mutex // guards the fields below, and orders the writes
	held  []byte     // consecutive packets; nil: none
	size  int        // of each held packet
	timer *time.Timer
}

// Write implements net.Conn.
func (c *burstConn) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	isData := protocol.ContentType(b[0]) == protocol.ContentTypeApplicationData
	if !isData || len(b) > c.size {
		c.flush()
	}
	if c.held == nil {
		if !isData {
			return c.Conn.Write(b)
		}
		if len(b) <= sctpMTU {
			c.send(b, len(b))
			return len(b), nil
		}
		c.start(len(b))
	}
	c.held = append(c.held, b...)
	if len(b) < c.size || len(c.held)+c.size > maxBurst {
		c.flush()
	}
	return len(b), nil
}

// start begins a burst of packets of a size. The lock is held.
func (c *burstConn) start(size int) {
	c.held, c.size = burstBuffers.Get().(*[maxBurst]byte)[:0], size
	if c.timer != nil {
		c.timer.Reset(burstDelay)
		return
	}
	c.timer = time.AfterFunc(burstDelay, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.flush()
	})
}

// flush sends the held packets. The lock is held.
func (c *burstConn) flush() {
	if c.held == nil {
		return
	}
	c.timer.Stop()
	c.send(c.held, c.size)
	burstBuffers.Put((*[maxBurst]byte)(c.held[:maxBurst]))
	c.held = nil
}

// send sends consecutive packets of a size.
func (c *burstConn) send(b []byte, size int) {
	if c.writeSegments(b, size) {
		return
	}
	for packet := range slices.Chunk(b, size) {
		_, _ = c.Conn.Write(packet) // SCTP retransmits, and the association's reader notices a closed connection
	}
}

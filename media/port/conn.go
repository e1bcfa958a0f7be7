package port

import (
	"errors"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// queueSize is how many packets wait for an ICE agent.
	queueSize = 64
	// maxUnverified is how much of the queue may be filled by requests from addresses that the connection does not
	// own.
	maxUnverified = queueSize / 2
	// maxAddresses is the maximum number of remote addresses per connection.
	maxAddresses = 64
	// touchGap is how long an agent may go without packets before it gets an empty one as a sign of life; it
	// considers a client disconnected after 5 s. askedGap applies after a consent check, since the next one may be
	// over 2 s away.
	touchGap = int64(4500 * time.Millisecond)
	askedGap = int64(2400 * time.Millisecond)
	// consentGap is the minimum interval between an agent's consent checks to an active address. Pion would send
	// one every 2 s; RFC 7675 (5.1) specifies 5 s.
	consentGap = int64(3500 * time.Millisecond)
	// heardGap is the resolution of last-received times.
	heardGap = int64(time.Second)
	// silentAfter is how long an address counts as active after its last packet.
	silentAfter = int64(5 * time.Second)
)

// conn is an ICE agent's connection for one ufrag and address family. Each of the agent's candidates has a handle
// to it.
type conn struct {
	p         *Port
	name      connKey
	h         Handler
	heard     atomic.Int64 // when a packet last bypassed the agent, to a second
	delivered atomic.Int64 // when the agent last got a packet
	asked     atomic.Int64 // when the agent last sent a consent check

	mu        sync.Mutex
	ready     sync.Cond // signalled when a packet is queued or the conn closes
	queue     []queuedPacket
	refs      int
	selected  netip.Addr // the address of the only candidate that has to read; invalid: all read
	stopped   int        // handles that no longer read
	closed    bool
	addresses []*Target // least recently used first
}

// queuedPacket is a packet waiting for the agent.
type queuedPacket struct {
	buf  *buffer // nil: an empty packet
	n    int
	from netip.AddrPort
	at   netip.Addr // for a request: its local destination address; invalid if the socket has only one
}

// buffer is as long as the longest packet that is read.
type buffer [bufferSize]byte

func newConn(p *Port, n connKey, h Handler) *conn {
	c := &conn{p: p, name: n, h: h}
	c.ready.L = &c.mu
	return c
}

// deliver gives a packet from one of its addresses to the agent.
func (c *conn) deliver(b []byte, from netip.AddrPort, now int64) {
	c.delivered.Store(max(now, 1))
	c.put(b, from, netip.Addr{}, false)
}

// put copies a packet into the queue.
func (c *conn) put(b []byte, from netip.AddrPort, at netip.Addr, stranger bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed:
		return
	case stranger && len(c.queue) >= maxUnverified:
		c.p.counts.strangers.Add(1)
		return
	case len(c.queue) >= queueSize:
		c.p.counts.queueFull.Add(1)
		return
	}
	w := queuedPacket{n: len(b), from: from, at: at}
	if len(b) > 0 {
		w.buf = c.p.pool.Get().(*buffer)
		copy(w.buf[:], b)
	}
	c.queue = append(c.queue, w)
	c.ready.Signal()
}

// touch records activity, and gives the agent an empty packet if it has had none for gap.
func (c *conn) touch(from netip.AddrPort, now, gap int64) {
	if last := c.heard.Load(); last == 0 || now-last > heardGap {
		c.heard.Store(max(now, 1))
		if t := c.target(from); t != nil {
			t.last.Store(max(now, 1))
		}
	}
	if last := c.delivered.Load(); last == 0 || now-last > gap {
		c.deliver(nil, from, now)
	}
}

// skipConsentCheck reports whether the agent's request can be dropped, because it is a consent check to an active
// address that was checked recently.
func (c *conn) skipConsentCheck(to netip.AddrPort) bool {
	if c.h == nil || !c.h.Settled(to) {
		return false
	}
	now, heard := c.p.cfg.Now(), c.heard.Load()
	if heard == 0 || now-heard > silentAfter || now-c.asked.Load() > consentGap {
		c.asked.Store(now)
		return false
	}
	return true
}

func (c *conn) release(w queuedPacket) {
	if w.buf != nil {
		c.p.pool.Put(w.buf)
	}
}

// useAddress records that the agent sends to an address, and returns its target. answered is the request being
// answered, or the zero value.
func (c *conn) useAddress(to netip.AddrPort, answered pendingRequest) (*Target, error) {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return nil, io.ErrClosedPipe
	}
	at := c.find(to)
	known := at >= 0
	t, oldest := (*Target)(nil), (*Target)(nil)
	if known {
		t = c.addresses[at]
		c.addresses = append(c.addresses[:at], c.addresses[at+1:]...)
	} else {
		t = NewTarget(to)
		if len(c.addresses) == maxAddresses {
			oldest = c.addresses[0]
			c.addresses = append(c.addresses[:0], c.addresses[1:]...)
		}
	}
	c.addresses = append(c.addresses, t)
	c.mu.Unlock()
	if answered.at.IsValid() && (answered.chosen || t.source() == netip.Addr{}) {
		t.from.Store(&answered.at)
	}
	if oldest != nil {
		c.p.disclaim(c, oldest.to)
	}
	if !known || answered.proven {
		c.p.claim(c, to, answered.proven)
	}
	return t, nil
}

// find returns the index of an address in c.addresses, or -1. The lock is held.
func (c *conn) find(at netip.AddrPort) int {
	for i, t := range c.addresses {
		if t.to == at {
			return i
		}
	}
	return -1
}

// target returns the target of one of the connection's addresses, or nil.
func (c *conn) target(at netip.AddrPort) *Target {
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := c.find(at); i >= 0 {
		return c.addresses[i]
	}
	return nil
}

// owns reports whether an address is one of the connection's.
func (c *conn) owns(at netip.AddrPort) bool { return c.target(at) != nil }

// matchesSource reports whether a request arrived on the local address from which the connection sends to from.
func (c *conn) matchesSource(from netip.AddrPort, at netip.Addr) bool {
	if !at.IsValid() {
		return true
	}
	t := c.target(from)
	return t != nil && t.source() == at
}

// end closes the connection, even if handles are still open.
func (c *conn) end() {
	c.mu.Lock()
	if c.closed {
		c.mu.Unlock()
		return
	}
	c.closed = true
	for _, w := range c.queue {
		c.release(w)
	}
	addresses := c.addresses
	c.queue, c.addresses = nil, nil
	c.ready.Broadcast()
	c.mu.Unlock()
	c.p.remove(c, addresses)
}

// handle makes a handle; nil: the connection is closed.
func (c *conn) handle(local netip.Addr) *handle {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil
	}
	c.refs++
	return &handle{c: c, local: local}
}

// handle is one candidate's reference to a conn. It implements net.PacketConn and ice.AddrPortReaderWriter.
type handle struct {
	c      *conn
	local  netip.Addr     // the candidate's address
	closed bool           // guarded by c.mu
	asked  pendingRequest // guarded by c.mu; the last request read, which the agent answers before reading the next
}

// pendingRequest is a binding request that an agent has to answer.
type pendingRequest struct {
	id     [stunID]byte
	at     netip.Addr // local destination address; invalid if the socket has only one
	chosen bool       // it has USE-CANDIDATE
	proven bool       // the agent answered it, so it is authenticated
}

// ReadFromAddrPort implements ice.AddrPortReaderWriter.
func (h *handle) ReadFromAddrPort(b []byte) (int, netip.AddrPort, error) {
	n, from, err := h.read(b)
	filter, ok := h.c.h.(STUNFilter)
	if k := kindOf(b[:n]); !ok || k != request && k != stun {
		return n, from, err
	}
	h.c.mu.Lock()
	asked := h.asked
	h.c.mu.Unlock()
	reply := func(packet []byte) bool { return !errors.Is(h.send(packet, from, asked), io.ErrClosedPipe) }
	return copy(b, filter.FilterSTUN(b[:n], from, reply)), from, nil
}

// read waits for the next packet in the queue.
func (h *handle) read(b []byte) (int, netip.AddrPort, error) {
	c := h.c
	c.mu.Lock()
	defer c.mu.Unlock()
	for len(c.queue) == 0 && !c.closed && !h.closed {
		if h.isSpare() {
			c.stopped++
			return 0, netip.AddrPort{}, io.EOF
		}
		c.ready.Wait()
	}
	if c.closed || h.closed {
		c.ready.Signal() // the wakeup may have been for another handle
		return 0, netip.AddrPort{}, io.EOF
	}
	w := c.queue[0]
	c.queue = append(c.queue[:0], c.queue[1:]...)
	defer c.release(w)
	if len(b) < w.n {
		return 0, w.from, io.ErrShortBuffer
	}
	if w.n == 0 {
		return 0, w.from, nil
	}
	if w.at.IsValid() {
		h.asked = pendingRequest{id: idOf(w.buf[:w.n]), at: w.at, chosen: attribute(w.buf[:w.n], useCandidate) != nil}
	}
	return copy(b, w.buf[:w.n]), w.from, nil
}

// isSpare reports whether another handle reads instead of this one. The lock is held.
func (h *handle) isSpare() bool {
	return h.c.selected.IsValid() && h.c.selected != h.local && h.c.refs-h.c.stopped > 1
}

// ReadFrom implements net.PacketConn.
func (h *handle) ReadFrom(b []byte) (int, net.Addr, error) {
	n, from, err := h.ReadFromAddrPort(b)
	if !from.IsValid() {
		return n, nil, err
	}
	return n, net.UDPAddrFromAddrPort(from), err
}

// WriteToAddrPort implements ice.AddrPortReaderWriter.
func (h *handle) WriteToAddrPort(b []byte, to netip.AddrPort) (int, error) {
	to = netip.AddrPortFrom(to.Addr().Unmap(), to.Port())
	if kindOf(b) == request && h.c.skipConsentCheck(to) {
		return len(b), nil
	}
	if !h.c.p.reach.Admits(to.Addr()) {
		return 0, errElsewhere
	}
	if err := h.send(b, to, h.answeredRequest(b)); err != nil {
		return 0, err
	}
	return len(b), nil
}

// send sends a packet. If a request has caused it, its source is the address on which the request arrived.
func (h *handle) send(b []byte, to netip.AddrPort, cause pendingRequest) error {
	t, err := h.c.useAddress(to, cause)
	if err != nil {
		return err
	}
	if cause.at.IsValid() && cause.at != t.source() {
		t = NewTarget(to)
		t.from.Store(&cause.at)
	}
	return h.c.p.Send(b, t)
}

var errElsewhere = errors.New("cannot send to another host: media listens on a loopback address")

// answeredRequest returns the request that an outgoing packet answers, or the zero value.
func (h *handle) answeredRequest(b []byte) pendingRequest {
	if !isBindingSuccess(b) {
		return pendingRequest{}
	}
	h.c.mu.Lock()
	defer h.c.mu.Unlock()
	if id := idOf(b); h.asked.id == id {
		a := h.asked
		a.proven = true
		return a
	}
	return pendingRequest{proven: true}
}

// WriteTo implements net.PacketConn.
func (h *handle) WriteTo(b []byte, to net.Addr) (int, error) {
	at, ok := to.(*net.UDPAddr)
	if !ok {
		return 0, &net.AddrError{Err: "not a UDP address", Addr: to.String()}
	}
	return h.WriteToAddrPort(b, at.AddrPort())
}

// Close implements net.PacketConn. The last handle closes the connection.
func (h *handle) Close() error {
	c := h.c
	c.mu.Lock()
	last := false
	if !h.closed {
		h.closed = true
		c.refs--
		last = c.refs == 0
	}
	c.ready.Broadcast()
	c.mu.Unlock()
	if last {
		c.end()
	}
	return nil
}

// LocalAddr implements net.PacketConn.
func (h *handle) LocalAddr() net.Addr { return h.c.p.LocalAddr() }

// SetDeadline implements net.PacketConn. It does nothing; only Close interrupts a read.
func (h *handle) SetDeadline(time.Time) error { return nil }

// SetReadDeadline does nothing.
func (h *handle) SetReadDeadline(time.Time) error { return nil }

// SetWriteDeadline does nothing.
func (h *handle) SetWriteDeadline(time.Time) error { return nil }

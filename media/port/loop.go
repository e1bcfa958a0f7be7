package port

import (
	"errors"
	"net"
	"net/netip"
	"sync/atomic"
	"time"
)

// device is the platform-specific socket.
type device interface {
	output
	// receive waits for packets and reads as many as fit. If within is not 0, it may return empty after that time,
	// or immediately if within is negative.
	receive(in *inbox, within time.Duration) error
	close() error
}

// output is the sending half of a socket.
type output interface {
	// send sends messages without blocking. It returns the number sent, and the error of the first unsent one.
	send(messages []message, pieces [][]byte) (int, error)
	// write sends one packet. If wait is set, it blocks until there is buffer space.
	write(b []byte, to *Target, wait bool) error
	// segments reports whether a message may have several pieces.
	segments() bool
}

// Errors that a device returns for an unsent message.
var (
	errFull  = errors.New("socket send buffer is full")
	errSplit = errors.New("UDP segmentation failed; packets must be sent separately")
)

const (
	// inboxSize is how many packets are read at once.
	inboxSize = 32
	// bufferSize is the longest packet that is read, in bytes. Clients stay below 1500.
	bufferSize = 2048
)

// inbox holds the packets of one batched read.
type inbox struct {
	n    int
	bufs [inboxSize]buffer
	size [inboxSize]int // bytes; 0: the packet was too long
	from [inboxSize]netip.AddrPort
	at   [inboxSize]netip.Addr // for STUN: the local destination address; invalid if the socket has only one
	to   [inboxSize]*conn
	own  [inboxSize]bool // for a STUN request: the connection owns the source address
}

// loop reads one socket.
type loop struct {
	p     *Port
	dev   device
	in    inbox
	batch Batch

	busy        atomic.Int64 // ns
	packets     atomic.Uint64
	behindSince atomic.Int64 // since when no read has emptied the socket; 0: the last one did
	readAt      atomic.Int64 // the latest of those reads
}

func newLoop(p *Port, id int, d device) *loop {
	l := &loop{p: p, dev: d}
	l.batch.init(p, d, id)
	return l
}

// run reads until the socket is closed.
func (l *loop) run() {
	const most = 1000 // errors in a row
	var turn yieldTimer
	var pace readPace
	sleeper, batched := l.dev.(interface{ sleep(d time.Duration) })
	ended, backlog := int64(0), false
	for bad := 0; bad < most; {
		if err := l.dev.receive(&l.in, turn.readTimeout()); err != nil {
			if errors.Is(err, net.ErrClosed) {
				return
			}
			bad++
			l.p.cfg.Log.Debug("could not read from the media UDP port", "err", err)
			continue
		}
		bad = 0
		now := l.p.cfg.Now()
		l.recordBacklog(batched, now-ended, now)
		l.handleInbox(now)
		began := now
		if backlog && l.in.n == inboxSize { // the read has not waited
			began = ended
		}
		ended, backlog = l.p.cfg.Now(), l.in.n == inboxSize
		l.busy.Add(ended - began)
		l.packets.Add(uint64(l.in.n))
		if wait := pace.pause(&l.in, now, ended); wait > 0 && batched {
			sleeper.sleep(wait)
		}
		if turn.shouldYield(now, l.in.n) {
			yield()
		}
	}
	l.p.cfg.Log.Error("stopped reading the media UDP port after too many consecutive errors")
}

// handleInbox handles the packets of one read, and sends the results.
func (l *loop) handleInbox(now int64) {
	l.findConns()
	for i := range l.in.n {
		l.handle(i, now)
	}
	l.batch.finish()
}

// ReadFeedback handles the transport-wide feedback that is waiting for a loop. Each connection sends ten such packets
// a second, and a wakeup costs more than handling one. The port's owner must therefore call it periodically, from one
// goroutine at a time for each loop.
func (p *Port) ReadFeedback(loop int) {
	const maxReads = 64 // so that a flood does not hold up the caller
	if p.feedback == nil {
		return
	}
	l := p.feedback[loop]
	for range maxReads {
		if l.dev.receive(&l.in, -1) != nil {
			return
		}
		if l.handleInbox(p.cfg.Now()); l.in.n < inboxSize {
			return
		}
	}
}

// findConns looks up the connection of each packet.
func (l *loop) findConns() {
	in := &l.in
	var last netip.AddrPort
	var owner *conn
	l.p.mu.RLock()
	defer l.p.mu.RUnlock()
	for i := range in.n {
		b, from := in.bufs[i][:in.size[i]], in.from[i]
		if kindOf(b) == request {
			// Route requests by ufrag, even from an address that another connection owns: the client may have
			// moved there.
			c := l.p.names[connKey{string(ufragOf(b)), from.Addr().Is6()}]
			in.to[i], in.own[i] = c, c != nil && l.p.owners[from] == c
			continue
		}
		if from != last || owner == nil {
			last, owner = from, l.p.owners[from]
		}
		in.to[i] = owner
	}
}

// barred reports whether a packet is a request from a host that Reach does not admit.
func (l *loop) barred(k kind, from netip.AddrPort) bool {
	return k == request && !l.p.reach.Admits(from.Addr())
}

// answerDirectly lets the handler answer a request, and reports whether it did.
func (l *loop) answerDirectly(i int, c *conn, b []byte, from netip.AddrPort, now int64) bool {
	return l.in.own[i] && c.h != nil && c.matchesSource(from, l.in.at[i]) && c.h.Request(b, from, now, &l.batch)
}

// handle gives a packet to its connection.
func (l *loop) handle(i int, now int64) {
	in := &l.in
	b, from, c := in.bufs[i][:in.size[i]], in.from[i], in.to[i]
	in.to[i] = nil
	switch k := kindOf(b); {
	case len(b) == 0:
		l.p.counts.truncated.Add(1)
	case c == nil || k == other || l.barred(k, from):
		l.p.counts.unknown.Add(1)
	case k == request && l.answerDirectly(i, c, b, from, now):
		c.touch(from, now, askedGap)
	case k == request:
		c.put(b, from, in.at[i], !c.owns(from))
	case (k == media || k == dtls) && c.h != nil && c.h.Packet(b, now, &l.batch):
		c.touch(from, now, touchGap)
	case k == stun: // almost always the response to the agent's own request
		c.deliver(b, from, now)
	default:
		c.put(b, from, netip.Addr{}, false)
	}
}

// Package roaming decides which candidate pair a connection uses after ICE has selected the first one. The rule is the
// same for UDP, TCP and TURN: if the selected pair is closed or silent, or direct UDP has started to work, the
// connection moves to a pair on which the client has just answered a check of the server.
//
// Pion's agent changes pairs only while it handles a client's check. A Selector therefore filters the STUN messages that
// the agent reads. It holds a check from another address, and passes it on in place of the response to its own.
package roaming

import (
	"net/netip"
	"sync"
	"time"

	"github.com/pion/stun/v4"
)

const (
	// probeAfter is the time without a packet after which the selected path is probed.
	probeAfter = int64(1500 * time.Millisecond)
	// probeGap is the minimum interval between probes. It is just below the interval of Tick.
	probeGap = int64(180 * time.Millisecond)
	// maxUnanswered is the number of probes after which a path is silent. Unlike a time, a count excludes stalls of the node.
	maxUnanswered = 5
	// reboundAfter is the silence that suffices without probes if the client nominates another port, as after a NAT
	// rebinding. Arrival times are exact to a second.
	reboundAfter = int64(1200 * time.Millisecond)
)

// Path is the client's end of a candidate pair.
type Path struct {
	Remote netip.AddrPort
	TCP    bool
}

// Pair is a candidate pair.
type Pair struct {
	Path
	Direct bool // UDP without TURN
}

// Credentials are the ICE credentials of one side.
type Credentials struct{ Ufrag, Password string }

// Sender sends a packet on one path without blocking. It reports false if the path is closed.
type Sender func(packet []byte) (open bool)

// Selector holds the paths of one connection. Its zero value is ready, and its methods may be called concurrently.
// Times are in nanoseconds.
type Selector struct {
	mu            sync.Mutex
	local, remote Credentials
	controlling   bool // the server's ICE role
	selected      selection
	alternatives  []*alternative
}

// selection is the state of the selected pair.
type selection struct {
	Pair
	send       Sender // nil while ICE has selected no pair
	heard      int64
	probed     int64
	probeID    transactionID
	unanswered int // probes since the last packet
}

func (c *selection) isSilent() bool { return c.unanswered > maxUnanswered }

func (c *selection) hear(at int64) {
	if at > c.heard {
		c.heard, c.unanswered = at, 0
	}
}

// SetLocal sets the server's credentials, and reports whether they have changed.
func (s *Selector) SetLocal(c Credentials) (changed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	changed = c != s.local
	s.local = c
	return changed
}

// SetRemote sets the client's credentials.
func (s *Selector) SetRemote(c Credentials) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.remote = c
}

// SetControlling sets the server's ICE role.
func (s *Selector) SetControlling(controlling bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.controlling = controlling
}

// Restart leaves the next selection to ICE, because a client needs a nomination to end its checks.
func (s *Selector) Restart() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.selected, s.alternatives = selection{}, nil
}

// Select records the pair that the agent has selected.
func (s *Selector) Select(pair Pair, send Sender, now int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	moved := s.selected.send != nil
	s.selected = selection{Pair: pair, send: send, heard: now}
	if moved && s.controlling {
		s.probe(now) // the nomination makes the client send there too
	}
}

// ShouldSwitch reports whether the agent should select the pair on which it has just received a check.
func (s *Selector) ShouldSwitch(to Pair, nominated bool, now int64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if to.Path == s.selected.Path || !s.find(to.Path).isVerified(now) {
		return false
	}
	preferred := to.Direct && !s.selected.Direct && (s.controlling || nominated)
	rebound := nominated && to.TCP == s.selected.TCP && to.Remote.Addr() == s.selected.Remote.Addr() && now-s.selected.heard > reboundAfter
	if !preferred && !rebound && !s.selected.isSilent() {
		return false
	}
	s.selected = selection{Pair: to, send: s.selected.send, heard: now} // Select may follow only after the next check
	return true
}

// Heard records that media has arrived on a path.
func (s *Selector) Heard(from Path, at int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if from == s.selected.Path {
		s.selected.hear(at)
	}
}

// Closed records the end of a TCP connection.
func (s *Selector) Closed(path Path) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if path == s.selected.Path {
		s.selected.unanswered = maxUnanswered + 1
	}
}

// Tick sends the checks that are due, and reports whether the selected path is closed or silent. It must be called at
// least every 200 ms.
func (s *Selector) Tick(now int64) (silent bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := &s.selected
	s.expireAlternatives(now)
	suspect := c.unanswered > 0 || now-c.heard > probeAfter
	if c.send == nil || !suspect || now-c.probed < probeGap {
		return c.isSilent()
	}
	s.probe(now)
	if c.isSilent() {
		s.challengeAlternatives()
	}
	return c.isSilent()
}

// probe sends a check on the selected path. The lock is held.
func (s *Selector) probe(now int64) {
	c := &s.selected
	if c.unanswered == 0 {
		c.probeID = stun.NewTransactionID()
	}
	c.probed = now
	c.unanswered++
	if open := c.send(s.buildCheck(c.probeID, s.controlling)); !open {
		c.unanswered = maxUnanswered + 1
	}
}

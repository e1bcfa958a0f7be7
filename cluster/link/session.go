package link

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"

	"dragoman/bridge"
)

// session is one route to a peer: a connection with an established control stream.
type session struct {
	peer    *peer
	via     bridge.NodeID    // the node that forwards the connection; empty if it is direct
	conn    *grpc.ClientConn // nil if the peer is the dialing side
	ctx     context.Context
	end     context.CancelFunc
	since   time.Time
	calls   chan uint64
	streams atomic.Int64  // open streams; counted on the dialing side only
	wake    chan struct{} // ends the idle interval; capacity 1

	// Guarded by the mesh's mutex.
	waiting map[uint64]chan *Stream
	late    bool // a heartbeat is overdue, in either direction
}

// responsive reports whether the session exists and its heartbeats are on time. The caller holds the mutex.
func (s *session) responsive() bool { return s != nil && !s.late }

// route returns the session for new streams, or nil if the peer is unusable. The caller holds the mutex.
func (p *peer) route() *session {
	if p.direct == nil || p.direct.late && p.detour.responsive() {
		return p.detour
	}
	return p.direct
}

// slot returns the field that holds the session of a route. The caller holds the mutex.
func (p *peer) slot(via bridge.NodeID) **session {
	if via == "" {
		return &p.direct
	}
	return &p.detour
}

// addSession starts using a session. It reports false if the peer cannot have that session now.
func (m *Mesh) addSession(s *session) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := s.peer
	other := p.route()
	if *p.slot(s.via) != nil || p.ctx.Err() != nil {
		return false
	}
	*p.slot(s.via), p.rejected = s, false
	notify(&m.routes)
	if other == nil {
		notify(&m.changed)
	}
	return true
}

// removeSession undoes addSession.
func (m *Mesh) removeSession(s *session) {
	m.mu.Lock()
	defer m.mu.Unlock()
	*s.peer.slot(s.via) = nil
	m.lost = time.Now()
	s.peer.downSince = m.lost
	notify(&m.routes)
	if s.peer.route() == nil {
		notify(&m.changed)
	}
}

// setLate records whether a session's heartbeat is overdue.
func (m *Mesh) setLate(s *session, late bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if s.late != late {
		s.late = late
		notify(&m.routes)
	}
}

func (m *Mesh) setRejected(p *peer, rejected bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p.rejected != rejected {
		p.rejected = rejected
		notify(&m.routes)
	}
}

// notify wakes all goroutines that wait on a channel, and replaces the channel.
func notify(c *chan struct{}) {
	close(*c)
	*c = make(chan struct{})
}

// Detoured reports whether new streams to a node are routed through a third node.
func (m *Mesh) Detoured(id bridge.NodeID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peers[id]
	return p != nil && p.detour != nil && p.route() == p.detour
}

// Fault describes a cluster member to which there is no direct link.
type Fault struct {
	Node bridge.NodeID
	Via  bridge.NodeID // the node through which the link is routed; empty if the member is unreachable
	For  time.Duration // how long the member has been unreachable
}

// Faults returns the members to which there is no direct link, sorted by ID.
func (m *Mesh) Faults() (all []Fault) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range m.peers {
		switch {
		case p.direct != nil:
		case p.detour != nil:
			all = append(all, Fault{Node: p.ID, Via: p.detour.via})
		default:
			all = append(all, Fault{Node: p.ID, For: time.Since(p.downSince)})
		}
	}
	slices.SortFunc(all, func(a, b Fault) int { return cmp.Compare(a.Node, b.Node) })
	return all
}

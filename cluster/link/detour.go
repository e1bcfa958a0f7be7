package link

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
)

const (
	// maxDetourAttempts limits the nodes that one round asks to forward a link. All nodes ask when one has failed.
	maxDetourAttempts = 3
	// maxDetourHandshakes limits the detours that a node opens concurrently. On an overloaded host all links are late,
	// and a TLS handshake for each would add to the overload.
	maxDetourHandshakes = 2
	// tunnelChunk is the maximum number of bytes in a Tunneled message.
	tunnelChunk = 32 << 10
)

// maintainDetour routes the link to a peer through a third node whenever the direct link is late or down. Starting
// before the direct link times out keeps the peer usable, so that no room fails over.
func (m *Mesh) maintainDetour(p *peer) {
	bridge.Sleep(p.ctx, m.lateAfter(0)) // the first direct attempts fail until the peer knows this node
	tried := map[bridge.NodeID]bool{}
	for wait := minRetry; p.ctx.Err() == nil; {
		candidates, changed := m.detourCandidates(p, tried)
		if len(candidates) == 0 {
			clear(tried)
			wait = minRetry
			select {
			case <-changed:
			case <-p.ctx.Done():
			}
			continue
		}
		for _, via := range candidates {
			up, err := m.runDetour(p, via)
			if up || errors.Is(err, errRecovered) {
				wait = minRetry
				break
			}
			tried[via.peer.ID] = true
			m.cfg.Log.Debug("could not route a link through a third node", "remote_node", string(p.ID), "via", string(via.peer.ID), "err", err)
		}
		bridge.Sleep(p.ctx, wait/2+rand.N(wait/2))
		wait = min(2*wait, maxRetry)
	}
}

// detourCandidates returns direct sessions to a few random nodes if p needs a detour, and a channel that is closed
// when the result may have changed. It omits the tried nodes, and clears that set when none remains.
func (m *Mesh) detourCandidates(p *peer, tried map[bridge.NodeID]bool) (all []*session, changed <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if p.direct.responsive() || p.rejected {
		return nil, m.routes
	}
	for _, other := range m.peers {
		if other.direct.responsive() {
			all = append(all, other.direct)
		}
	}
	if fresh := slices.DeleteFunc(slices.Clone(all), func(s *session) bool { return tried[s.peer.ID] }); len(fresh) > 0 {
		all = fresh
	} else {
		clear(tried)
	}
	rand.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:min(len(all), maxDetourAttempts)], m.routes
}

var errRecovered = errors.New("the direct link has recovered")

func (m *Mesh) needsDetour(p *peer) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return !p.direct.responsive()
}

// runDetour runs a session to p inside a stream to a third node. TLS is end to end, so that node can neither read
// the session nor impersonate either end.
func (m *Mesh) runDetour(p *peer, via *session) (up bool, err error) {
	select {
	case m.detourSlots <- struct{}{}:
	case <-p.ctx.Done():
		return false, p.ctx.Err()
	}
	release := sync.OnceFunc(func() { <-m.detourSlots })
	defer release()
	defer time.AfterFunc(m.cfg.Beat/4, release).Stop() // a hung node must not block the detours to others
	if !m.needsDetour(p) {
		return false, errRecovered
	}
	ctx, cancel := context.WithCancel(p.ctx)
	defer cancel()
	timeout := time.AfterFunc(dialTime, cancel)
	defer timeout.Stop()
	opening, opened := context.WithCancel(ctx)
	defer opened()
	m.tasks.Go(func() {
		if m.awaitLate(opening, via) { // links often fail together
			cancel()
		}
	})
	s, err := m.openOn(ctx, via)
	if err != nil {
		return false, err
	}
	defer s.Close()
	if _, err := s.Ask(Tunnel{To: p.ID}); err != nil {
		return false, err
	}
	timeout.Stop()
	opened()
	near, far := net.Pipe()
	m.tasks.Go(func() { s.Splice(far, m.tasks.Go) })
	return m.runClient(p, via.peer.ID, near, release)
}

// awaitLate reports true when a session becomes late, or false when ctx ends.
func (m *Mesh) awaitLate(ctx context.Context, s *session) bool {
	for ctx.Err() == nil {
		m.mu.Lock()
		responsive, changed := s.responsive(), m.routes
		m.mu.Unlock()
		if !responsive {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return false
}

// serveTunnel forwards a stream to the link address of a member to which this node has a working direct link.
func (m *Mesh) serveTunnel(q Tunnel, s *Stream) {
	m.mu.Lock()
	p := m.peers[q.To]
	var direct *session
	if p != nil && p.direct.responsive() {
		direct = p.direct
	}
	m.mu.Unlock()
	if direct == nil {
		_ = s.Send(&Envelope{Err: bridge.Errorf(bridge.Unavailable, "this node has no direct link to the requested node")})
		return
	}
	dialing, stop := context.WithCancel(s.ctx)
	m.tasks.Go(func() {
		m.awaitLate(dialing, direct)
		stop()
	})
	conn, err := m.dialPeer(dialing, p)
	stop()
	if err != nil {
		_ = s.Send(&Envelope{Err: broken(err)})
		return
	}
	_ = s.Send(&Envelope{}) // if the stream is broken, Splice returns immediately
	s.Splice(conn, m.tasks.Go)
}

// isObsolete reports whether a session is a detour that can be closed, because the direct link is stable again.
// Streams stay on the detour until they end, since moving them would lose the events in flight.
func (m *Mesh) isObsolete(s *session) bool {
	if s.via == "" || s.conn == nil || s.streams.Load() > 0 {
		return false
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	return s.peer.direct.responsive() && time.Since(s.peer.direct.since) > m.timeout()
}

// Splice copies between the stream and a connection until either ends, and then closes both. Each read becomes one
// write at the other end, so datagrams keep their boundaries. spawn starts the two goroutines that copy; on an
// accepted stream, they end only after the Handler has returned.
func (s *Stream) Splice(conn net.Conn, spawn func(func())) {
	spawn(func() {
		defer s.Close()
		for buf := make([]byte, tunnelChunk); ; {
			n, err := conn.Read(buf)
			if err != nil || s.Send(&Envelope{Body: Tunneled{Data: buf[:n]}}) != nil {
				return
			}
		}
	})
	spawn(func() {
		defer s.Close()
		for {
			e, err := s.Recv()
			if err != nil {
				return
			}
			chunk, _ := e.Body.(Tunneled)
			if _, err := conn.Write(chunk.Data); err != nil {
				return
			}
		}
	})
	<-s.ctx.Done()
	_ = conn.Close()
}

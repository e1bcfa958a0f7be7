package link

import (
	"context"
	"time"

	"dragoman/bridge"
)

const (
	// idleBeatRate is the number of heartbeats per Config.Beat that a node aims to send on all idle links together.
	idleBeatRate = 2
	// maxIdleBeats is the longest interval of an idle link, in units of Config.Beat.
	maxIdleBeats = 15
	// minIdlePeers is the number of peers from which links become idle. With fewer, heartbeats cost little.
	minIdlePeers = 5
)

// SetWatched sets whether all nodes must detect this node's failure within three heartbeats, even on links without
// streams. A failover needs that, because any node may be the room's next home.
func (m *Mesh) SetWatched(on bool) {
	if was := m.watched.Swap(on); was || !on {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range m.peers {
		if p.direct != nil {
			p.direct.endIdle()
		}
	}
}

// Verify is Usable for a node that may have failed. If it has, even an idle link times out within three heartbeats.
func (m *Mesh) Verify(id bridge.NodeID) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := m.peers[id]
	if p == nil || p.route() == nil {
		return false
	}
	p.route().endIdle()
	return true
}

// endIdle returns a session to the normal heartbeat interval.
func (s *session) endIdle() {
	select {
	case s.wake <- struct{}{}:
	default: // a signal is already pending
	}
}

// idleInterval returns the heartbeat interval to offer on a session, or 0 if the session needs the normal one.
func (m *Mesh) idleInterval(s *session) time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.peers) < minIdlePeers || s.via != "" || s.late || s.streams.Load() > 0 || m.watched.Load() {
		return 0
	}
	return time.Duration(min(len(m.peers)/idleBeatRate, maxIdleBeats)) * m.cfg.Beat
}

// heartbeat is the failure detector of one session. The session is idle while both ends offer a longer interval.
// An idle session never times out: an overdue heartbeat first returns it to the normal interval.
type heartbeat struct {
	mesh   *Mesh
	live   *session
	stream *Stream

	next, late, dead *time.Timer
	local, remote    time.Duration // the last Beat.Idle in each direction
	last             time.Time     // when a message last arrived, or the session stopped being idle
	confirmed        bool          // a heartbeat has arrived since this end last withdrew its offer
	extended         bool          // the timeout has been extended since last
	clock            skewWindow
}

// heartbeatLoop sends and receives heartbeats and Call messages after the handshake.
func (m *Mesh) heartbeatLoop(live *session, s *Stream, received <-chan *Envelope, failed <-chan error) (err error) {
	h := &heartbeat{
		mesh: m, live: live, stream: s, last: time.Now(),
		next: time.NewTimer(m.cfg.Beat), late: time.NewTimer(m.lateAfter(0)), dead: time.NewTimer(m.timeout()),
	}
	defer h.next.Stop()
	defer h.late.Stop()
	defer h.dead.Stop()
	for err == nil {
		select {
		case e := <-received:
			err = h.receive(e)
		case err = <-failed:
		case n := <-live.calls:
			err = s.Send(&Envelope{Body: Call{Stream: n}})
		case <-live.wake:
			err = h.endIdle()
		case <-h.next.C:
			if m.isObsolete(live) {
				return nil
			}
			err = h.send()
		case <-h.late.C:
			m.setLate(live, h.idle() == 0)
			err = h.endIdle()
		case <-h.dead.C:
			err = h.expire()
		case <-s.ctx.Done():
			err = s.ctx.Err()
		}
	}
	return err
}

// idle returns the interval of an idle session, or 0.
func (h *heartbeat) idle() time.Duration { return max(0, min(h.local, h.remote)) }

// resetTimeouts starts waiting for the next heartbeat. See lateAfter for quiet.
func (h *heartbeat) resetTimeouts(quiet time.Duration) {
	h.last, h.extended = time.Now(), false
	if idle := h.idle(); idle > 0 {
		h.late.Reset(idle + h.mesh.cfg.Beat)
		h.dead.Stop()
		return
	}
	h.late.Reset(h.mesh.lateAfter(quiet))
	h.dead.Reset(h.mesh.timeout())
}

// send sends a heartbeat and schedules the next one.
func (h *heartbeat) send() error {
	was, now := h.idle(), time.Now()
	if h.local = 0; h.confirmed {
		h.local = h.mesh.idleInterval(h.live)
	}
	if h.idle() != was {
		h.resetTimeouts(0)
	}
	b := Beat{At: now.UnixMilli(), Idle: h.local}
	if idle := h.idle(); idle > 0 {
		// All idle links send at the same time, because waking the process costs more than a heartbeat.
		h.next.Reset(idle - now.Sub(h.mesh.started)%idle)
	} else {
		b.Quiet = time.Since(h.last)
		h.next.Reset(h.mesh.cfg.Beat)
	}
	return h.stream.Send(&Envelope{Body: b})
}

func (h *heartbeat) receive(e *Envelope) error {
	m := h.mesh
	switch b := e.Body.(type) {
	case Call:
		m.tasks.Go(func() { m.openForPeer(h.live, b.Stream) })
	case Beat:
		was := h.idle()
		h.remote, h.confirmed = b.Idle, true
		h.resetTimeouts(b.Quiet)
		h.compareClocks(b, h.last)
		m.setLate(h.live, m.lateAfter(b.Quiet) <= 0)
		if h.idle() < was {
			return h.send()
		}
	}
	return nil
}

// endIdle withdraws this end's offer until the peer has responded.
func (h *heartbeat) endIdle() error {
	if h.confirmed = false; h.idle() == 0 {
		return nil
	}
	return h.send()
}

// expire handles the timeout. If the timer itself is late, this process was stalled and may have unread heartbeats, so
// the timeout is extended once.
func (h *heartbeat) expire() error {
	if h.extended || time.Since(h.last) < h.mesh.timeout()+h.mesh.cfg.Beat/20 {
		return context.DeadlineExceeded
	}
	h.extended = true
	h.dead.Reset(h.mesh.cfg.Beat / 2)
	return nil
}

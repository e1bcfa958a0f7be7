package serve

import (
	"context"
	"sync"
	"time"

	"dragoman/bridge"
)

// Drain makes the node ready to go, or with on false takes that back: it takes no new
// clients, hands its rooms over if it is one of a cluster, and sends its clients away
// when drain.timeout has passed. It goes on running. Drain does not wait.
func (s *Server) Drain(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.final || on == (s.stay != nil):
	case on:
		ctx, cancel := context.WithCancel(s.base)
		s.stay = cancel
		s.setDraining(true)
		s.tasks.Go(func() { s.empty(ctx, false) })
	default:
		s.stay()
		s.stay = nil
		s.setDraining(false)
		s.warn(time.Time{}, map[bridge.ParticipantID]bool{})
		s.log.Info("draining no longer")
	}
}

// setDraining is called with s.mu held, so that a drain and its undoing take effect in the order
// in which they were asked for, and before they are answered.
func (s *Server) setDraining(on bool) {
	s.draining.Store(on)
	if s.node != nil {
		s.node.SetDraining(on)
	}
}

// drain is what the node does before it ends. SkipDrain ends it.
func (s *Server) drain() {
	s.mu.Lock()
	if s.stay != nil {
		s.stay() // an operator's; this one is final
	}
	s.final = true
	s.setDraining(true)
	s.mu.Unlock()
	s.empty(s.patience, true)
}

// empty lets no meeting begin, lets those that are running go on for a while, and then
// sends away who is left, one after another, so that they do not all come back at once.
// In a cluster only this node's clients have to go: the rooms go on elsewhere. A client
// that is in no meeting holds up nothing; where the node ends (final), it goes with it.
func (s *Server) empty(ctx context.Context, final bool) {
	s.log.Info("draining", "timeout", s.now().Drain.Timeout.String(), "people", s.rooms.CountParticipants(), "connections", s.connections())
	node := s.clustered()
	if node != nil {
		if err := node.Evacuate(ctx); err != nil {
			s.log.Warn("some rooms have not been handed over", "err", err)
		}
	}
	s.meetings(ctx, time.Now().Add(s.now().Drain.Timeout))
	if s.rooms.CountParticipants() == 0 && (final || node == nil) {
		return
	}
	ends := s.endings(ctx)
	if node != nil {
		ends = s.dismissals()
	}
	begin := time.Now()
	for i, end := range ends {
		at := begin.Add(s.now().Drain.Spread * time.Duration(i) / time.Duration(len(ends)))
		if !s.until(ctx, at, func() bool { return false }) {
			return
		}
		end()
	}
	// The farewells are on their way; a connection that is over goes by itself.
	s.until(ctx, time.Now().Add(farewell), func() bool { return s.connections() == 0 })
}

// meetings waits until the meetings are over, or until an end, of which it tells people
// when it is near.
func (s *Server) meetings(ctx context.Context, end time.Time) {
	if s.rooms.CountParticipants() == 0 {
		return
	}
	var empty time.Time // since when nobody is there
	over := func() bool {
		if s.rooms.CountParticipants() > 0 {
			empty = time.Time{}
		} else if empty.IsZero() {
			empty = time.Now()
		}
		return !empty.IsZero() && time.Since(empty) >= reload
	}
	if !s.until(ctx, end.Add(-notice), over) {
		return
	}
	told := map[bridge.ParticipantID]bool{}
	for !over() && time.Now().Before(end) {
		s.warn(end, told)
		next := time.Now().Add(time.Second) // those who have come since
		if next.After(end) {
			next = end
		}
		if !s.until(ctx, next, over) {
			return
		}
	}
}

// warn tells the clients of this node when it goes, each once.
func (s *Server) warn(at time.Time, told map[bridge.ParticipantID]bool) {
	for _, x := range s.rooms.Sessions() {
		if !told[x.Self] && x.Dialect != federation {
			told[x.Self] = true
			x.Warn(at)
		}
	}
}

// alone reports whether there is no other node to which clients could go.
func (s *Server) alone() bool {
	node := s.clustered()
	return node == nil || !node.HasOtherNodes()
}

const (
	notice   = time.Minute     // how long before their end people are told of it
	reload   = 3 * time.Second // in which somebody who was alone in a meeting comes back
	farewell = 300 * time.Millisecond
	peek     = 50 * time.Millisecond // how often draining looks whether all are gone
)

// until waits for a time or for done; false: it is not to wait any more.
func (s *Server) until(ctx context.Context, at time.Time, done func() bool) bool {
	tick := time.NewTicker(peek)
	defer tick.Stop()
	for !done() && time.Now().Before(at) {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return false
		}
	}
	return ctx.Err() == nil
}

// endings end the rooms, one each.
func (s *Server) endings(ctx context.Context) (ends []func()) {
	rooms, err := s.rooms.List(ctx)
	if err != nil {
		return nil
	}
	for _, info := range rooms {
		ends = append(ends, func() { s.end(info.ID) })
	}
	return ends
}

// dismissals send this node's clients away, one session each. Those by which a client
// hears of more than one room come first: what ends them ends its connection.
func (s *Server) dismissals() (ends []func()) {
	var later []func()
	for _, x := range s.rooms.Sessions() {
		end := func() {
			ctx, cancel := context.WithTimeout(s.base, time.Second)
			defer cancel()
			if err := x.Dismiss(ctx); err != nil {
				s.log.Warn("sending somebody away", "room", string(x.Room), "participant", x.Self, "err", err)
			}
		}
		switch {
		case x.Dialect == federation: // it sees to its own seats: those of people of LiveKit
		case x.Dialect == "admin": // who looks on goes last
		case x.Kind.Hidden():
			ends = append(ends, end)
		default:
			later = append(later, end)
		}
	}
	return append(ends, later...)
}

// end closes a room.
func (s *Server) end(room bridge.RoomID) {
	ctx, cancel := context.WithTimeout(s.base, time.Second)
	defer cancel()
	x, err := s.rooms.Join(ctx, bridge.JoinRequest{Room: room, Kind: bridge.Service, AtMost: bridge.Moderator, Dialect: "admin"})
	if err == nil {
		err = x.Do(ctx, bridge.CloseRoom{Reason: bridge.ByShutdown})
		_ = x.Leave(ctx, bridge.ByShutdown) // it ended with the room
	}
	if err != nil && bridge.CodeOf(err) != bridge.NotFound {
		s.log.Warn("ending a room", "room", string(room), "err", err)
	}
}

// depart ends this node's part in the cluster: its clients are out of their rooms, and
// those rooms go on elsewhere.
func (s *Server) depart(ctx context.Context) error {
	node := s.clustered()
	if node == nil {
		return nil
	}
	var all sync.WaitGroup
	for _, end := range s.dismissals() {
		all.Go(end)
	}
	all.Wait()
	s.part() // after those who are seen there
	s.relays.Close()
	return node.Leave(ctx)
}

// connections counts the clients of all dialects.
func (s *Server) connections() (n int64) {
	for _, c := range s.counts {
		n += c.Open.Load()
	}
	return n
}

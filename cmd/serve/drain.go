package serve

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
)

// Drain starts a drain, or cancels it if on is false. A draining node accepts no new meetings, hands over its
// rooms if it is in a cluster, and disconnects its remaining clients after drain.timeout. The process keeps
// running. Drain does not wait.
func (s *Server) Drain(on bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.shuttingDown || on == (s.cancelDrain != nil):
	case on:
		ctx, cancel := context.WithCancel(s.base)
		s.cancelDrain = cancel
		s.setDraining(true)
		s.tasks.Go(func() { s.runDrain(ctx, false) })
	default:
		s.cancelDrain()
		s.cancelDrain = nil
		s.setDraining(false)
		s.announceRestart(time.Time{}, map[bridge.ParticipantID]bool{})
		s.log.Info("drain cancelled")
	}
}

// setDraining must be called with s.mu held, so that starting and cancelling a drain take effect in request order,
// and before the response is sent.
func (s *Server) setDraining(on bool) {
	s.draining.Store(on)
	if s.node != nil {
		s.node.SetDraining(on)
	}
}

// drainForShutdown drains the node before it exits. SkipDrain aborts it.
func (s *Server) drainForShutdown() {
	s.mu.Lock()
	if s.cancelDrain != nil {
		s.cancelDrain() // cancel an operator's drain; the final one replaces it
	}
	s.shuttingDown = true
	s.setDraining(true)
	s.mu.Unlock()
	s.runDrain(s.drainCtx, true)
}

// runDrain lets running meetings continue for drain.timeout, and then disconnects the remaining clients one by
// one, so that they do not all reconnect together. In a cluster the rooms move to other nodes, and only this
// node's clients are disconnected. Connections that are in no meeting do not delay the drain; in a final drain
// they close with the node.
func (s *Server) runDrain(ctx context.Context, final bool) {
	s.log.Info("draining", "timeout", s.currentConfig().Drain.Timeout.String(), "people", s.rooms.CountParticipants(), "connections", s.countConnections())
	node := s.clusterNode()
	if node != nil {
		if err := node.Evacuate(ctx); err != nil {
			s.log.Warn("drain: could not hand over some rooms", "err", err)
		}
	}
	s.waitForMeetings(ctx, time.Now().Add(s.currentConfig().Drain.Timeout))
	if s.rooms.CountParticipants() == 0 && (final || node == nil) {
		return
	}
	ends := s.roomClosers(ctx, final)
	if node != nil {
		ends = s.sessionClosers()
	}
	begin := time.Now()
	for i, end := range ends {
		at := begin.Add(s.currentConfig().Drain.Spread * time.Duration(i) / time.Duration(len(ends)))
		if !s.waitUntil(ctx, at, func() bool { return false }) {
			return
		}
		end()
	}
	// Give the last messages time to be sent; finished connections close by themselves.
	s.waitUntil(ctx, time.Now().Add(flushDelay), func() bool { return s.countConnections() == 0 })
}

// waitForMeetings waits until all meetings are over or until end. It warns the participants shortly before end.
func (s *Server) waitForMeetings(ctx context.Context, end time.Time) {
	if s.rooms.CountParticipants() == 0 {
		return
	}
	var empty time.Time // when the node became empty
	over := func() bool {
		if s.rooms.CountParticipants() > 0 {
			empty = time.Time{}
		} else if empty.IsZero() {
			empty = time.Now()
		}
		return !empty.IsZero() && time.Since(empty) >= rejoinGrace
	}
	if !s.waitUntil(ctx, end.Add(-restartNotice), over) {
		return
	}
	told := map[bridge.ParticipantID]bool{}
	for !over() && time.Now().Before(end) {
		s.announceRestart(end, told)
		next := time.Now().Add(time.Second) // then warn participants who have joined since
		if next.After(end) {
			next = end
		}
		if !s.waitUntil(ctx, next, over) {
			return
		}
	}
}

// announceRestart notifies each of this node's clients once of the time at which it will be disconnected.
func (s *Server) announceRestart(at time.Time, told map[bridge.ParticipantID]bool) {
	for _, x := range s.rooms.Sessions() {
		if !told[x.Self] && x.Dialect != federation {
			told[x.Self] = true
			x.Warn(at)
		}
	}
}

// isLastNode reports whether there is no other node to which clients could reconnect.
func (s *Server) isLastNode() bool {
	node := s.clusterNode()
	return node == nil || !node.HasOtherNodes()
}

const (
	restartNotice = time.Minute     // how long before the disconnect participants are warned
	rejoinGrace   = 3 * time.Second // time for a meeting's only participant to return after a page reload
	flushDelay    = 300 * time.Millisecond
	pollInterval  = 50 * time.Millisecond // how often waitUntil evaluates its condition
)

// waitUntil waits until the time at, or until done returns true. It returns false if ctx ended.
func (s *Server) waitUntil(ctx context.Context, at time.Time, done func() bool) bool {
	tick := time.NewTicker(pollInterval)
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

// roomClosers returns one function per occupied room, listed or not, that closes the room. A final drain also
// closes the empty listed rooms.
func (s *Server) roomClosers(ctx context.Context, final bool) (ends []func()) {
	rooms := map[bridge.RoomID]bool{}
	for _, x := range s.rooms.Sessions() {
		if !x.Kind.Hidden() {
			rooms[x.Room] = true
		}
	}
	if final {
		listed, _ := s.rooms.List(ctx) // fails only if the drain was aborted
		for _, info := range listed {
			rooms[info.ID] = true
		}
	}
	for _, id := range slices.Sorted(maps.Keys(rooms)) {
		ends = append(ends, func() { s.closeRoom(id) })
	}
	return ends
}

// sessionClosers returns one function per local session that disconnects it. Hidden sessions come first: a client
// follows several rooms through such a session, and ending it closes the client's connection.
func (s *Server) sessionClosers() (ends []func()) {
	var later []func()
	for _, x := range s.rooms.Sessions() {
		end := func() {
			ctx, cancel := context.WithTimeout(s.base, time.Second)
			defer cancel()
			if err := x.Dismiss(ctx); err != nil {
				s.log.Warn("drain: could not disconnect a participant", "room", string(x.Room), "participant", x.Self, "err", err)
			}
		}
		switch {
		case x.Dialect == federation: // the federation removes its own participants
		case x.Dialect == "admin": // admin observers stay until the end
		case x.Kind.Hidden():
			ends = append(ends, end)
		default:
			later = append(later, end)
		}
	}
	return append(ends, later...)
}

// closeRoom closes a room with the reason ByShutdown.
func (s *Server) closeRoom(room bridge.RoomID) {
	ctx, cancel := context.WithTimeout(s.base, time.Second)
	defer cancel()
	x, err := s.rooms.Join(ctx, bridge.JoinRequest{Room: room, Kind: bridge.Service, AtMost: bridge.Moderator, Dialect: "admin"})
	if err == nil {
		err = x.Do(ctx, bridge.CloseRoom{Reason: bridge.ByShutdown})
		_ = x.Leave(ctx, bridge.ByShutdown) // the session ended with the room
	}
	if err != nil && bridge.CodeOf(err) != bridge.NotFound {
		s.log.Warn("drain: could not close a room", "room", string(room), "err", err)
	}
}

// leaveCluster removes this node's clients from their rooms and leaves the cluster. The rooms continue on other
// nodes.
func (s *Server) leaveCluster(ctx context.Context) error {
	node := s.clusterNode()
	if node == nil {
		return nil
	}
	var all sync.WaitGroup
	for _, end := range s.sessionClosers() {
		all.Go(end)
	}
	all.Wait()
	s.closeFederation() // after the participants that it exports have left
	s.relays.Close()
	return node.Leave(ctx)
}

// countConnections returns the number of open connections of all dialects.
func (s *Server) countConnections() (n int64) {
	for _, c := range s.counts {
		n += c.Open.Load()
	}
	return n
}

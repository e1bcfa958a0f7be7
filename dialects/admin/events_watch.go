package admin

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/roomlist"
)

// This file joins and leaves the rooms that an event stream watches. Both run in goroutines, because a node may not respond.

const (
	// joinPatience is how long a stream waits for the next join to finish, before it reports the remaining rooms as unwatched.
	joinPatience = time.Second
	// shortJoinPatience applies while a node does not respond, because the list has already waited for it.
	shortJoinPatience = 100 * time.Millisecond
	// longJoinPatience applies to the stream of one room, which has no list to report it from. It exceeds a join's timeout.
	longJoinPatience = 15 * time.Second
)

// watch is a room that a stream has joined as a hidden participant.
type watch struct {
	session *bridge.Session // At has only the room's Info, as the events have updated it
	listed  *roomlist.Room  // the entry whose details were last sent; may be nil
	ended   bool            // the room has ended, and does not continue on another node
}

// joinResult reports the end of a goroutine. Its room is empty after a departure, and its session is nil after a failure.
type joinResult struct {
	room    bridge.RoomID
	session *bridge.Session
}

// watchRooms starts to join rooms. Except in an overview, a room's first event has its participants, so it waits for
// the rooms that it has not reported in their current state.
func (s *stream) watchRooms(ctx context.Context, ids []bridge.RoomID) error {
	for _, id := range ids {
		s.joining[id] = struct{}{}
		s.classifyRoom(id)
		s.tasks++
		go func() {
			req := bridge.ServiceRequest(id, bridge.AdminService)
			req.Wake = s.wake
			session, _ := s.dialect.host.Join(ctx, req) // the room has just ended, or does not exist yet; the next poll tries again
			s.results <- joinResult{id, session}
		}()
	}
	isNew := func(id bridge.RoomID) bool { return s.shown[id] == nil || s.shown[id] != s.listed[id] }
	if s.overview && s.only == "" || !slices.ContainsFunc(ids, isNew) {
		return nil
	}
	return s.awaitJoins(ids)
}

// awaitJoins reports the joined rooms in the given order.
func (s *stream) awaitJoins(ids []bridge.RoomID) (err error) {
	patience := joinPatience
	if slices.ContainsFunc(s.absent, func(a roomlist.Absent) bool { return a.Reason == NodeNotResponding }) {
		patience = shortJoinPatience
	} else if s.only != "" && !s.ready {
		patience = longJoinPatience
	}
	position := make(map[bridge.RoomID]int, len(ids))
	for i, id := range ids {
		position[id] = i + 1
	}
	timer := time.NewTimer(patience)
	defer timer.Stop()
	var results []joinResult
	for missing := len(ids); missing > 0; {
		select {
		case r := <-s.results:
			results = append(results, r)
			if position[r.room] > 0 {
				missing--
				timer.Reset(patience)
			}
		case <-timer.C:
			missing = 0
		}
	}
	slices.SortFunc(results, func(a, b joinResult) int { return position[a.room] - position[b.room] })
	for _, r := range results { // also after an error, so that the stream leaves the rooms
		if failed := s.finishJoin(r); err == nil {
			err = failed
		}
	}
	return err
}

// finishJoin sends "room" with the participants.
func (s *stream) finishJoin(r joinResult) error {
	s.tasks--
	delete(s.joining, r.room)
	defer s.classifyRoom(r.room)
	x := r.session
	if x == nil {
		return nil
	}
	w := &watch{session: x, listed: s.listed[r.room]}
	s.watched[r.room] = w
	delete(s.shown, r.room)
	is := viewOf(x.At)
	s.dialect.markDeletable(&is)
	s.addDetails(&is, w.listed)
	s.mask.learn(x.At.Room)
	x.At = bridge.Snapshot{Room: x.At.Room} // releases the chat and the documents
	select {
	case s.wake <- struct{}{}: // a drain may have taken the signal for this session's first events
	default:
	}
	return s.send(streamEvent{Kind: "room", Room: string(r.room), Is: &is})
}

func (s *stream) leaveRoom(ctx context.Context, id bridge.RoomID) {
	session := s.watched[id].session
	delete(s.watched, id)
	s.tasks++
	go func() {
		s.leaveSession(ctx, id, session)
		s.results <- joinResult{}
	}()
}

func (s *stream) leaveSession(ctx context.Context, id bridge.RoomID, session *bridge.Session) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeTimeout)
	defer cancel()
	if err := session.Leave(ctx, bridge.ByWish); err != nil {
		s.dialect.log.Warn("admin event stream could not leave a room", "room", string(id), "err", err)
	}
}

// leaveAll returns when the stream has no session and no goroutine. ctx must have ended.
func (s *stream) leaveAll(ctx context.Context) {
	for id := range s.watched {
		s.leaveRoom(ctx, id)
	}
	for ; s.tasks > 0; s.tasks-- {
		if r := <-s.results; r.session != nil {
			s.watched[r.room] = &watch{session: r.session}
			s.leaveRoom(ctx, r.room)
		}
	}
}

// drain emits the pending events of all watched rooms.
func (s *stream) drain(ctx context.Context) error {
	for id, w := range s.watched {
		events, lost := w.session.Drain(ctx)
		for _, e := range events {
			if err := s.sendRoomEvent(id, w, e); err != nil {
				return err
			}
		}
		if lost == nil {
			continue
		}
		if err := s.reportLost(id, w, lost); err != nil {
			return err
		}
	}
	return nil
}

func (s *stream) sendRoomEvent(id bridge.RoomID, w *watch, e bridge.Event) error {
	if end, ok := e.(bridge.Ended); ok {
		w.ended = end.Reason != bridge.ByShutdown && end.Reason != bridge.ByMove && end.Reason != bridge.ByLoss
	}
	for _, t := range renderInRoom(&w.session.At.Room, e) {
		t.Room = string(id)
		if t.Is != nil {
			s.dialect.markDeletable(t.Is)
			s.addDetails(t.Is, w.listed)
		}
		if err := s.send(t); err != nil {
			return err
		}
	}
	return nil
}

// reportLost handles the end of a session, because its room has closed, its node has failed or the consumer was too slow.
// The next list shows whether the room still exists. An overview waits for that list, unless the room has ended.
func (s *stream) reportLost(id bridge.RoomID, w *watch, cause error) error {
	delete(s.watched, id)
	if s.only == "" {
		s.lost[id] = time.Now()
		s.classifyRoom(id)
	}
	if s.overview && s.only == "" && !w.ended {
		s.forceReport(id)
		return nil
	}
	return s.sendClosed(id, bridge.MessageOf(cause))
}

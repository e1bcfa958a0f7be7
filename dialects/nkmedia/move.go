package nkmedia

import (
	"context"
	"slices"

	"dragoman/bridge"
)

// A client that the server has moved keeps using the conference's ID. Its watch and its hidden participants go to the
// room in which its membership is now.

// isMoved reports whether the membership is in a breakout group or in another room.
func (t *membership) isMoved() bool { return t.session.Room() != t.room }

// actualRoom returns the room that a conference stands for on this connection.
func (s *connHandler) actualRoom(conf bridge.RoomID) bridge.RoomID {
	if t := s.membershipIn(conf); t != nil {
		return t.session.Room()
	}
	return conf
}

func (t *membership) onSessionMoved(ctx context.Context, e bridge.SessionMoved) error {
	t.transferred, t.stays = t.transferred || e.Title != "", t.stays && t.isMoved()
	if err := t.s.moveWatch(ctx, t.room); err != nil {
		return err
	}
	t.leaveIfUnused(ctx)
	return nil
}

// releaseListeners leaves a room with the memberships that only stayed for the conference's watch.
func (s *connHandler) releaseListeners(ctx context.Context, conf bridge.RoomID) {
	for _, t := range slices.Clone(s.memberships) {
		if t.room == conf && t.stays {
			t.stays = false
			t.leaveIfUnused(ctx)
		}
	}
}

// moveWatch makes a conference's watch observe actualRoom, and replaces the members that the client knows.
func (s *connHandler) moveWatch(ctx context.Context, conf bridge.RoomID) error {
	w := s.watches[conf]
	if w == nil || w.session.Room() == s.actualRoom(conf) {
		return nil
	}
	s.leave(ctx, w.session)
	x, err := s.joinHidden(ctx, conf, w)
	if err != nil {
		s.log.Debug("could not watch the room after a move", "room", string(conf), "err", err)
		return w.onLost(ctx, err)
	}
	for _, p := range w.roster.people {
		w.restoreAnnounced(p.id)
	}
	was := w.roster
	w.stopTimers()
	w.session, w.roster = x, newRoster(x.At)
	dropSnapshot(x)
	for _, p := range was.people {
		// The move has ended all listeners, so a member of both rooms must also stop and start.
		if slices.ContainsFunc(s.memberships, func(t *membership) bool { return t.self.ID == p.id }) && w.roster.find(p.id) != nil {
			continue
		}
		if err := w.syncMembers(ctx, &rosterEntry{id: p.id}, true); err != nil {
			return err
		}
	}
	for _, p := range w.roster.byJoinTime() {
		if err := w.syncMembers(ctx, p, false); err != nil {
			return err
		}
	}
	return nil
}

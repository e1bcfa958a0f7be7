package nkmedia

import (
	"context"
	"slices"

	"dragoman/bridge"
)

// A client that the server has moved keeps using the conference's ID. Its watch and its hidden participants go to the
// room in which its membership is now.

// isMoved reports whether the membership is in a breakout group or in another room.
func (ms *membership) isMoved() bool { return ms.session.Room() != ms.room }

// actualRoom returns the room that a conference stands for on this connection.
func (h *connHandler) actualRoom(conf bridge.RoomID) bridge.RoomID {
	if ms := h.membershipIn(conf); ms != nil {
		return ms.session.Room()
	}
	return conf
}

func (ms *membership) onSessionMoved(ctx context.Context, _ bridge.SessionMoved) error {
	ms.transferred, ms.stays = ms.session.MainRoom() != ms.room, ms.stays && ms.isMoved()
	if err := ms.handler.moveWatch(ctx, ms.room); err != nil {
		return err
	}
	ms.leaveIfUnused(ctx)
	return nil
}

// releaseListeners leaves a room with the memberships that only stayed for the conference's watch.
func (h *connHandler) releaseListeners(ctx context.Context, conf bridge.RoomID) {
	for _, ms := range slices.Clone(h.memberships) {
		if ms.room == conf && ms.stays {
			ms.stays = false
			ms.leaveIfUnused(ctx)
		}
	}
}

// moveWatch makes a conference's watch observe actualRoom, and replaces the members that the client knows.
func (h *connHandler) moveWatch(ctx context.Context, conf bridge.RoomID) error {
	w := h.watches[conf]
	if w == nil || w.session.Room() == h.actualRoom(conf) {
		return nil
	}
	h.leave(ctx, w.session)
	x, err := h.joinHidden(ctx, conf, w)
	if err != nil {
		h.log.Debug("could not watch the room after a move", "room", string(conf), "err", err)
		return w.onLost(ctx, err)
	}
	for _, e := range w.roster.people.All() {
		w.restoreAnnounced(e.id)
	}
	was := w.roster
	w.stopTimers()
	w.session, w.roster = x, newRoster(x, nil)
	dropSnapshot(x)
	for _, e := range sortByJoinTime(was.people.Values()) {
		// The move has ended all listeners, so a member of both rooms must also stop and start.
		if slices.ContainsFunc(h.memberships, func(ms *membership) bool { return ms.self.ID == e.id }) && w.roster.people.Get(e.id) != nil {
			continue
		}
		if err := w.syncMembers(ctx, &rosterEntry{id: e.id}, true); err != nil {
			return err
		}
	}
	for _, e := range sortByJoinTime(w.roster.people.Values()) {
		if err := w.syncMembers(ctx, w.roster.people.Edit(e.id), false); err != nil {
			return err
		}
	}
	return nil
}

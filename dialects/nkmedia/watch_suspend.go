package nkmedia

import (
	"context"
	"iter"
	"slices"

	"dragoman/bridge"
)

// A subscription has no watch while its room is missing, unreachable or closed to the client. The connection stores the
// members that the client knows during that time, so that each of them still gets its stopped_member.

// suspend ends a watch until the next poll is admitted to the room.
func (w *watch) suspend(ctx context.Context) error {
	w.leave(ctx, w.session)
	return w.onLost(ctx, nil)
}

// knownMembers returns the members that the client knows from this watch.
func (w *watch) knownMembers() (known []member) {
	for _, e := range w.roster.people.All() {
		w.restoreAnnounced(e.id)
	}
	for _, members := range w.announced {
		known = append(known, members...)
	}
	return known
}

// storeUnwatched stores the members that the client knows of a room without a watch, if it subscribes to the room.
func (h *connHandler) storeUnwatched(room bridge.RoomID, known []member) {
	if len(known) > 0 && h.wants(string(room)) && len(h.unwatched) < h.server.cfg.Limits.Watches {
		h.unwatched[room] = known
	}
}

// replaceUnwatched records the members of a get_info response for a room without a watch.
func (h *connHandler) replaceUnwatched(room bridge.RoomID, listed []member) error {
	if h.watches[room] != nil {
		return nil
	}
	err := h.stopDeparted(room, slices.Values(listed))
	h.storeUnwatched(room, listed)
	return err
}

// stopDeparted sends stopped_member for the stored members of a room that are no longer present, and deletes the record.
func (h *connHandler) stopDeparted(room bridge.RoomID, present iter.Seq[member]) error {
	known := h.unwatched[room]
	delete(h.unwatched, room)
	if len(known) == 0 {
		return nil
	}
	stays := map[string]bool{}
	for m := range present {
		stays[m.id] = true
	}
	for _, m := range known {
		if stays[m.id] {
			continue
		}
		if err := h.deliver(topic{mediaClass, confClass, "stopped_member", string(room)}, m.body()); err != nil {
			return err
		}
	}
	return nil
}

// presentMembers yields the members of all participants in the watched room.
func (w *watch) presentMembers(yield func(member) bool) {
	for _, e := range w.roster.people.Values() {
		for _, m := range e.members() {
			if !yield(m) {
				return
			}
		}
	}
}

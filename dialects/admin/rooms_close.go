package admin

import (
	"context"
	"net/http"

	"dragoman/bridge"
)

// closeRoom ends a room's meeting, and deletes nothing.
func (d *Dialect) closeRoom(w http.ResponseWriter, r *http.Request) error {
	id, err := roomIn(r)
	if err == nil {
		err = d.endMeeting(r.Context(), id)
	}
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}

func (d *Dialect) endMeeting(ctx context.Context, id bridge.RoomID) error {
	err := d.withSession(ctx, id, func(s *bridge.Session) error { return s.Do(ctx, bridge.CloseRoom{Reason: bridge.ByEnd}) })
	return bridge.IgnoreCode(err, bridge.Closed) // the room has ended meanwhile, or has noticed its deletion
}

// deleteRoom ends a room's meeting, and deletes a kept room. With the parameter strict, it refuses a room that would
// outlast the request.
func (d *Dialect) deleteRoom(w http.ResponseWriter, r *http.Request) error {
	ctx := r.Context()
	strict, err := readFlag(r, "strict")
	if err != nil {
		return err
	}
	id, err := roomIn(r)
	if err == nil && strict {
		err = d.checkDeletable(ctx, id)
	}
	if err != nil {
		return err
	}
	if d.cfg.Access != nil {
		err = d.cfg.Access.DeleteKept(ctx, id, func() error { return bridge.IgnoreCode(d.endMeeting(ctx, id), bridge.NotFound) })
	}
	if d.cfg.Access == nil || bridge.CodeOf(err) == bridge.NotFound {
		err = d.endMeeting(ctx, id)
	}
	if err == nil {
		w.WriteHeader(http.StatusNoContent)
	}
	return err
}

func (d *Dialect) isConfigured(id bridge.RoomID) bool {
	return d.cfg.IsConfigured != nil && d.cfg.IsConfigured(id)
}

// markDeletable sets Room.Configured and Room.Deletable, which depend on the configuration.
func (d *Dialect) markDeletable(room *Room) {
	room.setConfigured(d.isConfigured(bridge.RoomID(room.ID)))
}

func (r *Room) setConfigured(on bool) { r.Configured, r.Deletable = on, r.Defined && !on }

// checkDeletable returns Exists for a room that the configuration defines, or that a user has stored.
func (d *Dialect) checkDeletable(ctx context.Context, id bridge.RoomID) error {
	if d.isConfigured(id) {
		return bridge.Errorf(bridge.Exists, "cannot delete a configured room: remove it from the configuration, or end its meeting")
	}
	if d.store == nil {
		return nil
	}
	stored, err := d.store.Rooms().Get(ctx, id)
	if err == nil && !isKept(stored) {
		return bridge.Errorf(bridge.Exists, "cannot delete a user's room: ask its owner to delete it, or end its meeting")
	}
	return bridge.IgnoreCode(err, bridge.NotFound)
}

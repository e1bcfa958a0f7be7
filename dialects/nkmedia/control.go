package nkmedia

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
)

// requester identifies the sender of a request to another connection. A session can be controlled by its own user
// and by the applications in Config.Controllers. Other users can only moderate it as far as the room allows
// (connHandler.moderate).
type requester struct {
	User     bridge.UserID `json:",omitempty"` // the authenticated user
	Controls bool          `json:",omitempty"`
}

func (h *connHandler) requester() requester { return requester{h.grant.User, h.controls} }

// mayControl reports whether the requester may control the connections and sessions of owner.
func (r requester) mayControl(owner bridge.UserID) bool {
	return r.Controls || r.User != "" && r.User == owner
}

// allowsControl reports whether a requester may control this connection and its sessions.
func (h *connHandler) allowsControl(by requester) bool { return by.mayControl(h.grant.User) }

// isController reports whether Controllers includes a user.
func (c Config) isController(user string) bool {
	return slices.Contains(c.Controllers, user) || slices.Contains(c.Controllers, wildcard)
}

// deliverForeign delivers an event of another connection's session. A client that does not control the session
// only gets events from visible rooms that it may join, and never an SDP, which contains the ICE credentials.
func (h *connHandler) deliverForeign(ctx context.Context, t busEvent) error {
	if t.From == h.api {
		return nil
	}
	if !h.requester().mayControl(t.Of) && (t.Topic.Type == "answer" || !h.mayEnter(ctx, t.Room)) {
		return nil
	}
	return h.deliver(t.Topic, t.Body)
}

// entryTime is how long the result of mayEnter is cached.
const entryTime = 5 * time.Second

// mayEnter reports whether the client is in a room, or may see it, would be admitted and has not been kicked.
func (h *connHandler) mayEnter(ctx context.Context, room bridge.RoomID) bool {
	if room == "" || h.inRoom(room) || h.watches[room] != nil {
		return room != ""
	}
	open, known := h.entries[room]
	if !known {
		if len(h.entries) == 0 {
			h.conn.After(entryTime, func(context.Context) error {
				clear(h.entries)
				return nil
			})
		}
		if !h.isBarred(ctx, room) {
			_ = h.withHiddenJoin(ctx, room, func(x *bridge.Session) error { // a refusal leaves the room closed
				open = h.isVisible(x.At.Room)
				return nil
			})
		}
		h.entries[room] = open
	}
	return open
}

// isVisible reports whether wildcards and lists of sessions include a room: any client may find it, or this one has
// shown that it knows the ID.
func (h *connHandler) isVisible(room bridge.Info) bool {
	return room.IsListedForClients() || h.inRoom(room.ID) || h.watches[room.ID] != nil || h.secrets[room.ID] != ""
}

// listVisibleRooms returns the rooms for which isVisible holds, except the unlisted ones.
func (h *connHandler) listVisibleRooms(ctx context.Context) ([]bridge.Info, error) {
	all, err := h.server.rooms.List(ctx)
	return slices.DeleteFunc(slices.Clone(all), func(room bridge.Info) bool { return !h.isVisible(room) }), err
}

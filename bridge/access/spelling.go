package access

import (
	"context"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// keptNamesAge limits how often visitors make this node list the stored rooms.
const keptNamesAge = time.Second

// keptNames caches the names of the kept rooms.
type keptNames struct {
	read  time.Time
	names []bridge.RoomID
}

// FindDefined returns the name under which the operator has defined a room, ignoring case, or "". Lower case takes
// precedence among several. A name that invitation codes reserve counts only in its own spelling.
func (h *Host) FindDefined(ctx context.Context, typed bridge.RoomID) (found bridge.RoomID) {
	if until, _ := h.reservedUntil(ctx, typed); !until.IsZero() { // after a failure, no client can create the room either
		return typed
	}
	names := slices.Clone(h.listKeptNames(ctx))
	if h.cfg.Configured != nil {
		for _, room := range h.cfg.Configured.List() {
			names = append(names, room.ID)
		}
	}
	folded := strings.ToLower(string(typed))
	for _, name := range names {
		if strings.ToLower(string(name)) == folded {
			found = max(found, name)
		}
	}
	if found == "" {
		return h.findTemporary(ctx, typed)
	}
	return found
}

// spellingLife exceeds the life of a temporary room.
const spellingLife = 365 * 24 * time.Hour

func spellingTicket(room bridge.RoomID) bridge.Secret {
	return bridge.Secret("room spelling " + strings.ToLower(string(room)))
}

// RecordSpelling makes a temporary room of the operator known to FindDefined on all nodes, which then need not
// list each other's rooms for a visitor.
func (h *Host) RecordSpelling(ctx context.Context, room bridge.RoomID) error {
	if string(room) == strings.ToLower(string(room)) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	return h.stored.Tickets().Put(ctx, spellingTicket(room), []byte(room), time.Now().Add(spellingLife))
}

// findTemporary returns the name that RecordSpelling has stored, as long as the operator's room exists, or "".
func (h *Host) findTemporary(ctx context.Context, typed bridge.RoomID) bridge.RoomID {
	name, err := h.stored.Tickets().Get(ctx, spellingTicket(typed))
	if err != nil {
		return ""
	}
	room, err := h.Lookup(ctx, bridge.RoomID(name))
	if bridge.CodeOf(err) == bridge.NotFound || err == nil && room.Realm != bridge.OperatorRealm {
		return ""
	}
	return bridge.RoomID(name) // the caller's next request reports a failure
}

// listKeptNames returns the last known names during an outage of the database.
func (h *Host) listKeptNames(ctx context.Context) []bridge.RoomID {
	last := h.keptNames.Load()
	if time.Since(last.read) < keptNamesAge {
		return last.names
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), listTimeout) // other callers use the result
	defer cancel()
	names := last.names
	if rooms, err := persist.ListKeptRooms(ctx, h.stored.Rooms()); err == nil {
		names = make([]bridge.RoomID, len(rooms))
		for i, r := range rooms {
			names[i] = r.Spec.ID
		}
	}
	h.keptNames.Store(&keptNames{time.Now(), names})
	return names
}

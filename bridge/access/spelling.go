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

// spellingLife is as long as the store keeps a room's name for other reasons.
const spellingLife = bridge.EndLife

func spellingTicket(room bridge.RoomID) bridge.Secret {
	return bridge.Secret("room spelling " + strings.ToLower(string(room)))
}

// RecordSpelling makes a temporary room of the operator or of a client known to FindDefined on all nodes, which then need
// not list each other's rooms for a visitor.
func (h *Host) RecordSpelling(ctx context.Context, room bridge.RoomID) error {
	if !h.cfg.IgnoresCase || string(room) == strings.ToLower(string(room)) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	return h.stored.Tickets().Put(ctx, persist.TicketRoomName, spellingTicket(room), []byte(room), time.Now().Add(spellingLife))
}

// recordFirstJoin calls RecordSpelling for a client's room, which has capitals if a configured pattern needs them.
func (h *Host) recordFirstJoin(ctx context.Context, at bridge.Snapshot) {
	if at.Room.Realm.IsAdHoc() && at.Room.Parent == "" && at.Room.Members == 1 && !at.Self.Kind.Hidden() {
		_ = h.RecordSpelling(ctx, at.Room.ID) // the exact name still leads to the room
	}
}

// findTemporary returns the name that RecordSpelling has stored, as long as its room exists, or "". A client's room
// yields to the room in lower case.
func (h *Host) findTemporary(ctx context.Context, typed bridge.RoomID) bridge.RoomID {
	name, err := h.stored.Tickets().Get(ctx, spellingTicket(typed))
	if err != nil {
		return ""
	}
	room, err := h.Lookup(ctx, bridge.RoomID(name))
	switch {
	case bridge.CodeOf(err) == bridge.NotFound:
	case err != nil || room.Realm == bridge.OperatorRealm:
		return bridge.RoomID(name) // the caller's next request reports a failure
	case room.Realm.IsAdHoc():
		if _, err := h.Lookup(ctx, bridge.RoomID(strings.ToLower(string(name)))); bridge.CodeOf(err) == bridge.NotFound {
			return room.ID
		}
	}
	return ""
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

package persist

import (
	"context"
	"time"

	"dragoman/bridge"
)

// StoredRoom is a room definition, from which the room is opened when a client joins.
type StoredRoom struct {
	Spec    bridge.Spec // with the secrets as they were entered, so that they can be shown to their owner
	Creator AccountID   // zero: the operator
	Created time.Time
	Updated time.Time
}

// AccountRealm returns the realm of the rooms that an account has stored.
func AccountRealm(id AccountID) bridge.Realm { return bridge.Realm("account:" + id.String()) }

// Realm returns the realm in which the room opens.
func (r StoredRoom) Realm() bridge.Realm {
	switch {
	case r.Spec.Realm != "":
		return r.Spec.Realm
	case r.Spec.Keep: // only the operator stores such rooms
		return bridge.OperatorRealm
	}
	return AccountRealm(r.Creator)
}

// Rooms stores room definitions.
type Rooms interface {
	Create(ctx context.Context, r StoredRoom) error
	Get(ctx context.Context, id bridge.RoomID) (StoredRoom, error)
	// List returns the rooms that an account created, oldest first, and their total number. It returns at most
	// limit rooms, and never more than 100.
	List(ctx context.Context, creator AccountID, offset, limit int) (rooms []StoredRoom, all int, err error)
	// Change changes a room's Spec, but not its id.
	Change(ctx context.Context, id bridge.RoomID, change func(*StoredRoom) error) (StoredRoom, error)
	// Delete removes a room with its meetings, invites and history.
	Delete(ctx context.Context, id bridge.RoomID) error
}

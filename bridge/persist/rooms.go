package persist

import (
	"context"
	"time"

	"dragoman/bridge"
)

// StoredRoom is what a room is made from, whenever somebody comes.
type StoredRoom struct {
	Spec    bridge.Spec // with its secrets as they were given, so that their owner can be shown them
	Creator AccountID   // zero: the operator
	Created time.Time
	Updated time.Time
}

// Rooms are the definitions of rooms.
type Rooms interface {
	Create(ctx context.Context, r StoredRoom) error
	Get(ctx context.Context, id bridge.RoomID) (StoredRoom, error)
	// List returns rooms that an account made, oldest first, and how many there are
	// in all; at most limit, and 100.
	List(ctx context.Context, creator AccountID, offset, limit int) (rooms []StoredRoom, all int, err error)
	// Change changes a room's Spec, but not its id.
	Change(ctx context.Context, id bridge.RoomID, change func(*StoredRoom) error) (StoredRoom, error)
	// Delete removes a room with its meetings, invites and history.
	Delete(ctx context.Context, id bridge.RoomID) error
}

package persist

import (
	"context"
	"fmt"
	"slices"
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

// Info returns the public state of the room while it does not run.
func (r StoredRoom) Info() bridge.Info {
	info := r.Spec.Info()
	info.Realm, info.Created = r.Realm(), r.Created
	return info
}

// RoomReader is the read-only part of Rooms.
type RoomReader interface {
	Get(ctx context.Context, id bridge.RoomID) (StoredRoom, error)
	// List returns the rooms that an account created, oldest first, and their total number. It returns at most
	// limit rooms, and never more than 100. It omits the rooms of cancelled meetings.
	List(ctx context.Context, creator AccountID, offset, limit int) (rooms []StoredRoom, all int, err error)
}

// Rooms stores room definitions.
type Rooms interface {
	RoomReader
	Create(ctx context.Context, r StoredRoom) error
	// UndoCreate removes a room that could not be opened. The data that its name had before stays.
	UndoCreate(ctx context.Context, id bridge.RoomID) error
	// Change changes a room's Spec, but not its id.
	Change(ctx context.Context, id bridge.RoomID, change func(*StoredRoom) error) (StoredRoom, error)
	// Delete removes a room with its meetings, invites and history, and the operator's credentials for its name.
	Delete(ctx context.Context, id bridge.RoomID) error
}

// ListAll returns all pages of Rooms.List or Invites.List. With an error, it returns those that it has read.
func ListAll[K, T any](ctx context.Context, list func(context.Context, K, int, int) ([]T, int, error), key K) (all []T, _ error) {
	for {
		page, total, err := list(ctx, key, len(all), 100)
		all = append(all, page...)
		if err != nil || len(page) == 0 || len(all) >= total {
			return all, err
		}
	}
}

// ListKeptRooms is ListAll for the operator's stored rooms.
func ListKeptRooms(ctx context.Context, rooms Rooms) ([]StoredRoom, error) {
	all, err := ListAll(ctx, rooms.List, AccountID{})
	return slices.DeleteFunc(all, func(r StoredRoom) bool { return !r.Spec.Keep }), err
}

// RoomData counts the stored data of an operator's room. The JSON form is that of the admin API.
type RoomData struct {
	Room      bridge.RoomID `json:"room"`
	Messages  int           `json:"messages"`
	Bans      int           `json:"bans"` // a user and an address count separately
	Locked    bool          `json:"locked"`
	Federated bool          `json:"federated"` // it has peerings from the admin API
}

// String describes the data for an operator.
func (d RoomData) String() string {
	text := fmt.Sprintf("chat messages: %d, bans: %d", d.Messages, d.Bans)
	if d.Locked {
		text += ", locked"
	}
	if d.Federated {
		text += ", federated"
	}
	return text
}

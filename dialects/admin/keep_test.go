package admin

import (
	"context"
	"log/slog"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// racingStore calls stored when a room has been stored.
type racingStore struct {
	persist.Store
	rooms racingRooms
}

func (s racingStore) Rooms() persist.Rooms { return s.rooms }

type racingRooms struct {
	persist.Rooms
	stored func(bridge.Spec) error
}

func (r racingRooms) Create(_ context.Context, room persist.StoredRoom) error {
	return r.stored(room.Spec)
}

func (racingRooms) UndoCreate(context.Context, bridge.RoomID) error { return nil }

func TestKeptRoomIsOpenedWhileItIsCreated(t *testing.T) {
	rooms := bridge.NewLocal(bridge.LocalConfig{})
	defer rooms.Close(t.Context())
	d := &Dialect{host: rooms, log: slog.New(slog.DiscardHandler), store: racingStore{rooms: racingRooms{stored: func(s bridge.Spec) error {
		if s.ID == "by a client" {
			s = bridge.Spec{ID: s.ID}
		}
		return rooms.Create(t.Context(), s)
	}}}}
	for id, want := range map[bridge.RoomID]bridge.Code{"from the store": 0, "by a client": bridge.Exists} {
		spec := bridge.Spec{ID: id, Keep: true, Secrets: bridge.WithRoomPassword(nil, "1234")}
		if err := d.createRoom(t.Context(), spec); bridge.CodeOf(err) != want {
			t.Errorf("%s: got %v, want code %v", id, err, want)
		}
	}
}

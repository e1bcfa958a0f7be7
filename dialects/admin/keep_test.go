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

// oldOwner never reports a room as kept, like a node of 0.11.0 that has ignored Configure.Keep.
type oldOwner struct{ bridge.Host }

func (h oldOwner) Lookup(ctx context.Context, id bridge.RoomID) (bridge.Info, error) {
	info, err := h.Host.Lookup(ctx, id)
	info.Keep = false
	return info, err
}

func TestRefusedKeepChangesNoSetting(t *testing.T) {
	rooms := bridge.NewLocal(bridge.LocalConfig{})
	defer rooms.Close(t.Context())
	d := &Dialect{host: oldOwner{rooms}, store: racingStore{rooms: racingRooms{stored: func(bridge.Spec) error { return nil }}}}
	if err := rooms.Create(t.Context(), bridge.Spec{ID: "board", Title: "before"}); err != nil {
		t.Fatal(err)
	}
	_, err := d.applyPatch(t.Context(), "board", roomPatch{values: bridge.Settings{Title: "after"}, keys: []string{"title"}, keep: new(true)})
	if info, _ := rooms.Lookup(t.Context(), "board"); bridge.CodeOf(err) != bridge.NotSupported || info.Title != "before" {
		t.Errorf("got %v, and the title %q", err, info.Title)
	}
}

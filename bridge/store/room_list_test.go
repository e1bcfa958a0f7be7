package store_test

import (
	"slices"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

func TestRoomListQueries(t *testing.T) {
	for _, e := range engines {
		t.Run(e.name, func(t *testing.T) {
			db, ctx, m := open(t, e.url(t)), t.Context(), meeting("Budget")
			m.Room.Creator = m.Creator
			ok(t, db.Meetings().Create(ctx, m))
			ok(t, db.Rooms().Create(ctx, persist.StoredRoom{Spec: bridge.Spec{ID: "kept", Keep: true}}))
			ids := []bridge.RoomID{"kept", m.Room.Spec.ID, "unknown", "in\x00valid"}
			if all := must(db.ListOperatorRooms(ctx))(t); !slices.Equal(all, ids[:1]) {
				t.Errorf("the operator's rooms are %q", all)
			}
			if kept := must(db.FindKeptRooms(ctx, ids))(t); len(kept) != 1 || kept[0].Spec.ID != "kept" {
				t.Errorf("the kept rooms are %+v", kept)
			}
			if owners := must(db.FindRoomOwners(ctx, ids[1:]))(t); len(owners) != 1 || owners[ids[1]].Title != "Budget" {
				t.Errorf("the owners are %+v", owners)
			}
			ok(t, db.Rooms().Delete(ctx, "kept"))
			if epochs := must(db.ListRoomEpochs(ctx, 0))(t); epochs["kept"] == 0 {
				t.Errorf("the deletion is missing in %v", epochs)
			}
		})
	}
}

// BenchmarkFindRoomOwners reads the owners and titles of 5 000 rooms.
func BenchmarkFindRoomOwners(b *testing.B) {
	for _, e := range engines {
		b.Run(e.name, func(b *testing.B) {
			db := open(b, e.url(b))
			var ids []bridge.RoomID
			for range 5000 {
				m := meeting("Budget")
				ok(b, db.Meetings().Create(b.Context(), m))
				ids = append(ids, m.Room.Spec.ID)
			}
			for b.Loop() {
				must(db.FindRoomOwners(b.Context(), ids))(b)
			}
		})
	}
}

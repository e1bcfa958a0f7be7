package store_test

import (
	"net/netip"
	"reflect"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

func TestCheckpoints(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx, from := t.Context(), netip.MustParsePrefix("192.0.2.1/32")
		ann := bridge.Visitor{ID: bridge.NewParticipantID(), User: "test:ann", From: from, Name: "Ann", Dialect: "ahoy"}
		want := bridge.Checkpoint{
			Spec: bridge.Spec{
				ID: "room", Creator: bridge.Creator{Client: true}, Realm: bridge.GuestRealm,
				Secrets:  map[bridge.Role]bridge.Secret{bridge.Moderator: "hunter2"},
				Settings: bridge.Settings{Default: bridge.Speaker},
			},
			Saved: noon, Locked: true, Rejoining: []bridge.Visitor{ann},
			Banned:      []bridge.Ban{{From: from}, {User: "test:eve"}},
			Attendances: []bridge.Attendance{{Visitor: ann, Mutes: 1}},
		}
		ok(t, db.Rooms().Create(ctx, persist.StoredRoom{Spec: bridge.Spec{ID: "room"}}))
		saveCheckpoint(t, db, want, time.Hour)
		if got := must(db.Checkpoints().Load(ctx, "room"))(t); !reflect.DeepEqual(got, want) {
			t.Errorf("loaded %+v, want %+v", got, want)
		}
		_, err := db.Tickets().Take(ctx, "room")
		fails(t, bridge.NotFound, err)

		ok(t, db.Rooms().Delete(ctx, "room"))
		_, err = db.Checkpoints().Load(ctx, "room")
		fails(t, bridge.NotFound, err)

		saveCheckpoint(t, db, want, -time.Second)
		_, err = db.Checkpoints().Load(ctx, "room")
		fails(t, bridge.NotFound, err)
	})
}

func saveCheckpoint(t testing.TB, db *store.DB, c bridge.Checkpoint, life time.Duration) {
	t.Helper()
	rec := must(db.Checkpoints().Read(t.Context(), c.Spec.ID))(t)
	rec.Checkpoint = &c
	must(db.Checkpoints().Replace(t.Context(), c.Spec.ID, rec, time.Now().Add(life)))(t)
}

func TestStaleOwnerIsFenced(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx, all, spec := t.Context(), db.Checkpoints(), bridge.Spec{ID: "room"}
		ok(t, db.Rooms().Create(ctx, persist.StoredRoom{Spec: spec}))
		for _, change := range []func(){
			func() { saveCheckpoint(t, db, bridge.Checkpoint{Spec: spec, Locked: true}, time.Hour) },
			func() { ok(t, db.Rooms().Delete(ctx, "room")) },
		} {
			_, cursor, err := all.Changes(ctx, 0)
			ok(t, err)
			stale := must(all.Read(ctx, "room"))(t)
			change()
			_, err = all.Replace(ctx, "room", stale, time.Now().Add(time.Hour))
			fails(t, bridge.Moved, err)
			epochs, _, err := all.Changes(ctx, cursor)
			ok(t, err)
			same(t, epochs["room"] > stale.Epoch, true)
		}
		rec := must(all.Read(ctx, "room"))(t)
		same(t, rec.Closed != 0 && rec.Checkpoint == nil, true)
	})
}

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
				ID: "room", Creator: bridge.Creator{Client: true},
				Secrets:  map[bridge.Role]bridge.Secret{bridge.Moderator: "hunter2"},
				Settings: bridge.Settings{Default: bridge.Speaker},
			},
			Saved: noon, Locked: true, Rejoining: []bridge.Visitor{ann},
			Banned: []bridge.Ban{{From: from}, {User: "test:eve"}}, Sent: []bridge.Ban{{User: "test:ben"}},
			ForcedMutes: []bridge.ForcedMute{{ID: ann.ID, Source: bridge.Screen, Video: true, Of: ann}},
		}
		ok(t, db.Rooms().Create(ctx, persist.StoredRoom{Spec: bridge.Spec{ID: "room"}}))
		ok(t, db.Checkpoints().Save(ctx, want, time.Now().Add(time.Hour)))
		if got := must(db.Checkpoints().Load(ctx, "room"))(t); !reflect.DeepEqual(got, want) {
			t.Errorf("loaded %+v, want %+v", got, want)
		}
		_, err := db.Tickets().Take(ctx, "room")
		fails(t, bridge.NotFound, err)

		ok(t, db.Rooms().Delete(ctx, "room"))
		_, err = db.Checkpoints().Load(ctx, "room")
		fails(t, bridge.NotFound, err)

		ok(t, db.Checkpoints().Save(ctx, want, time.Now().Add(-time.Second)))
		_, err = db.Checkpoints().Load(ctx, "room")
		fails(t, bridge.NotFound, err)
	})
}

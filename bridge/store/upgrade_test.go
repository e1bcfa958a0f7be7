package store_test

import (
	"bytes"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

func TestEraseSignInCredentials(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		db, ctx, later := open(t, url), t.Context(), time.Now().Add(time.Hour)
		kept := map[bridge.Secret]string{"link": `{"role":2}`, "code": "", "header": `{"Type":"image/png"}`, "part": "\x89PNG"}
		for name, value := range kept {
			ok(t, db.Tickets().Put(ctx, persist.TicketSession, name, []byte(value), later))
		}
		for _, erased := range []bool{true, false} {
			ok(t, db.Tickets().Put(ctx, persist.TicketSession, "credential", []byte("\xff encrypted"), later.Add(time.Minute)))
			exec(t, url, `UPDATE tickets SET kind = ''`)
			ok(t, db.Tickets().Put(ctx, persist.TicketSignIn, "new", []byte("\xff encrypted"), later.Add(time.Minute)))
			ok(t, db.EraseSignInCredentials(ctx))
			if _, err := db.Tickets().Get(ctx, "credential"); (err != nil) != erased {
				t.Errorf("first call %t: %v", erased, err)
			}
		}
		kept["new"] = ""
		for name := range kept {
			_, err := db.Tickets().Get(ctx, name)
			ok(t, err)
		}
	})
}

func TestFirstKeyFileBecomesTheIdentity(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		first := bytes.Repeat([]byte{1}, 32)
		for _, key := range [][]byte{first, bytes.Repeat([]byte{2}, 32)} {
			db := open(t, url)
			ok(t, db.PinIdentity(t.Context(), store.LocalIdentity{Key: key}))
			same(t, db.IdentityKey(), first)
		}
	})
}

func TestKeptCheckpointWithoutACopyOutlastsAnotherRoom(t *testing.T) {
	forEachURL(t, func(t *testing.T, url string) {
		db, banned := open(t, url), []bridge.Ban{{User: "eve"}}
		saveCheckpoint(t, db, bridge.Checkpoint{Spec: bridge.Spec{ID: "room", Keep: true}, Saved: time.Now(), Banned: banned}, time.Hour)
		exec(t, url, `DELETE FROM tickets WHERE hash LIKE 'kept %'`)
		saveCheckpoint(t, db, bridge.Checkpoint{Spec: bridge.Spec{ID: "room"}, Saved: time.Now()}, time.Hour)
		same(t, must(db.CountRoomData(t.Context(), "room"))(t).Bans, 1)
	})
}

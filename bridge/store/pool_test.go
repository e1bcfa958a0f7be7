package store_test

import (
	"fmt"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

// A full disk is reported as such, with Unavailable rather than a client error.
func TestFullDisk(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		if db.Stats().Engine != "sqlite" {
			return // the test cannot limit a PostgreSQL server's disk
		}
		ok(t, db.OnAll(t.Context(), "PRAGMA max_page_count = 200"))
		for i := 0; ; i++ {
			err := db.Rooms().Create(t.Context(), persist.StoredRoom{Spec: bridge.Spec{ID: bridge.RoomID(fmt.Sprint(i)), Settings: bridge.Settings{About: strings.Repeat("x", 9000)}}})
			if err == nil && i < 100 {
				continue
			}
			fails(t, bridge.Unavailable, err)
			if !strings.Contains(bridge.MessageOf(err), "no space left") {
				t.Errorf("%v", err)
			}
			break
		}
		must(db.Rooms().Get(t.Context(), "0"))(t)
	})
}

package store_test

import (
	"fmt"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

// What happens to connections behind our back is no trouble of ours: a pooler gives each
// transaction another one, on which nothing was prepared, and after a failover those that
// stay lead to a server that only reads.
func TestConnectionsChange(t *testing.T) {
	each(t, func(t *testing.T, db *store.DB) {
		ok(t, db.Usable(t.Context()))
		if db.Stats().Engine != "postgres" {
			return
		}
		for name, statement := range map[string]string{
			"ann": "DEALLOCATE ALL", "ben": "SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY",
		} {
			account(t, db, name)
			ok(t, db.OnAll(t.Context(), statement))
			ok(t, db.Usable(t.Context()))
			account(t, db, name+" again")
		}
	})
}

// A disk that is full is called that, and is no fault of whoever wants something stored.
func TestFullDisk(t *testing.T) {
	each(t, func(t *testing.T, db *store.DB) {
		if db.Stats().Engine != "sqlite" {
			return // its server sees to its disk
		}
		ok(t, db.OnAll(t.Context(), "PRAGMA max_page_count = 60"))
		for i := 0; ; i++ {
			err := db.Rooms().Create(t.Context(), persist.StoredRoom{Spec: bridge.Spec{ID: bridge.RoomID(fmt.Sprint(i)), About: strings.Repeat("x", 9000)}})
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

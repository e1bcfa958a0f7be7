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

// The nodes share the 150 connections of the tests' PostgreSQL server. SQLite's pool is fixed.
func TestPoolShrinksAsNodesAreAdded(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		var limits []int
		for i := range 12 {
			ok(t, db.RegisterNode(t.Context(), fmt.Sprint(i), "node"))
			limits = append(limits, db.Stats().Limit)
		}
		if want := map[string][2]int{"sqlite": {5, 5}, "postgres": {16, 10}}[db.Stats().Engine]; [2]int{limits[0], limits[11]} != want {
			t.Errorf("limits = %v, want from %d to %d", limits, want[0], want[1])
		}
	})
}

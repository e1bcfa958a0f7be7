package store_test

import (
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge/store"
)

func TestExpiryReportsAFailedDeletion(t *testing.T) {
	db, m := open(t, engines[0].url(t)), meeting("past")
	m.Created = noon
	ok(t, db.Meetings().Create(t.Context(), m))
	ok(t, db.OnAll(t.Context(), `PRAGMA query_only = ON`))
	if n, err := db.ExpireMeetings(t.Context(), noon.Add(48*time.Hour)); n != 0 || err == nil {
		t.Errorf("deleted %d meetings from a read-only database: %v", n, err)
	}
	ok(t, db.OnAll(t.Context(), `PRAGMA query_only = OFF`))
}

func TestErasureIsListedForADay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := open(t, engines[0].url(t))
		for _, name := range []string{"Ann", "Ben"} {
			_, _, err := db.Erase(t.Context(), store.Person{Guests: []string{name}})
			ok(t, err)
			time.Sleep(23 * time.Hour)        // virtual time
			must(db.Erasures(t.Context()))(t) // deletes old records after reading them
			same(t, len(must(db.Erasures(t.Context()))(t)), 1)
		}
	})
}

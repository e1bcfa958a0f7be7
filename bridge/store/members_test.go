package store_test

import (
	"testing"
	"time"

	"dragoman/bridge/store"
)

func TestRegisterMember(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		a := store.Member{Node: "a", Reaches: 2, Oldest: "b", Draining: true, Gossip: "127.0.0.1:7946", Confirmed: true}
		must(db.RegisterMember(t.Context(), "other", store.Member{Node: "x"}, time.Hour))(t)
		must(db.RegisterMember(t.Context(), "main", store.Member{Node: "a"}, time.Hour))(t)
		must(db.RegisterMember(t.Context(), "main", a, time.Hour))(t)
		got := must(db.RegisterMember(t.Context(), "main", store.Member{Node: "b"}, time.Hour))(t)
		if a.Age = got[0].Age; len(got) != 2 || got[0] != a || a.Age <= 0 || got[1].Age != 0 {
			t.Errorf("members = %+v", got)
		}
		if got := must(db.RegisterMember(t.Context(), "main", a, time.Microsecond))(t); len(got) != 1 {
			t.Errorf("after the lease: members = %+v", got)
		}
	})
}

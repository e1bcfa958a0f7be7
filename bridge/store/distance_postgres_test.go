//go:build long

package store_test

import (
	"testing"

	"dragoman/bridge/store"
	"dragoman/bridge/store/pgtest"
)

func TestMaintenanceOfDistantPostgres(t *testing.T) {
	url := newPostgresDatabase(t)
	near := open(t, url)
	storeFrequentUser(t, near, 200)
	backup := backUp(t, near)
	proxy := pgtest.NewProxy(t, url)
	db := openAs(t, proxy.URL, newKey, key)
	proxy.SetRoundTrip(store.MaxRoundTrip)
	maintainDistantStore(t, db, proxy.CountRoundTrips)

	empty := pgtest.NewProxy(t, newPostgresDatabase(t))
	if n := empty.CountRoundTrips(func() { ok(t, restore(t, backup, empty.URL, newKey, store.RestoreOptions{})) }); n > 200 {
		t.Errorf("restore: %d round trips", n)
	}
}

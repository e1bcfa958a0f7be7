//go:build smoke || long

package store_test

import (
	"crypto/rand"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/store"
)

// newOwner creates a database whose owner has no privileges and the password "first".
func newOwner(t *testing.T) (urlWith func(password string) string, alter func(options string)) {
	admin, name := newPostgresDatabase(t), "u"+strings.ToLower(rand.Text())
	u := must(url.Parse(admin))(t)
	exec(t, admin, `CREATE USER `+name+` PASSWORD 'first'; ALTER DATABASE `+u.Path[1:]+` OWNER TO `+name)
	return func(password string) string {
		u.User = url.UserPassword(name, password)
		return u.String()
	}, func(options string) { exec(t, admin, `ALTER USER `+name+` `+options) }
}

func writeConcurrently(t *testing.T, db *store.DB) {
	var all sync.WaitGroup
	for range 40 {
		all.Go(func() {
			if _, err := db.Lease(t.Context(), "shared", "holder", time.Hour); err != nil {
				t.Error(err)
			}
		})
	}
	all.Wait()
}

func TestCallsWaitAtTheConnectionLimit(t *testing.T) {
	urlWith, alter := newOwner(t)
	db := open(t, urlWith("first"))
	alter(`CONNECTION LIMIT 2`)
	writeConcurrently(t, db)
	alter(`CONNECTION LIMIT 10`)
	ok(t, db.RegisterNode(t.Context(), "id", "node"))
	same(t, db.Stats().Limit, 8)
}

func TestPasswordChanges(t *testing.T) {
	urlWith, alter := newOwner(t)
	db := open(t, urlWith("first"))
	reconnect := func() error {
		db.CloseIdleConnections()
		return db.Ready(t.Context())
	}
	ok(t, db.SetLogin(urlWith("second"))) // before the server has it
	ok(t, reconnect())
	same(t, db.IsLoginRejected(), true)
	alter(`PASSWORD 'second'`)
	ok(t, reconnect())
	same(t, db.IsLoginRejected(), false)

	alter(`PASSWORD 'third'`) // before the node has it
	writeConcurrently(t, db)
	same(t, bridge.MessageOf(reconnect()), store.LoginRejected)
	ok(t, db.SetLogin(urlWith("third")))
	ok(t, reconnect())
}

func TestHealthCheckWaitsForNoOtherNode(t *testing.T) {
	url := newPostgresDatabase(t)
	db := open(t, url)
	ok(t, open(t, url).RegisterNode(t.Context(), "other", "node"))
	ok(t, db.RegisterNode(t.Context(), "own", "node"))
	tx := must(openRaw(t, url).BeginTx(t.Context(), nil))(t)
	defer tx.Rollback()
	must(tx.Exec(`UPDATE meta SET value = value; UPDATE open_nodes SET name = name WHERE id = 'other'`))(t)
	ok(t, db.Usable(t.Context()))
}

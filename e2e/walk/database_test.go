package walk

import (
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"modernc.org/sqlite"

	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
)

// database is a SQLite file that can fail like a database server: its connections end, and it refuses new ones.
type database struct {
	url  string
	down atomic.Bool

	mu    sync.Mutex
	conns []io.Closer
	users []*store.DB
}

// databases holds each *database by its URL.
var databases sync.Map

func newDatabase(t *testing.T) *database {
	d := &database{url: storetest.URL(t)}
	databases.Store(d.url, d)
	t.Cleanup(func() { databases.Delete(d.url) })
	return d
}

// acceptConnection is the driver's hook for each new connection.
func acceptConnection(conn sqlite.ExecQuerierContext, dsn string) error {
	path, _, _ := strings.Cut(strings.TrimPrefix(dsn, "file:"), "?")
	found, ok := databases.Load("sqlite:" + path)
	if !ok {
		return nil
	}
	d := found.(*database)
	if d.down.Load() {
		return io.ErrUnexpectedEOF
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.conns = append(d.conns, conn.(io.Closer))
	return nil
}

func (d *database) addUser(db *store.DB) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.users = append(d.users, db)
}

func (d *database) isInUse() bool {
	synctest.Wait()
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.ContainsFunc(d.users, func(db *store.DB) bool { return db.Stats().InUse > 0 })
}

// stop first waits for running statements. One may be sleeping in SQLite's busy handler, and would then use freed memory.
func (d *database) stop() {
	for d.isInUse() {
		time.Sleep(time.Millisecond) // virtual time
	}
	d.down.Store(true)
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, c := range d.conns {
		c.Close()
	}
	d.conns = nil
	for _, db := range d.users {
		db.Stats() // the locks of its pools order the closes before the next use of a connection
	}
}

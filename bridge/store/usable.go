package store

import (
	"context"
	"database/sql"
	"errors"
	"sync/atomic"
	"time"
)

// progressLife is how long a response shows that the database works. It is shorter than a health check, so the responses
// before an outage do not delay its detection.
const progressLife = time.Second

// progress is the time of the last response of one kind.
type progress struct{ at atomic.Pointer[time.Time] }

func (p *progress) record() { p.at.Store(new(time.Now())) }

func (p *progress) isRecent() bool {
	at := p.at.Load()
	return at != nil && time.Since(*at) < progressLife
}

func (db *DB) hasRecentResponse() bool { return db.lastRead.isRecent() || db.lastCommit.isRecent() }

func hasTimedOut(ctx context.Context) bool {
	return errors.Is(ctx.Err(), context.DeadlineExceeded)
}

// CheckHealth calls Probe, and Usable if write is set. A check that times out passes if the calls before it still succeed:
// it has only waited behind this node's own work, and a reported outage would refuse joins. Only a commit ends an outage
// of writes. See also cpuBacklog.
func (db *DB) CheckHealth(ctx context.Context, write bool) error {
	defer db.backlog.watch(ctx)()
	write = write || db.backlog.excused.Load() // a read must not clear the doubt about a write
	before, needsCommit := db.commits.Load(), write && db.isUnwritable.Load()
	err := db.Probe(ctx)
	if err == nil && write {
		needsCommit = needsCommit || db.isSQLite() // PostgreSQL's writes wait for the same connections as its reads
		err = db.tryWrite(ctx, func() { needsCommit = true })
	}
	commits := db.lastCommit.isRecent() || db.isSQLite() && db.commits.Load() != before
	onlyBusy := commits || !needsCommit && db.lastRead.isRecent()
	if hasTimedOut(ctx) && onlyBusy {
		err = nil
	}
	err = db.backlog.judge(ctx, err)
	if write {
		db.isUnwritable.Store(err != nil)
	}
	return err
}

// Usable returns an error if the database does not accept writes. It rewrites only the row of RegisterNode, so that
// it waits for no other node.
func (db *DB) Usable(ctx context.Context) error { return db.tryWrite(ctx, func() {}) }

func (db *DB) tryWrite(ctx context.Context, onConnection func()) error {
	return db.writeTx(ctx, "database", func(ctx context.Context, tx *sql.Tx) error {
		onConnection()
		id, _ := db.nodeID.Load().(string)
		return execQueued(ctx, tx, `UPDATE open_nodes SET expires = expires WHERE id = $1`, id)
	})
}

// resetIfDemoted reports whether the error shows that a connection has become read-only, as after a failover. If
// so, it closes the idle connections, so that the next one reaches the writable server.
func (db *DB) resetIfDemoted(err error) bool {
	if err == nil || db.read != db.write || db.state(err) != stateReadOnly {
		return false
	}
	db.closeIdleConnections()
	return true
}

func (db *DB) closeIdleConnections() {
	db.write.SetMaxIdleConns(-1)
	db.write.SetMaxIdleConns(db.write.Stats().MaxOpenConnections)
}

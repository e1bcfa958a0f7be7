package store

import (
	"context"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/jackc/pgx/v5/pgconn"
)

// Failovers returns how often the connections have moved to a later timeline of the database since Open. PostgreSQL starts
// a timeline when a standby is promoted, so the latest commits may be missing then. It is 0 for SQLite.
func (db *DB) Failovers() uint64 {
	if db.connector == nil {
		return 0
	}
	return db.connector.lineage.failovers.Load()
}

// lineage holds the latest known timeline of each database, by system identifier.
type lineage struct {
	failovers atomic.Uint64

	mu     sync.Mutex
	latest map[string]uint64
}

// observe wraps the function that validates a new connection.
func (l *lineage) observe(validate pgconn.ValidateConnectFunc) pgconn.ValidateConnectFunc {
	l.latest = map[string]uint64{}
	return func(ctx context.Context, conn *pgconn.PgConn) error {
		if err := validate(ctx, conn); err != nil {
			return err
		}
		results, err := conn.Exec(ctx, `SELECT system_identifier, left(pg_walfile_name(pg_current_wal_lsn()), 8) FROM pg_control_system()`).ReadAll()
		if err != nil {
			return ctx.Err() // a managed service may lack the functions
		}
		system := string(results[0].Rows[0][0])
		timeline, _ := strconv.ParseUint(string(results[0].Rows[0][1]), 16, 32)
		l.mu.Lock()
		defer l.mu.Unlock()
		if known := l.latest[system]; known != 0 && timeline > known {
			l.failovers.Add(1)
		}
		l.latest[system] = max(l.latest[system], timeline)
		return nil
	}
}

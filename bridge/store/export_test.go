package store

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"modernc.org/sqlite"
)

// OnAll runs a statement on each connection that is open for writing.
func (db *DB) OnAll(ctx context.Context, statement string) (err error) {
	var all []*sql.Conn
	for range db.write.Stats().OpenConnections {
		c, failed := db.write.Conn(ctx)
		if failed != nil {
			return failed
		}
		all = append(all, c)
		_, failed = c.ExecContext(ctx, statement)
		err = errors.Join(err, failed)
	}
	for _, c := range all {
		err = errors.Join(err, c.Close())
	}
	return err
}

// Size returns the size of the database on disk, in bytes.
func (db *DB) Size(ctx context.Context) (n int64, err error) {
	query := `SELECT pg_database_size(current_database())`
	if db.isSQLite() {
		query = `SELECT page_count * page_size FROM pragma_page_count, pragma_page_size`
	}
	err = db.read.QueryRowContext(ctx, query).Scan(&n)
	return n, err
}

// CloseIdleConnections makes the next call connect.
func (db *DB) CloseIdleConnections() { db.closeIdleConnections() }

// CountCommits returns the number of write transactions that have succeeded.
func (db *DB) CountCommits() uint64 { return db.commits.Load() }

// HoldReaders makes all other reads wait until f returns.
func (db *DB) HoldReaders(ctx context.Context, f func()) error {
	db.read.SetMaxOpenConns(1)
	c, err := db.read.Conn(ctx)
	if err != nil {
		return err
	}
	f()
	return c.Close()
}

// RecordRead has the effect of a read that has overtaken the waiting ones.
func (db *DB) RecordRead() { db.lastRead.record() }

// SetSchedulerLatency simulates a lack of CPU time.
func (db *DB) SetSchedulerLatency(d time.Duration) { db.backlog.addedLatency = d }

// AssumeFailover makes a Fallback act as if its database had just failed over.
func (f *Fallback) AssumeFailover() { f.failovers.Add(1) }

// CountPageReads returns the number of pages that SQLite visits during f.
func (db *DB) CountPageReads(ctx context.Context, f func()) (pages int, err error) {
	db.read.SetMaxOpenConns(1)
	takeCounts := func() (n int) {
		for _, pool := range []*sql.DB{db.read, db.write} {
			c, failed := pool.Conn(ctx)
			if failed != nil {
				err = failed
				return 0
			}
			err = errors.Join(err, c.Raw(func(raw any) error {
				status := raw.(*sqliteConn).driverConn.(sqlite.DBStatus)
				hits, _, _ := status.Status(sqlite.DBStatusCacheHit, true)
				misses, _, err := status.Status(sqlite.DBStatusCacheMiss, true)
				n += hits + misses
				return err
			}), c.Close())
		}
		return n
	}
	takeCounts()
	f()
	pages = takeCounts()
	return pages, err
}

// QueryText returns the single value of a query.
func (db *DB) QueryText(ctx context.Context, query string) (string, error) {
	return scanText(db.read.QueryRowContext(ctx, query))
}

package store

import (
	"context"
	"database/sql"
	"time"
)

// nowMicros returns the time used for expiries and leases. With PostgreSQL it is the database's clock, because the
// clocks of nodes may differ. Callers store a local deadline as a duration from this time.
func (db *DB) nowMicros(ctx context.Context, tx *sql.Tx) (now int64, err error) {
	if db.read != db.write { // a SQLite file has only one node
		return toMicros(time.Now()), nil
	}
	err = tx.QueryRowContext(ctx, `SELECT CAST(EXTRACT(EPOCH FROM clock_timestamp()) * 1000000 AS BIGINT)`).Scan(&now)
	return now, err
}

// nowSQL returns nowMicros as an expression, which needs no round trip.
func (db *DB) nowSQL() string {
	if db.isSQLite() {
		return ":" + nowParameter
	}
	return `CAST(EXTRACT(EPOCH FROM statement_timestamp()) * 1000000 AS BIGINT)` // unlike clock_timestamp, it can use an index
}

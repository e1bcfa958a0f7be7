package store

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

// TryOpen does what Open does in a transaction that it rolls back, and returns the names of the running nodes. It
// returns ErrNoStore if Open would succeed by creating the store.
func TryOpen(ctx context.Context, cfg Config) (nodes []string, err error) {
	db, err := openWith(ctx, cfg, func(db *DB, ctx context.Context) error {
		tx, err := db.write.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer tx.Rollback() //nolint:errcheck // closing the connection also rolls back
		nodes, err = db.tryPrepare(ctx, tx)
		return err
	})
	if err != nil {
		return nil, err
	}
	return nodes, db.Close()
}

func (db *DB) tryPrepare(ctx context.Context, tx *sql.Tx) ([]string, error) {
	if !db.isSQLite() { // the queries of running nodes queue behind a migration that waits for a lock
		if err := execAll(ctx, tx, `SET LOCAL lock_timeout = '1s'`); err != nil {
			return nil, err
		}
	}
	had, err := readSchema(ctx, db.engine, tx)
	if err != nil {
		return nil, err
	}
	if _, err := migrateTx(ctx, db.engine, tx, loadMigrations()); err != nil {
		return nil, fmt.Errorf("migration failed: %w", err)
	}
	if len(had) == 0 {
		return nil, ErrNoStore
	}
	if err := execAll(ctx, tx, `UPDATE meta SET value = value WHERE name = ''`); err != nil {
		return nil, err
	}
	if err := db.crypt.loadKeys(ctx, tx); err != nil {
		return nil, err
	}
	return db.runningNodes(ctx, tx, had, "")
}

// MaxRoundTrip is the longest supported round trip between a node and PostgreSQL.
const MaxRoundTrip = 100 * time.Millisecond

// MeasureRoundTrip returns the median time of five empty queries on one connection to PostgreSQL.
func MeasureRoundTrip(ctx context.Context, url string) (time.Duration, error) {
	e, err := openPostgres(url)
	if err != nil {
		return 0, err
	}
	defer e.read.Close() //nolint:errcheck // nothing was written
	e.connector.chooseHost(ctx)
	conn, err := e.read.Conn(ctx)
	if err != nil {
		return 0, err
	}
	defer conn.Close() //nolint:errcheck // nothing was written
	times := make([]time.Duration, 5)
	for i := range times {
		start := time.Now()
		if err := conn.PingContext(ctx); err != nil {
			return 0, err
		}
		times[i] = time.Since(start)
	}
	slices.Sort(times)
	return times[len(times)/2], nil
}

// PostgresAdvice returns what an operator should change after TryOpen has failed on PostgreSQL.
func PostgresAdvice(err error) string {
	var code string
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		code = e.Code
	}
	switch {
	case errors.Is(err, ErrEarlierTimeline):
		return "" // the error includes advice
	case errors.Is(err, errQueryHeld):
		return poolerAdvice + " until the connections of all nodes fit into default_pool_size"
	case code == "42501": // insufficient_privilege
		return "make the user the owner of the database and its tables: ALTER DATABASE name OWNER TO user"
	case strings.HasPrefix(code, "42"):
		return "the database has tables of another program: create an empty database for Dragoman"
	case isLockTimeout(err):
		return "another transaction holds a lock: repeat the check when backups and migrations have finished"
	case postgresState(err) == stateReadOnly || strings.Contains(err.Error(), "read only"): // pgx has only this text
		return "the database is read-only: name the primary server in store.url, or turn off default_transaction_read_only"
	case strings.Contains(err.Error(), "invalid PostgreSQL URL"):
		return "correct store.url, and percent-encode its password: / is %2F, # is %23, ? is %3F, @ is %40 and % is %25"
	case code != "" || unreachable(err):
		return "start the database, or correct store.url: the user and the database must exist, and the percent-encoded password must match"
	}
	return ""
}

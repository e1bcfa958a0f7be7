package store

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"modernc.org/sqlite"

	"dragoman/bridge"
)

// engine holds the differences between SQLite and PostgreSQL.
type engine struct {
	name          string
	read, write   *sql.DB    // the same pool for PostgreSQL
	connector     *connector // nil for SQLite
	queues        writeQueues
	snapshot      *sql.TxOptions  // options of a read-only transaction
	forUpdate     string          // suffix of a SELECT that locks its rows
	migrationLock string          // a statement that excludes other migrations until the transaction ends
	erasureLock   string          // a statement that excludes the holders of erasureWait until the transaction ends
	erasureWait   string          // the shared form of erasureLock
	countTable    string          // a query for the number of tables with the name $1
	fileID        string          // of the SQLite file; see identifyFile
	connects      *atomic.Int64   // the number of SQLite connections that were opened
	withoutLog    bool            // the SQLite file existed without its write-ahead log
	state         func(error) int // maps an error to one of the classes below
}

// Classes of database errors.
const (
	stateOther         = iota
	stateDuplicate     // unique constraint violation
	stateForeignKey    // foreign key violation
	stateConflict      // serialization failure or deadlock; retry
	stateUnavailable   // unreachable or too busy
	stateDiskFull      // the disk is full
	stateReadOnly      // a standby, or a read-only file system
	stateNoConnections // the server, the database or the user has reached its connection limit
	stateRejected      // the user or the password is invalid
)

// open opens the database of a URL.
func open(text string) (engine, error) {
	scheme, rest, _ := strings.Cut(text, ":")
	switch scheme {
	case "sqlite":
		return openSQLite(rest)
	case "postgres", "postgresql":
		return openPostgres(text)
	}
	return engine{}, errors.New("the database URL must start with sqlite: or postgres://")
}

// readers is the number of concurrent read connections to a SQLite file.
const readers = 4

// busyTimeout is the pragma that sets how long a SQLite connection waits for another process.
const busyTimeout = "busy_timeout(10000)"

// openSQLite opens one write connection, so that writers queue for it instead of polling the file lock. A few read
// connections see the last commit while a write is in progress (write-ahead log). With synchronous=FULL, a commit
// returns only when it is on disk. secure_delete leaves fewer pages for Scrub.
func openSQLite(path string) (engine, error) {
	if path == "" || strings.HasPrefix(path, "//") {
		return engine{}, errors.New("a SQLite URL must name a file, like sqlite:/var/lib/dragoman/dragoman.db")
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return engine{}, fmt.Errorf("sqlite: %w", err)
	}
	// Create the file here, because SQLite would make it world-readable.
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return engine{}, fmt.Errorf("sqlite: %w", err)
	}
	f.Close()
	dsn := func(settings ...string) string {
		q := url.Values{"_pragma": append([]string{
			busyTimeout, "journal_mode(WAL)", "synchronous(FULL)", "foreign_keys(1)", "secure_delete(1)",
		}, settings...), "_txlock": {"deferred"}}
		if len(settings) == 0 {
			q.Set("_txlock", "immediate")
		}
		return "file:" + (&url.URL{Path: path}).EscapedPath() + "?" + q.Encode()
	}
	e := engine{
		name: "sqlite", state: sqliteState, migrationLock: `SELECT 1`, withoutLog: hasContent(path) && !hasContent(path+"-shm") && !hasContent(path+"-wal"),
		erasureLock: `SELECT 1`, erasureWait: `SELECT 1`, fileID: identifyFile(path), connects: new(atomic.Int64),
		countTable: `SELECT COUNT(*) FROM sqlite_master WHERE type = 'table' AND name = $1`,
	}
	if e.write, err = openCachingPool(dsn(), e.connects); err != nil {
		return e, err
	}
	e.write.SetMaxOpenConns(1)
	e.queues = newWriteQueues()
	if e.read, err = openCachingPool(dsn("query_only(1)"), e.connects); err != nil {
		return e, err
	}
	e.read.SetMaxOpenConns(readers)
	e.read.SetMaxIdleConns(readers)
	return e, nil
}

func hasContent(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Size() > 0
}

func (e engine) isSQLite() bool { return e.read != e.write }

// awaitFirstConnection connects, and retries while the database is busy. When several processes open a new SQLite
// file concurrently, all but one fail to create the write-ahead log, regardless of busy_timeout.
func awaitFirstConnection(ctx context.Context, write *sql.DB) error {
	again := time.NewTicker(10 * time.Millisecond)
	defer again.Stop()
	for {
		err := write.PingContext(ctx)
		if err == nil || sqliteState(err) != stateUnavailable {
			return err
		}
		select {
		case <-again.C:
		case <-ctx.Done():
			return err
		}
	}
}

// sqliteStates classifies SQLite result codes (sqlite.org/rescode.html).
var sqliteStates = map[int]int{
	1555: stateDuplicate, 2067: stateDuplicate, // SQLITE_CONSTRAINT_PRIMARYKEY, _UNIQUE
	787: stateForeignKey,                                            // SQLITE_CONSTRAINT_FOREIGNKEY
	5:   stateUnavailable, 6: stateUnavailable, 9: stateUnavailable, // SQLITE_BUSY, _LOCKED, _INTERRUPT
	8: stateReadOnly, 13: stateDiskFull, // SQLITE_READONLY, _FULL
}

func sqliteState(err error) int {
	e, ok := errors.AsType[*sqlite.Error](err)
	if !ok {
		return stateOther
	}
	if s, known := sqliteStates[e.Code()]; known {
		return s
	}
	return sqliteStates[e.Code()&0xff]
}

func parsePostgresURL(text string) (*pgx.ConnConfig, error) {
	cfg, err := pgx.ParseConfig(text)
	if err != nil {
		return nil, errInvalidURL
	}
	if cfg.ConnectTimeout == 0 {
		cfg.ConnectTimeout = 5 * time.Second
	}
	if cfg.RuntimeParams["application_name"] == "" {
		cfg.RuntimeParams["application_name"] = "dragoman"
	}
	// A pooler (PgBouncer) may run each transaction on a different connection, which lacks the statements prepared
	// on the previous one. Describing a statement would cost a round trip on each connection, and postgresRows needs text.
	if cfg.DefaultQueryExecMode != pgx.QueryExecModeSimpleProtocol {
		cfg.DefaultQueryExecMode = pgx.QueryExecModeExec
	}
	if strings.Contains(text, "target_session_attrs=read-write") {
		cfg.ValidateConnect = nil // validateServer checks that without a further round trip
	}
	return cfg, nil
}

// openPostgres creates a connection pool. It does not connect yet.
func openPostgres(text string) (engine, error) {
	cfg, err := parsePostgresURL(text)
	if err != nil {
		return engine{}, err
	}
	c := newConnector(*cfg)
	h := sql.OpenDB(c)
	setPoolSize(h, maxPoolShare)
	h.SetConnMaxIdleTime(poolIdleTime)
	return engine{
		name: "postgres", read: h, write: h, connector: c, state: postgresState, forUpdate: ` FOR UPDATE`,
		countTable:    `SELECT COUNT(to_regclass($1))`,
		snapshot:      &sql.TxOptions{Isolation: sql.LevelRepeatableRead, ReadOnly: true},
		migrationLock: `SELECT pg_advisory_xact_lock(7310579611)`, // an arbitrary lock id that no other code uses
		erasureLock:   `SELECT pg_advisory_xact_lock(7310579658)`,
		erasureWait:   `SELECT pg_advisory_xact_lock_shared(7310579658)`,
	}, nil
}

// postgresStates classifies PostgreSQL SQLSTATE codes (PostgreSQL manual, appendix A). Two-character keys are
// whole classes.
var postgresStates = map[string]int{
	"23505": stateDuplicate, "23503": stateForeignKey, "40001": stateConflict, "40P01": stateConflict,
	"53100": stateDiskFull, "25006": stateReadOnly, "53300": stateNoConnections, "28": stateRejected,
	"25P03": stateConflict, // the transaction was idle for too long, and was rolled back
	"08":    stateUnavailable, "53": stateUnavailable, "57": stateUnavailable, "58": stateUnavailable,
}

func postgresState(err error) int {
	e, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return stateOther
	}
	switch pooler := e.Code == "08P01"; { // PgBouncer has one code for all errors
	case pooler && strings.Contains(e.Message, "no more connections"):
		return stateNoConnections
	case pooler && strings.Contains(e.Message, "authentication failed"):
		return stateRejected
	}
	if s, known := postgresStates[e.Code]; known {
		return s
	}
	return postgresStates[e.Code[:min(2, len(e.Code))]]
}

func isLockTimeout(err error) bool {
	e, ok := errors.AsType[*pgconn.PgError](err)
	return ok && e.Code == "55P03" // lock_not_available
}

func (e engine) collided(err error) bool { return err != nil && e.state(err) == stateConflict }

// wrapError gives a database error a bridge.Code. An error that already has one is returned unchanged.
func (db *DB) wrapError(what string, err error) error {
	if err == nil {
		return nil
	}
	if _, ok := errors.AsType[*bridge.Error](err); ok {
		return err
	}
	if c, ok := errors.AsType[callerError](err); ok {
		return c.error
	}
	e := db.classify(what, err)
	if e.Code == bridge.Internal || e.Code == bridge.Unavailable {
		db.failed.Add(1)
	}
	return e
}

func (db *DB) classify(what string, err error) *bridge.Error {
	if errors.Is(err, sql.ErrNoRows) {
		return bridge.Errorf(bridge.NotFound, "there is no such %s", what)
	}
	switch db.state(err) {
	case stateDuplicate:
		return &bridge.Error{Code: bridge.Exists, Msg: "the " + what + " already exists", Err: err}
	case stateForeignKey:
		return &bridge.Error{Code: bridge.NotFound, Msg: "the " + what + " refers to a record that does not exist", Err: err}
	case stateDiskFull:
		return &bridge.Error{Code: bridge.Unavailable, Msg: "no space left on the disk of the database", Err: err}
	case stateReadOnly:
		return &bridge.Error{Code: bridge.Unavailable, Msg: "the database is read-only", Err: err}
	case stateNoConnections:
		return &bridge.Error{Code: bridge.Unavailable, Msg: "the database accepts no more connections", Err: err}
	case stateRejected:
		return &bridge.Error{Code: bridge.Unavailable, Msg: LoginRejected, Err: err}
	case stateConflict, stateUnavailable:
		return &bridge.Error{Code: bridge.Unavailable, Msg: "the database is busy", Err: err}
	}
	if unreachable(err) {
		return &bridge.Error{Code: bridge.Unavailable, Msg: db.addPoolerAdvice(describeUnreachable(err)), Err: err}
	}
	return &bridge.Error{Code: bridge.Internal, Msg: "internal database error", Err: err}
}

// LoginRejected is the message of the error for an invalid user or password.
const LoginRejected = "the database rejected the user or password in store.url"

// describeUnreachable names the cause without the host, because clients and /readyz show the text.
func describeUnreachable(err error) string {
	_, unresolved := errors.AsType[*net.DNSError](err)
	_, refused := errors.AsType[*pgconn.PgError](err)
	switch {
	case isUntrusted(err):
		return "the certificate of the database is not trusted"
	case unresolved:
		return "cannot resolve the host name of the database"
	case errors.Is(err, ErrEarlierTimeline):
		return ErrEarlierTimeline.Error()
	case errors.Is(err, pgconn.ErrReadOnlyConnection):
		return "the database is read-only"
	case refused || errors.Is(err, syscall.ECONNREFUSED):
		return "the database refused the connection"
	case isDisconnect(err) || errors.Is(err, net.ErrClosed):
		return "the database closed the connection"
	}
	return timedOut
}

// IsTemporary reports whether a call failed because PostgreSQL is unreachable, starting, read-only, on an earlier
// timeline or out of connections. A rejected password, database name or certificate is not temporary.
func IsTemporary(err error) bool {
	if _, ok := errors.AsType[*pgconn.PgError](err); ok {
		return slices.Contains([]int{stateUnavailable, stateReadOnly, stateNoConnections, stateConflict}, postgresState(err))
	}
	return !isUntrusted(err) && unreachable(err)
}

func unreachable(err error) bool {
	if _, ok := errors.AsType[net.Error](err); ok {
		return true
	}
	if _, ok := errors.AsType[*pgconn.ConnectError](err); ok {
		return true
	}
	if _, ok := errors.AsType[connectError](err); ok {
		return true
	}
	for _, e := range []error{
		context.Canceled, context.DeadlineExceeded, driver.ErrBadConn, sql.ErrConnDone, os.ErrDeadlineExceeded,
		io.ErrUnexpectedEOF, pgconn.ErrConnClosed, sql.ErrTxDone, ErrEarlierTimeline,
	} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// callerError wraps an error from a caller's change function, which is returned unchanged.
type callerError struct{ error }

// Unwrap returns the caller's error.
func (c callerError) Unwrap() error { return c.error }

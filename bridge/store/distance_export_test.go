package store

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"sync/atomic"

	"modernc.org/sqlite"
)

// SimulateDistance makes a SQLite store call roundTrip wherever postgresConn waits for the server.
func (db *DB) SimulateDistance(path string, roundTrip func()) error {
	if err := db.Close(); err != nil {
		return err
	}
	c := distantConnector{"file:" + path + "?_pragma=foreign_keys(1)", roundTrip}
	db.read, db.write = sql.OpenDB(c), sql.OpenDB(c)
	return nil
}

type distantConnector struct {
	dsn       string
	roundTrip func()
}

func (distantConnector) Driver() driver.Driver { return &sqlite.Driver{} }

func (c distantConnector) Connect(ctx context.Context) (driver.Conn, error) {
	plain, err := sqlite.NewConnector(c.dsn)
	if err != nil {
		return nil, err
	}
	conn, err := sqliteConnector{plain, new(atomic.Int64)}.Connect(ctx)
	return &distantConn{Conn: conn, roundTrip: c.roundTrip}, err
}

type distantConn struct {
	driver.Conn
	roundTrip func()
	queues    bool
	queued    int
}

func (c *distantConn) send() {
	c.queued = 0
	c.roundTrip()
}

func (c *distantConn) BeginTx(ctx context.Context, o driver.TxOptions) (driver.Tx, error) {
	c.queues = ctx.Value(serverTimeoutsKey{}) != nil
	tx, err := c.Conn.(driver.ConnBeginTx).BeginTx(ctx, o)
	return distantTx{tx, c}, err
}

func (c *distantConn) ExecContext(ctx context.Context, statement string, args []driver.NamedValue) (driver.Result, error) {
	result, err := c.Conn.(driver.ExecerContext).ExecContext(ctx, statement, args)
	c.queued++
	if c.queues && ctx.Value(queuedKey{}) != nil && c.queued <= maxQueued {
		return driver.ResultNoRows, err
	}
	c.send()
	return result, err
}

func (c *distantConn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	c.send()
	return c.Conn.(driver.QueryerContext).QueryContext(ctx, query, args)
}

type distantTx struct {
	driver.Tx
	conn *distantConn
}

func (t distantTx) Commit() error {
	t.conn.send()
	return t.Tx.Commit()
}

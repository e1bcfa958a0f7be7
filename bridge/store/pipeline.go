package store

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"io"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/stdlib"
)

// This file saves round trips to PostgreSQL in the transactions with serverTimeouts. BEGIN and the statements of execQueued
// are sent with the next statement whose result is needed. A write's COMMIT always has its own round trip: a server that
// hangs would otherwise apply the write long after its caller has given up.

// maxQueued is the number of queued statements at which they are sent.
const maxQueued = 256

type (
	queuedKey    struct{}
	lastQueryKey struct{}
	copyDataKey  struct{}
)

// execQueued runs a statement without waiting for its result. A later statement of the transaction may return its error.
func execQueued(ctx context.Context, tx *sql.Tx, statement string, args ...any) error {
	_, err := tx.ExecContext(asQueued(ctx), statement, args...)
	return err
}

// asQueued returns a context with which ExecContext works like execQueued.
func asQueued(ctx context.Context) context.Context { return context.WithValue(ctx, queuedKey{}, true) }

// asLastQuery returns the context for a query that also ends its transaction, if that is read-only.
func asLastQuery(ctx context.Context) context.Context {
	return context.WithValue(ctx, lastQueryKey{}, true)
}

// withCopyData returns the context for a statement COPY FROM STDIN, in a transaction with serverTimeouts.
func withCopyData(ctx context.Context, data io.Reader) context.Context {
	return context.WithValue(ctx, copyDataKey{}, data)
}

// readOnce is readTx for a single query, which then takes one round trip.
func (db *DB) readOnce(ctx context.Context, what string, f func(context.Context, *sql.Tx) error) error {
	return db.readTx(asLastQuery(ctx), what, f)
}

// postgresConn is a connection that queues statements.
type postgresConn struct {
	*stdlib.Conn
	onClose func()
	tx      *postgresTx // nil outside a transaction with serverTimeouts
}

// Close implements driver.Conn.
func (c *postgresConn) Close() error {
	c.onClose()
	return c.Conn.Close()
}

// CheckNamedValue implements driver.NamedValueChecker. pgx does not know the parameters' types, so it gets basic values.
func (*postgresConn) CheckNamedValue(v *driver.NamedValue) (err error) {
	v.Value, err = driver.DefaultParameterConverter.ConvertValue(v.Value)
	if text, ok := v.Value.([]byte); ok && text != nil { // no column is binary
		v.Value = string(text)
	}
	return err
}

// BeginTx implements driver.ConnBeginTx.
func (c *postgresConn) BeginTx(ctx context.Context, o driver.TxOptions) (driver.Tx, error) {
	conn := c.Conn.Conn()
	timeouts, ok := ctx.Value(serverTimeoutsKey{}).(serverTimeouts)
	if !ok || conn.IsClosed() {
		return c.Conn.BeginTx(ctx, o)
	}
	begin := "BEGIN"
	if level := sql.IsolationLevel(o.Isolation); level != sql.LevelDefault {
		begin += " ISOLATION LEVEL " + level.String()
	}
	if o.ReadOnly {
		begin += " READ ONLY"
	}
	c.tx = &postgresTx{ctx: ctx, owner: c, conn: conn, readOnly: o.ReadOnly}
	for statement := range strings.SplitSeq(begin+string(timeouts), "; ") {
		c.tx.queue(statement, nil)
	}
	return c.tx, nil
}

// ExecContext implements driver.ExecerContext.
func (c *postgresConn) ExecContext(ctx context.Context, statement string, args []driver.NamedValue) (driver.Result, error) {
	t := c.tx
	if t == nil {
		return c.Conn.ExecContext(ctx, statement, args)
	}
	if data, isCopy := ctx.Value(copyDataKey{}).(io.Reader); isCopy {
		if err := t.flush(ctx); err != nil {
			return nil, err
		}
		tag, err := t.conn.PgConn().CopyFrom(ctx, data, statement)
		return driver.RowsAffected(tag.RowsAffected()), err
	}
	if isScript := len(args) == 0 && strings.Contains(statement, ";"); isScript { // it needs the simple protocol
		if err := t.flush(ctx); err != nil {
			return nil, err
		}
		return c.Conn.ExecContext(ctx, statement, args)
	}
	position := t.queue(statement, args)
	if ctx.Value(queuedKey{}) != nil && position < maxQueued {
		return driver.ResultNoRows, nil
	}
	result, err := t.send(ctx, position)
	if err != nil {
		return nil, err
	}
	err = result.Close()
	return driver.RowsAffected(result.rows.CommandTag().RowsAffected()), err
}

// QueryContext implements driver.QueryerContext.
func (c *postgresConn) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	t := c.tx
	if t == nil {
		return c.Conn.QueryContext(ctx, query, args)
	}
	position := t.queue(query, args)
	if t.readOnly && ctx.Value(lastQueryKey{}) != nil {
		t.queue("COMMIT", nil)
	}
	result, err := t.send(ctx, position)
	if err != nil {
		return nil, err
	}
	return result, nil
}

// The transaction states in PostgreSQL's message ReadyForQuery.
const (
	txIdle   = 'I'
	txFailed = 'E'
)

// postgresTx is a transaction with the statements that are not sent yet.
type postgresTx struct {
	ctx      context.Context
	owner    *postgresConn
	conn     *pgx.Conn
	readOnly bool
	queued   pgx.Batch
}

// queue appends a statement, and returns its position.
func (t *postgresTx) queue(statement string, args []driver.NamedValue) int {
	values := make([]any, len(args))
	for i, arg := range args {
		values[i] = arg.Value
	}
	t.queued.Queue(statement, values...)
	return t.queued.Len() - 1
}

// send sends the queued statements, and returns the result of the one at a position.
func (t *postgresTx) send(ctx context.Context, position int) (_ *postgresRows, err error) {
	batch := t.queued
	t.queued = pgx.Batch{}
	r := &postgresRows{results: t.conn.SendBatch(ctx, &batch)}
	for i := 0; i < position && err == nil; i++ {
		_, err = r.results.Exec()
	}
	if err == nil {
		r.rows, err = r.results.Query()
	}
	if err == nil {
		return r, nil
	}
	_ = r.results.Close() // it repeats the error
	if t.conn.PgConn().TxStatus() != txFailed {
		t.disconnect() // the transaction must not continue without these statements, which may include BEGIN
	}
	return nil, err
}

func (t *postgresTx) flush(ctx context.Context) error {
	if t.queued.Len() == 0 {
		return nil
	}
	result, err := t.send(ctx, t.queued.Len()-1)
	if err != nil {
		return err
	}
	return result.Close()
}

// disconnect makes the server roll back. The pool discards the connection before its next use.
func (t *postgresTx) disconnect() {
	_ = t.owner.Conn.Close() // the caller has a more informative error
}

// Commit implements driver.Tx.
func (t *postgresTx) Commit() error {
	err := t.flush(t.ctx)
	if err == nil && t.conn.PgConn().TxStatus() == txFailed {
		err = pgx.ErrTxCommitRollback
	}
	if err != nil {
		_ = t.Rollback() // the first error is more informative
		return err
	}
	return t.end("COMMIT")
}

// Rollback implements driver.Tx.
func (t *postgresTx) Rollback() error { return t.end("ROLLBACK") }

func (t *postgresTx) end(statement string) error {
	t.owner.tx = nil
	if !t.conn.IsClosed() && t.conn.PgConn().TxStatus() == txIdle { // nothing was sent, or the last query has ended it
		return nil
	}
	_, err := t.conn.Exec(t.ctx, statement)
	if t.conn.PgConn().TxStatus() != txIdle {
		t.disconnect()
	}
	return err
}

// postgresRows is the result of one statement of a batch, in text format.
type postgresRows struct {
	results pgx.BatchResults
	rows    pgx.Rows
}

// Columns implements driver.Rows.
func (r *postgresRows) Columns() (names []string) {
	for _, field := range r.rows.FieldDescriptions() {
		names = append(names, field.Name)
	}
	return names
}

// Next implements driver.Rows.
func (r *postgresRows) Next(to []driver.Value) (err error) {
	if !r.rows.Next() {
		if err := r.rows.Err(); err != nil {
			return err
		}
		return io.EOF
	}
	fields := r.rows.FieldDescriptions()
	for i, text := range r.rows.RawValues() {
		to[i], err = parseColumn(fields[i].DataTypeOID, text)
		if err != nil {
			return err
		}
	}
	return nil
}

func parseColumn(oid uint32, text []byte) (driver.Value, error) {
	if text == nil {
		return nil, nil
	}
	switch oid {
	case pgtype.Int2OID, pgtype.Int4OID, pgtype.Int8OID:
		return strconv.ParseInt(string(text), 10, 64)
	case pgtype.BoolOID:
		return strconv.ParseBool(string(text))
	}
	return string(text), nil
}

// Close implements driver.Rows. It also reads the rest of the batch.
func (r *postgresRows) Close() error {
	r.rows.Close()
	rest := r.results.Close()
	if err := r.rows.Err(); err != nil {
		return err
	}
	return rest
}

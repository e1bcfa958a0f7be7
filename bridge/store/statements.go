package store

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"modernc.org/sqlite"
)

// This file reuses the prepared statements of a SQLite connection, because parsing costs more than most executions. SQLite
// prepares a statement again when the schema has changed. PostgreSQL has no such cache; see parsePostgresURL.

const (
	maxStatements    = 256  // cached for each connection
	maxStatementText = 2048 // bytes; longer statements have lists of values, and rarely repeat
	// nowParameter is the time of a statement's execution. As a literal, it would make each statement a new one.
	nowParameter = "now"
)

// driverConn is the part of the SQLite driver's connection that database/sql uses.
type driverConn interface {
	driver.Conn
	driver.ConnBeginTx
	driver.ConnPrepareContext
	driver.Pinger
	driver.SessionResetter
	driver.Validator
	driver.ExecerContext
	driver.QueryerContext
}

type driverStmt interface {
	driver.Stmt
	driver.StmtExecContext
	driver.StmtQueryContext
}

type driverRows interface {
	driver.RowsColumnScanner
	ColumnTypeDatabaseTypeName(index int) string
}

// openCachingPool returns a pool of sqliteConn, which adds each new connection to connects.
func openCachingPool(dsn string, connects *atomic.Int64) (*sql.DB, error) {
	c, err := sqlite.NewConnector(dsn)
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(sqliteConnector{c, connects}), nil
}

type sqliteConnector struct {
	driver.Connector
	connects *atomic.Int64
}

// Connect implements driver.Connector.
func (c sqliteConnector) Connect(ctx context.Context) (driver.Conn, error) {
	conn, err := c.Connector.Connect(ctx)
	if err != nil {
		return nil, err
	}
	c.connects.Add(1)
	return &sqliteConn{driverConn: conn.(driverConn), statements: map[string]*statement{}}, nil
}

// sqliteConn is a connection that caches its statements. database/sql serializes its calls, and those of its rows.
type sqliteConn struct {
	driverConn
	statements map[string]*statement // by text
}

type statement struct {
	driverStmt
	hasOpenRows bool
}

// limitTo returns a LIMIT clause for a parameter. SQLite would prepare the statement again for each value of a bare one.
func limitTo(parameter string) string { return ` LIMIT CAST(` + parameter + ` AS BIGINT)` }

// isReusable excludes scripts, and pragmas, of which some take effect when they are prepared.
func isReusable(text string) bool {
	verb, _, _ := strings.Cut(text, " ")
	return len(text) <= maxStatementText && !strings.Contains(text, ";") &&
		slices.Contains([]string{"SELECT", "INSERT", "UPDATE", "DELETE", "WITH"}, verb)
}

// findStatement returns the idle statement for a text, or nil if the text must run without one.
func (c *sqliteConn) findStatement(ctx context.Context, text string) (*statement, error) {
	s := c.statements[text]
	switch {
	case s != nil && !s.hasOpenRows:
		return s, nil
	case s != nil || !isReusable(text):
		return nil, nil
	}
	if len(c.statements) >= maxStatements && !c.evictStatement() {
		return nil, nil
	}
	prepared, err := c.PrepareContext(ctx, text)
	if err != nil {
		return nil, err
	}
	s = &statement{driverStmt: prepared.(driverStmt)}
	c.statements[text] = s
	return s, nil
}

// evictStatement closes a random idle statement, and reports whether there was one.
func (c *sqliteConn) evictStatement() bool {
	for text, s := range c.statements {
		if !s.hasOpenRows {
			delete(c.statements, text)
			_ = s.Close() // it can only repeat the error of its last execution
			return true
		}
	}
	return false
}

// bindNow adds the value of nowParameter if the statement has it.
func bindNow(text string, args []driver.NamedValue) []driver.NamedValue {
	if !strings.Contains(text, ":"+nowParameter) {
		return args
	}
	return append(args, driver.NamedValue{Name: nowParameter, Ordinal: len(args) + 1, Value: toMicros(time.Now())})
}

// ExecContext implements driver.ExecerContext.
func (c *sqliteConn) ExecContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Result, error) {
	s, err := c.findStatement(ctx, text)
	if err != nil {
		return nil, err
	}
	if s == nil {
		return c.driverConn.ExecContext(ctx, text, bindNow(text, args))
	}
	return s.ExecContext(ctx, bindNow(text, args))
}

// QueryContext implements driver.QueryerContext.
func (c *sqliteConn) QueryContext(ctx context.Context, text string, args []driver.NamedValue) (driver.Rows, error) {
	s, err := c.findStatement(ctx, text)
	if err != nil {
		return nil, err
	}
	if s == nil {
		return c.driverConn.QueryContext(ctx, text, bindNow(text, args))
	}
	rows, err := s.QueryContext(ctx, bindNow(text, args))
	if err != nil {
		return nil, err
	}
	s.hasOpenRows = true
	return statementRows{rows.(driverRows), s}, nil
}

// Close implements driver.Conn.
func (c *sqliteConn) Close() error {
	for _, s := range c.statements {
		_ = s.Close() // as in evictStatement
	}
	return c.driverConn.Close()
}

type statementRows struct {
	driverRows
	of *statement
}

// Close implements driver.Rows.
func (r statementRows) Close() error {
	r.of.hasOpenRows = false
	return r.driverRows.Close()
}

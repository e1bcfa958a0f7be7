package store

import (
	"context"
	"database/sql"
	"database/sql/driver"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
)

// serverTimeouts are statements that make PostgreSQL end the transaction of a node that hangs or has lost power, and
// release its locks. SET LOCAL also passes through a pooler.
type serverTimeouts string

const (
	// A session that has received half a statement, or cannot send its result, does not count as idle.
	tcpTimeouts serverTimeouts = `; SET LOCAL tcp_keepalives_idle = 5; SET LOCAL tcp_keepalives_interval = 1; SET LOCAL tcp_user_timeout = 10000`
	// idleTimeouts permits long statements.
	idleTimeouts = `; SET LOCAL idle_in_transaction_session_timeout = '12s'` + tcpTimeouts
	// writeTimeouts also limits statements. Otherwise the lost node's transactions that wait for one lock would each get
	// it in turn.
	writeTimeouts = `; SET LOCAL idle_in_transaction_session_timeout = '5s'; SET LOCAL statement_timeout = '9s'` + tcpTimeouts
)

type serverTimeoutsKey struct{}

// withServerTimeouts applies timeouts to the transactions that start with the returned context. The default is none,
// because a backup or a restore waits for its pipe.
func withServerTimeouts(ctx context.Context, t serverTimeouts) context.Context {
	return context.WithValue(ctx, serverTimeoutsKey{}, t)
}

// postgresConn sends the serverTimeouts in the same round trip as BEGIN.
type postgresConn struct {
	*stdlib.Conn
	onClose func()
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
	tx, err := conn.BeginTx(ctx, pgx.TxOptions{BeginQuery: begin + string(timeouts)})
	if err != nil {
		return nil, err
	}
	return postgresTx{ctx, tx}, nil
}

// Close implements driver.Conn.
func (c *postgresConn) Close() error {
	c.onClose()
	return c.Conn.Close()
}

type postgresTx struct {
	ctx context.Context
	tx  pgx.Tx
}

// Commit implements driver.Tx.
func (t postgresTx) Commit() error { return t.tx.Commit(t.ctx) }

// Rollback implements driver.Tx.
func (t postgresTx) Rollback() error { return t.tx.Rollback(t.ctx) }

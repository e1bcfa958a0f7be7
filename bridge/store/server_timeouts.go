package store

import "context"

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
	// restoreTimeouts sets none, because the backup may come from a slow pipe. It lifts the operator's limit for
	// statements, because one of them builds the index of a whole table.
	restoreTimeouts serverTimeouts = `; SET LOCAL statement_timeout = 0`
)

type serverTimeoutsKey struct{}

// withServerTimeouts applies timeouts to the transactions that start with the returned context. The default is none,
// because a backup or a restore waits for its pipe.
func withServerTimeouts(ctx context.Context, t serverTimeouts) context.Context {
	return context.WithValue(ctx, serverTimeoutsKey{}, t)
}

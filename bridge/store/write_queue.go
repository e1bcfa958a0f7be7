package store

import (
	"context"
	"database/sql"
)

// A writeQueue admits one caller at a time, in the order of arrival. A nil queue admits all callers concurrently.
type writeQueue chan struct{}

// writeQueues order the callers of SQLite's single write connection. database/sql passes a free connection to a random
// waiter, so under load some would time out. The queues are nil for PostgreSQL.
type writeQueues struct {
	all writeQueue
	// Each room stores and delivers its webhooks concurrently. These queues precede all, so that a join waits for two
	// such transactions, whatever the number of rooms. Meanwhile a room's events collect into one transaction.
	webhookEvents, webhookProgress writeQueue
	// tickets also precedes all; see putShared.
	tickets writeQueue
}

func newWriteQueues() writeQueues {
	return writeQueues{make(writeQueue, 1), make(writeQueue, 1), make(writeQueue, 1), make(writeQueue, 1)}
}

// enter waits until the earlier callers have called leave.
func (q writeQueue) enter(ctx context.Context) error {
	if q == nil {
		return nil
	}
	select {
	case q <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (q writeQueue) leave() {
	if q != nil {
		<-q
	}
}

// writeTxAfter is writeTx for background work. Its timeout starts when it has passed the queue.
func (db *DB) writeTxAfter(ctx context.Context, q writeQueue, what string, f func(context.Context, *sql.Tx) error) error {
	if err := q.enter(ctx); err != nil {
		return db.wrapError(what, err)
	}
	defer q.leave()
	return db.writeTx(ctx, what, f)
}

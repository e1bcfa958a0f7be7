package store

import (
	"context"
	"database/sql"
	"time"

	"dragoman/bridge"
)

const (
	// batchTime is the time after which a long change commits, so that other writers get their turn.
	batchTime = 25 * time.Millisecond
	// maxYield exceeds the longest interval at which SQLite polls for the write lock.
	maxYield = 120 * time.Millisecond
	// noLock is the lock of steps that need none.
	noLock = `SELECT 1`
)

// yieldWriteLock pauses for as long as a transaction has taken. SQLite has no queue between processes, so consecutive
// transactions of a command would starve the node.
func yieldWriteLock(ctx context.Context, start time.Time) {
	bridge.Sleep(ctx, min(time.Since(start), maxYield))
}

// A step is a small part of a long change, and returns the number of changed records. It was planned in an earlier
// snapshot, so its records may have changed or be gone.
type step func(context.Context, *sql.Tx) (int64, error)

// planSteps returns one step for each record that a search has found.
func planSteps[T any](found []T, change func(context.Context, *sql.Tx, T) (int64, error)) []step {
	steps := make([]step, len(found))
	for i, one := range found {
		steps[i] = func(ctx context.Context, tx *sql.Tx) (int64, error) { return change(ctx, tx, one) }
	}
	return steps
}

// runSteps runs steps in short transactions, each of which starts with the statement lock.
func (db *DB) runSteps(ctx context.Context, lock string, steps []step) (total int64, err error) {
	for len(steps) > 0 {
		var done int
		var changed int64
		err := db.writeTx(ctx, "record", func(ctx context.Context, tx *sql.Tx) error {
			done, changed = 0, 0
			if err := execAll(ctx, tx, lock); err != nil {
				return err
			}
			for start := time.Now(); done < len(steps) && time.Since(start) < batchTime; done++ {
				n, err := steps[done](ctx, tx)
				if err != nil {
					return err
				}
				changed += n
			}
			return nil
		})
		if err != nil {
			return total, err
		}
		total, steps = total+changed, steps[done:]
	}
	return total, nil
}

package store

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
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
	// groupSize is the number of records in a step that must read them first.
	groupSize = 25
	// maxListed is the number of keys in one query of collectIn.
	maxListed = 500
)

// yieldWriteLock pauses for as long as a transaction has taken. SQLite has no queue between processes, so consecutive
// transactions of a command would starve the node.
func yieldWriteLock(ctx context.Context, start time.Time) {
	bridge.Sleep(ctx, min(time.Since(start), maxYield))
}

// A step is a small part of a long change, and returns the number of changed records. It was planned in an earlier
// snapshot, so its records may have changed or be gone.
//
// The round trips of a step must not grow with the data, or it would never finish within a transaction's timeout on a
// distant database. A step for a single record needs none: it uses execQueued, and shares a transaction with many others.
type step func(context.Context, *sql.Tx) (int64, error)

// planSteps returns one step for each record that a search has found.
func planSteps[T any](found []T, change func(context.Context, *sql.Tx, T) (int64, error)) []step {
	steps := make([]step, len(found))
	for i, one := range found {
		steps[i] = func(ctx context.Context, tx *sql.Tx) (int64, error) { return change(ctx, tx, one) }
	}
	return steps
}

// planGroups returns one step for each groupSize records.
func planGroups[T any](found []T, change func(context.Context, *sql.Tx, []T) (int64, error)) []step {
	return planSteps(slices.Collect(slices.Chunk(found, groupSize)), change)
}

// collectIn runs a query for many keys, which replace the %s in it.
func collectIn[T any](ctx context.Context, tx *sql.Tx, scan func(row) (T, error), query string, keys []string) (all []T, _ error) {
	for part := range slices.Chunk(keys, maxListed) {
		args := make([]any, len(part))
		for i, key := range part {
			args[i] = key
		}
		found, err := collect(ctx, tx, scan, fmt.Sprintf(query, placeholders(1, len(part))), args...)
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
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

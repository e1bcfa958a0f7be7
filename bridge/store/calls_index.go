package store

import (
	"context"
	"database/sql"

	"dragoman/bridge/history"
	"dragoman/bridge/usage"
)

// MaxIndexedCalls is the number of records that one call of IndexCalls indexes at most.
const MaxIndexedCalls = 50 * callExpiryBatch

// IndexCalls makes the newest records with an empty client column searchable by dialect and client, and returns their number.
func (db *DB) IndexCalls(ctx context.Context) (total int, err error) {
	for n := callExpiryBatch; n == callExpiryBatch && total < MaxIndexedCalls; total += n {
		var records []history.Record
		err := db.readTx(ctx, "call record", func(ctx context.Context, tx *sql.Tx) (err error) {
			records, err = collect(ctx, tx, scanCall, `SELECT body, '' FROM call_records WHERE client = '' ORDER BY joined DESC, id DESC LIMIT $1`, callExpiryBatch)
			return err
		})
		if n = len(records); err != nil || n == 0 {
			return total, err
		}
		if _, err := db.runSteps(ctx, noLock, planSteps(records, indexCall)); err != nil {
			return total, err
		}
	}
	return total, nil
}

func indexCall(ctx context.Context, tx *sql.Tx, r history.Record) (int64, error) {
	c := usage.Identify(r.Client)
	return 1, execQueued(ctx, tx, `UPDATE call_records SET dialect = $1, client = $2, version = $3 WHERE id = $4`, r.Dialect, c.Name, c.Version, idText(r.ID))
}

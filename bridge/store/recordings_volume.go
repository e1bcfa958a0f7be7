package store

import (
	"context"
	"database/sql"

	"dragoman/bridge/recording"
)

// ListVolume implements recording.Store.
func (s recordings) ListVolume(ctx context.Context, volume string) (page []recording.Recording, total int, err error) {
	const where = `WHERE volume = $1 AND phase NOT IN (` + runningPhases + `, 'deleted') AND (files > 0 OR phase <> 'done')`
	var found []recording.Entry
	err = s.readTx(ctx, "recording", func(ctx context.Context, tx *sql.Tx) (err error) {
		if total, err = count(ctx, tx, `SELECT COUNT(*) FROM recordings `+where, volume); err != nil {
			return err
		}
		found, err = s.find(ctx, tx, where+` ORDER BY created, id LIMIT $2`, volume, recording.MaxPage)
		return err
	})
	for _, e := range found {
		page = append(page, e.Recording)
	}
	return page, total, err
}

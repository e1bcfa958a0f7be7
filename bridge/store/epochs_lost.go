package store

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// This file stores bridge.RoomRecord.Lost.

// lockLostRoom returns the row for a lost definition, and locks the stored one. Like a change of a room, it precedes lockEpoch.
func (db *DB) lockLostRoom(ctx context.Context, tx *sql.Tx, lost *bridge.Spec) (*persist.StoredRoom, error) {
	if lost == nil {
		return nil, nil
	}
	r, err := db.lockRoom(ctx, tx, lost.ID)
	if errors.Is(err, sql.ErrNoRows) {
		r, err = persist.StoredRoom{}, nil
		if lost.Revision.Row != 0 {
			r.Created = time.Unix(0, int64(lost.Revision.Row))
		}
	}
	realm, owner := r.Spec.Realm, r.Spec.Owner // readDefinition has derived those of lost
	r.Spec = *lost
	r.Spec.Realm, r.Spec.Owner = realm, owner
	return &r, err
}

// writeLostRoom stores the result of lockLostRoom with the given epoch. The passwords keep the time of their change, so
// that they replace neither later ones in another copy of the room nor those of a moderator.
func (db *DB) writeLostRoom(ctx context.Context, tx *sql.Tx, r *persist.StoredRoom, epoch int64) error {
	if r == nil {
		return nil
	}
	rec, _, err := db.readEpoch(ctx, tx, r.Spec.ID, allClusters)
	if err != nil {
		return err
	}
	rec.Rekeyed = max(rec.Rekeyed, r.Spec.Revision.Secrets)
	if err := db.advanceEpoch(ctx, tx, r.Spec.ID, allClusters, rec, epoch); err != nil {
		return err
	}
	if fresh, err := db.insertRoom(ctx, tx, *r); fresh || err != nil || r.Updated.IsZero() { // zero: created since lockLostRoom
		return err
	}
	args, err := db.roomRow(*r)
	if err != nil {
		return err
	}
	return execQueued(ctx, tx, `UPDATE rooms SET updated = $2, spec = $3, secrets = $4 WHERE id = $1`, args...)
}

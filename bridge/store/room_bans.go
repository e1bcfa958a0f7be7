package store

import (
	"context"
	"database/sql"
	"errors"

	"dragoman/bridge"
)

// This file stores RoomRecord.Bans, the copy of the bans of a user's room that 0.5.0 neither reads nor deletes.

func (db *DB) bansHash(room bridge.RoomID) string {
	return "bans " + db.crypt.hash(bridge.Secret(room))
}

func (db *DB) loadBans(ctx context.Context, tx *sql.Tx, room bridge.RoomID) (*bridge.Checkpoint, error) {
	c, err := db.loadCheckpoint(ctx, tx, room, db.bansHash(room))
	if errors.Is(err, sql.ErrNoRows) {
		return nil, nil
	}
	return &c.Checkpoint, err
}

func (s checkpoints) updateBans(ctx context.Context, tx *sql.Tx, room bridge.RoomID, rec bridge.RoomRecord) error {
	if !rec.OfUser {
		return nil
	}
	if c := rec.Checkpoint.LastingBans(); c != nil {
		return s.put(ctx, tx, s.bansHash(room), *c, c.Saved.Add(bridge.KeptCheckpointLife))
	}
	return s.deleteBans(ctx, tx, room)
}

func (db *DB) deleteBans(ctx context.Context, tx *sql.Tx, room bridge.RoomID) error {
	_, err := tx.ExecContext(ctx, `DELETE FROM tickets WHERE hash = $1`, db.bansHash(room))
	return err
}

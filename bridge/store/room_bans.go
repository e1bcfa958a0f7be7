package store

import (
	"context"
	"database/sql"

	"dragoman/bridge"
)

// This file stores RoomRecord.Bans, the copy of the bans of a user's room that 0.5.0 neither reads nor deletes.

func (db *DB) bansHash(room bridge.RoomID) string {
	return "bans " + db.crypt.hash(bridge.Secret(room))
}

func (db *DB) decryptBans(from encryptedTickets, room bridge.RoomID) (*bridge.Checkpoint, error) {
	c, err := db.decryptCheckpoint(from, room, db.bansHash(room))
	if c == nil {
		return nil, err
	}
	return &c.Checkpoint, nil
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
	return deleteTicket(ctx, tx, db.bansHash(room))
}

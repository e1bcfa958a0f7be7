package store

import (
	"context"
	"database/sql"

	"dragoman/bridge"
)

// This file reads RoomRecord.Bans, the copy of the bans of a user's room that releases up to 0.11.0 write.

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

// updateBans deletes the copy when a room has merged it, because it would restore a ban that is lifted later.
// A room with Keep does not merge it, and a room that rewrites its record has already deleted it.
func (s checkpoints) updateBans(ctx context.Context, tx *sql.Tx, room bridge.RoomID, rec bridge.RoomRecord) error {
	if rec.Keep || rec.Rewrites {
		return nil
	}
	return s.deleteBans(ctx, tx, room)
}

func (db *DB) deleteBans(ctx context.Context, tx *sql.Tx, room bridge.RoomID) error {
	return deleteTicket(ctx, tx, db.bansHash(room))
}

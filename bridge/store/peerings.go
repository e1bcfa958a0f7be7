package store

import (
	"context"
	"database/sql"
	"errors"

	"dragoman/bridge"
)

// Agreed returns the stored peering state of a room that the configuration defines, or "" if there is none.
func (db *DB) Agreed(ctx context.Context, room bridge.RoomID) (agreed string, err error) {
	err = db.readOnce(ctx, "peering", func(ctx context.Context, tx *sql.Tx) error {
		err := tx.QueryRowContext(ctx, `SELECT agreed FROM peerings WHERE room = $1`, string(room)).Scan(&agreed)
		if errors.Is(err, sql.ErrNoRows) {
			return nil
		}
		return err
	})
	return agreed, err
}

// Agree stores a room's peering state; "" deletes it.
func (db *DB) Agree(ctx context.Context, room bridge.RoomID, agreed string) error {
	if err := checkText(string(room), agreed); err != nil {
		return err
	}
	return db.writeTx(ctx, "peering", func(ctx context.Context, tx *sql.Tx) error {
		if agreed == "" {
			_, err := tx.ExecContext(ctx, `DELETE FROM peerings WHERE room = $1`, string(room))
			return err
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO peerings (room, agreed) VALUES ($1, $2)
			ON CONFLICT (room) DO UPDATE SET agreed = excluded.agreed`, string(room), agreed)
		return err
	})
}

package store

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"dragoman/bridge"
)

// epochLife is how long a room's epoch outlasts its last write. A node that hangs for longer can miss a deletion.
const epochLife = 7 * 24 * time.Hour

// Read implements bridge.Checkpoints.
func (s checkpoints) Read(ctx context.Context, room bridge.RoomID) (rec bridge.RoomRecord, err error) {
	err = s.readTx(ctx, "checkpoint", func(ctx context.Context, tx *sql.Tx) error {
		err := tx.QueryRowContext(ctx, `SELECT epoch, closed FROM room_epochs WHERE room = $1`, string(room)).Scan(&rec.Epoch, &rec.Closed)
		if err != nil && !errors.Is(err, sql.ErrNoRows) {
			return err
		}
		c, err := s.loadCheckpoint(ctx, tx, room)
		if errors.Is(err, sql.ErrNoRows) {
			return nil
		}
		rec.Checkpoint = &c
		return err
	})
	return rec, err
}

// Replace implements bridge.Checkpoints.
func (s checkpoints) Replace(ctx context.Context, room bridge.RoomID, rec bridge.RoomRecord, expires time.Time) (epoch int64, err error) {
	var data []byte
	if rec.Checkpoint != nil {
		if data, err = encodeCheckpoint(*rec.Checkpoint); err != nil {
			return 0, s.wrapError("checkpoint", err)
		}
	}
	err = s.writeTx(ctx, "checkpoint", func(ctx context.Context, tx *sql.Tx) error {
		was, err := lockEpoch(ctx, tx, room)
		if err != nil {
			return err
		}
		if was.Epoch != rec.Epoch {
			return bridge.Errorf(bridge.Moved, "cannot store the checkpoint: another owner of the room has changed it")
		}
		if epoch, err = s.advanceEpoch(ctx, tx, room, was.Epoch, max(was.Closed, rec.Closed)); err != nil {
			return err
		}
		if data == nil {
			return s.deleteCheckpoint(ctx, tx, room)
		}
		return s.putTicket(ctx, tx, s.checkpointHash(room), data, expires)
	})
	return epoch, err
}

// lockEpoch returns a room's record without its checkpoint, and locks it until the transaction ends.
func lockEpoch(ctx context.Context, tx *sql.Tx, room bridge.RoomID) (rec bridge.RoomRecord, err error) {
	err = tx.QueryRowContext(ctx, `INSERT INTO room_epochs (room, epoch, closed) VALUES ($1, 0, 0)
		ON CONFLICT (room) DO UPDATE SET closed = room_epochs.closed RETURNING epoch, closed`, string(room)).Scan(&rec.Epoch, &rec.Closed)
	return rec, err
}

// advanceEpoch starts the next epoch of a locked record, and deletes the expired records.
func (db *DB) advanceEpoch(ctx context.Context, tx *sql.Tx, room bridge.RoomID, was int64, closed bridge.Stamp) (int64, error) {
	now, err := db.nowMicros(ctx, tx)
	if err != nil {
		return 0, err
	}
	epoch := max(was+1, now)
	if _, err := tx.ExecContext(ctx, `UPDATE room_epochs SET epoch = $2, closed = $3 WHERE room = $1`, string(room), epoch, int64(closed)); err != nil {
		return 0, err
	}
	_, err = tx.ExecContext(ctx, `DELETE FROM room_epochs WHERE epoch < $1`, now-epochLife.Microseconds())
	return epoch, err
}

// deleteAndCloseRoom is deleteRoom, and also ends the running copies of the room that the caller cannot reach.
func (db *DB) deleteAndCloseRoom(ctx context.Context, tx *sql.Tx, room bridge.RoomID) error {
	was, err := lockEpoch(ctx, tx, room)
	if err != nil {
		return err
	}
	if _, err := db.advanceEpoch(ctx, tx, room, was.Epoch, max(was.Closed+1, bridge.Stamp(time.Now().UnixNano()))); err != nil {
		return err
	}
	return db.deleteRoom(ctx, tx, room)
}

// Changes implements bridge.Checkpoints.
func (s checkpoints) Changes(ctx context.Context, cursor int64) (epochs map[bridge.RoomID]int64, next int64, err error) {
	epochs = map[bridge.RoomID]int64{}
	err = s.readTx(ctx, "checkpoint", func(ctx context.Context, tx *sql.Tx) (err error) {
		if next, err = s.nowMicros(ctx, tx); err != nil || cursor == 0 {
			return err
		}
		// A write becomes visible up to one timeout after the time in its epoch.
		_, err = collect(ctx, tx, func(r row) (room bridge.RoomID, err error) {
			var epoch int64
			err = r.Scan(&room, &epoch)
			epochs[room] = epoch
			return room, err
		}, `SELECT room, epoch FROM room_epochs WHERE epoch > $1`, cursor-timeout.Microseconds())
		return err
	})
	return epochs, next, err
}

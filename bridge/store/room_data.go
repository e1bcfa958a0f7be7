package store

import (
	"context"
	"database/sql"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// This file has the data of configured rooms, which outlasts their definitions.

// keptHash is the key of RoomRecord.Kept.
func (db *DB) keptHash(room bridge.RoomID) string {
	return "kept " + db.crypt.hash(bridge.Secret(room))
}

// loadKept returns the last checkpoint of a name's room with Spec.Keep, or nil. current is false if another room of the
// name has replaced or deleted that checkpoint, so that only the copy is left.
func (db *DB) loadKept(ctx context.Context, tx *sql.Tx, room bridge.RoomID) (_ *bridge.Checkpoint, current bool, _ error) {
	found, err := db.findTickets(ctx, tx, db.checkpointHash(room), db.keptHash(room))
	if err != nil {
		return nil, false, err
	}
	return db.decryptKept(found, room)
}

// decryptKept is loadKept for tickets that have been read.
func (db *DB) decryptKept(from encryptedTickets, room bridge.RoomID) (_ *bridge.Checkpoint, current bool, _ error) {
	for i, hash := range []string{db.checkpointHash(room), db.keptHash(room)} {
		c, err := db.decryptCheckpoint(from, room, hash)
		if err != nil {
			return nil, false, err
		}
		if c != nil && c.Spec.Keep {
			return &c.Checkpoint, i == 0, nil
		}
	}
	return nil, false, nil
}

// updateKept updates RoomRecord.Kept before rec is written.
func (s checkpoints) updateKept(ctx context.Context, tx *sql.Tx, room bridge.RoomID, rec bridge.RoomRecord) error {
	if rec.Keep {
		return s.putKept(ctx, tx, room, rec.Checkpoint)
	}
	if rec.Rewrites {
		return nil
	}
	c, current, err := s.loadKept(ctx, tx, room)
	if !current {
		return err
	}
	return s.putKept(ctx, tx, room, c) // the checkpoint may be stored without a copy
}

// putKept copies the bans and the lock of c, which may be nil. A stored room needs no copy, because its name is never free.
func (s checkpoints) putKept(ctx context.Context, tx *sql.Tx, room bridge.RoomID, c *bridge.Checkpoint) error {
	err := deleteTicket(ctx, tx, s.keptHash(room))
	restricts := c != nil && (len(c.Banned) != 0 || c.Locked)
	if err != nil || !restricts {
		return err
	}
	if stored, err := count(ctx, tx, `SELECT COUNT(*) FROM rooms WHERE id = $1`, string(room)); stored > 0 || err != nil {
		return err
	}
	return s.put(ctx, tx, s.keptHash(room), c.Lasting(), c.Saved.Add(bridge.KeptCheckpointLife))
}

// ListConfiguredNames returns the sorted names that are or were in a configuration, except those of stored rooms. A room
// without a recorded definition is found by its data.
func (db *DB) ListConfiguredNames(ctx context.Context) (names []bridge.RoomID, err error) {
	err = db.readTx(ctx, "room", func(ctx context.Context, tx *sql.Tx) (err error) {
		names, err = collect(ctx, tx, func(r row) (id bridge.RoomID, err error) { return id, r.Scan(&id) },
			// Most chats belong to stored rooms. EXCEPT merges the two indexes, instead of searching one for each chat.
			`SELECT room FROM chats WHERE room NOT LIKE $1 EXCEPT SELECT id FROM rooms
			UNION SELECT room FROM (SELECT room FROM room_definitions UNION SELECT room FROM peerings) AS used
			WHERE NOT EXISTS (SELECT 1 FROM rooms WHERE id = used.room) ORDER BY 1`, bridge.MeetingChat+"%")
		return err
	})
	return names, err
}

// CountRoomData returns what the operator's room of a name has stored.
func (db *DB) CountRoomData(ctx context.Context, room bridge.RoomID) (d persist.RoomData, err error) {
	d.Room = room
	err = db.readTx(ctx, "room", func(ctx context.Context, tx *sql.Tx) error {
		c, _, err := db.loadKept(ctx, tx, room)
		if err != nil {
			return err
		}
		if c != nil {
			d.Bans, d.Locked = len(c.Banned), c.Lasting().Locked
		}
		return tx.QueryRowContext(ctx, `SELECT (SELECT COUNT(*) FROM messages WHERE room = $1),
			EXISTS (SELECT 1 FROM peerings WHERE room = $1)`, string(room)).Scan(&d.Messages, &d.Federated)
	})
	return d, err
}

// DeleteRoomData deletes what CountRoomData counts. The checkpoint of another party's room of that name stays.
func (db *DB) DeleteRoomData(ctx context.Context, room bridge.RoomID) error {
	return db.writeTx(ctx, "room", func(ctx context.Context, tx *sql.Tx) error { return db.deleteRoomData(ctx, tx, room) })
}

func (db *DB) deleteRoomData(ctx context.Context, tx *sql.Tx, room bridge.RoomID) error {
	_, current, err := db.loadKept(ctx, tx, room)
	if current {
		err = db.deleteCheckpoint(ctx, tx, room)
	}
	if err != nil {
		return err
	}
	for _, table := range []string{"chats", "peerings"} {
		if _, err := tx.ExecContext(ctx, `DELETE FROM `+table+` WHERE room = $1`, string(room)); err != nil {
			return err
		}
	}
	return checkpoints{DB: db}.putKept(ctx, tx, room, nil)
}

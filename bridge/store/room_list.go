package store

import (
	"cmp"
	"context"
	"database/sql"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// This file reads many rooms with few queries, for the operator's room list.

// ListOperatorRooms returns the names of the stored rooms that no user has created.
func (db *DB) ListOperatorRooms(ctx context.Context) (ids []bridge.RoomID, err error) {
	err = db.readOnce(ctx, "room", func(ctx context.Context, tx *sql.Tx) (err error) {
		ids, err = collect(ctx, tx, func(r row) (id bridge.RoomID, err error) {
			err = r.Scan(&id)
			return id, err
		}, `SELECT id FROM rooms WHERE creator = ''`)
		return err
	})
	return ids, err
}

// ListRoomEpochs returns the epochs of the rooms whose definition or checkpoint was written or deleted within a period
// before now. It also returns some earlier ones, because a write becomes visible after the time in its epoch.
func (db *DB) ListRoomEpochs(ctx context.Context, period time.Duration) (map[bridge.RoomID]int64, error) {
	epochs := map[bridge.RoomID]int64{}
	return epochs, db.readOnce(ctx, "room", func(ctx context.Context, tx *sql.Tx) error {
		_, err := collect(ctx, tx, func(r row) (id bridge.RoomID, err error) {
			var epoch int64
			err = r.Scan(&id, &epoch)
			epochs[id] = max(epochs[id], epoch)
			return id, err
		}, `SELECT room, epoch FROM room_epochs WHERE epoch > `+db.nowSQL()+` - $1`, (period + timeout).Microseconds())
		return err
	})
}

// FindKeptRooms returns those of the named rooms that the operator has stored with Spec.Keep.
func (db *DB) FindKeptRooms(ctx context.Context, ids []bridge.RoomID) (found []persist.StoredRoom, err error) {
	err = db.readTx(ctx, "room", func(ctx context.Context, tx *sql.Tx) (err error) {
		found, err = collectIn(ctx, tx, db.scanRoom, `SELECT `+roomColumns+` FROM rooms WHERE id IN (%s)`, roomKeys(ids))
		return err
	})
	return slices.DeleteFunc(found, func(r persist.StoredRoom) bool { return !r.Creator.IsZero() || !r.Spec.Keep }), err
}

// FindRoomOwners returns the owners of those of the named rooms that a user has stored.
func (db *DB) FindRoomOwners(ctx context.Context, ids []bridge.RoomID) (map[bridge.RoomID]persist.RoomOwner, error) {
	owners := map[bridge.RoomID]persist.RoomOwner{}
	scan := func(r row) (id bridge.RoomID, _ error) {
		var o persist.RoomOwner
		var p profile
		var meeting struct {
			Title     string  `json:"title"`
			Organizer contact `json:"organizer"`
		}
		if err := r.Scan(&id, &o.User, &o.Name, jsonScanner{&p}, jsonScanner{&meeting}); err != nil {
			return id, err
		}
		o.Title, o.Name, o.Mail = meeting.Title, cmp.Or(o.Name, meeting.Organizer.Name), cmp.Or(p.Mail, meeting.Organizer.Mail)
		owners[id] = o
		return id, nil
	}
	return owners, db.readTx(ctx, "room", func(ctx context.Context, tx *sql.Tx) error {
		_, err := collectIn(ctx, tx, scan, `SELECT rooms.id, COALESCE(accounts.subject, ''), COALESCE(accounts.name, ''), COALESCE(accounts.profile, '{}'),
			COALESCE((SELECT body FROM meetings WHERE meetings.room = rooms.id AND series IS NULL ORDER BY meetings.created, meetings.id LIMIT 1), '{}')
			FROM rooms LEFT JOIN accounts ON accounts.id = rooms.creator WHERE rooms.id IN (%s)`, roomKeys(ids))
		return err
	})
}

// roomKeys omits the names that a database would refuse, and that therefore are not stored.
func roomKeys(ids []bridge.RoomID) (keys []string) {
	for _, id := range ids {
		if checkText(string(id)) == nil {
			keys = append(keys, string(id))
		}
	}
	return keys
}

package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// rooms implements persist.Rooms.
type rooms struct{ *DB }

// encryptSecrets returns the stored form of a room's passwords.
func (s encrypter) encryptSecrets(room bridge.RoomID, secrets map[bridge.Role]bridge.Secret) (string, error) {
	if len(secrets) == 0 {
		return "", nil
	}
	open := make(map[bridge.Role]string, len(secrets)) // a bridge.Secret would encode as "redacted"
	for role, secret := range secrets {
		open[role] = string(secret)
	}
	data, err := json.Marshal(open)
	return s.encrypt("room "+string(room), data), err
}

func (s encrypter) decryptSecrets(room bridge.RoomID, sealed string) (map[bridge.Role]bridge.Secret, error) {
	if sealed == "" {
		return nil, nil
	}
	data, err := s.decrypt("room "+string(room), sealed)
	if err != nil {
		return nil, err
	}
	var secrets map[bridge.Role]bridge.Secret
	return secrets, json.Unmarshal(data, &secrets)
}

const roomColumns = `rooms.id, rooms.creator, rooms.created, rooms.updated, rooms.spec, rooms.secrets`

// roomScan scans the columns of a room, alone or after other columns.
type roomScan struct {
	persist.StoredRoom
	sealed string
}

func (r *roomScan) columns() []any {
	return []any{&r.Spec.ID, idScanner{&r.Creator}, timeScanner{&r.Created}, timeScanner{&r.Updated}, jsonScanner{&r.Spec}, &r.sealed}
}

func (r *roomScan) room(s encrypter) (_ persist.StoredRoom, err error) {
	upgradeRoom(&r.StoredRoom)
	r.Spec.Secrets, err = s.decryptSecrets(r.Spec.ID, r.sealed)
	return r.StoredRoom, err
}

func (db *DB) scanRoom(r row) (persist.StoredRoom, error) {
	var scan roomScan
	if err := r.Scan(scan.columns()...); err != nil {
		return scan.StoredRoom, err
	}
	return scan.room(db.crypt)
}

// roomRow returns the column values of a room's id and mutable fields.
func (db *DB) roomRow(r persist.StoredRoom) (args []any, err error) {
	if id, err := bridge.Normalize(string(r.Spec.ID)); err != nil || id != r.Spec.ID {
		return nil, bridge.Errorf(bridge.BadRequest, "the room name is invalid")
	}
	if err := checkText(r.Spec.Title, r.Spec.About, r.Spec.Home); err != nil {
		return nil, err
	}
	if err := checkAttrs(r.Spec.Attrs); err != nil {
		return nil, err
	}
	body, err := encode(r.Spec)
	if err != nil {
		return nil, err
	}
	secrets, err := db.crypt.encryptSecrets(r.Spec.ID, r.Spec.Secrets)
	return []any{string(r.Spec.ID), toMicros(r.Updated), body, secrets}, err
}

// insertRoom stores a room unless it exists, and reports whether it was inserted.
func (db *DB) insertRoom(ctx context.Context, tx *sql.Tx, r persist.StoredRoom) (bool, error) {
	r.Created, r.Updated = defaultDates(r.Created, r.Updated)
	args, err := db.roomRow(r)
	if err != nil {
		return false, err
	}
	n, err := execCount(ctx, tx, `INSERT INTO rooms (id, updated, spec, secrets, creator, created)
		VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (id) DO NOTHING`, append(args, idText(r.Creator), toMicros(r.Created))...)
	return n == 1, err
}

func (db *DB) updateRoom(ctx context.Context, tx *sql.Tx, r persist.StoredRoom) error {
	args, err := db.roomRow(r)
	if err != nil {
		return err
	}
	if err := db.stampSecrets(ctx, tx, r.Spec); err != nil {
		return err
	}
	_, err = tx.ExecContext(ctx, `UPDATE rooms SET updated = $2, spec = $3, secrets = $4 WHERE id = $1`, args...)
	return err
}

// lockRoom returns a room and locks it until the transaction ends.
func (db *DB) lockRoom(ctx context.Context, tx *sql.Tx, id bridge.RoomID) (persist.StoredRoom, error) {
	return db.scanRoom(tx.QueryRowContext(ctx, `SELECT `+roomColumns+` FROM rooms WHERE id = $1`+db.forUpdate, string(id)))
}

// defaultDates fills zero creation and update times.
func defaultDates(created, updated time.Time) (time.Time, time.Time) {
	if created.IsZero() {
		created = time.Now()
	}
	if updated.IsZero() {
		updated = created
	}
	return created, updated
}

// Create implements persist.Rooms.
func (s rooms) Create(ctx context.Context, r persist.StoredRoom) error {
	return s.writeTx(ctx, "room", func(ctx context.Context, tx *sql.Tx) error {
		if fresh, err := s.insertRoom(ctx, tx, r); fresh || err != nil {
			return err
		}
		return bridge.Errorf(bridge.Exists, "the room already exists")
	})
}

// Get implements persist.Rooms.
func (s rooms) Get(ctx context.Context, id bridge.RoomID) (r persist.StoredRoom, err error) {
	if checkText(string(id)) != nil {
		return r, bridge.Errorf(bridge.NotFound, "there is no such room")
	}
	err = s.readOnce(ctx, "room", func(ctx context.Context, tx *sql.Tx) (err error) {
		r, err = s.scanRoom(tx.QueryRowContext(ctx, `SELECT `+roomColumns+` FROM rooms WHERE id = $1`, string(id)))
		return err
	})
	return r, err
}

// notCancelled selects the rooms without a cancelled meeting. Any other meeting is in its creator's calendar.
const notCancelled = `NOT EXISTS (SELECT 1 FROM meetings WHERE meetings.room = rooms.id AND series IS NULL AND meetings.creator <> ''
	AND NOT EXISTS (SELECT 1 FROM calendar WHERE calendar.meeting = meetings.id))`

// List implements persist.Rooms.
func (s rooms) List(ctx context.Context, creator persist.AccountID, offset, limit int) (found []persist.StoredRoom, all int, err error) {
	offset, limit = max(0, offset), clampLimit(limit, maxPage, maxPage)
	err = s.readTx(ctx, "room", func(ctx context.Context, tx *sql.Tx) (err error) {
		found, err = collect(ctx, tx, s.scanRoom, `SELECT `+roomColumns+` FROM rooms WHERE creator = $1 AND `+notCancelled+`
			ORDER BY created, id`+limitTo(`$2`)+` OFFSET $3`, idText(creator), limit, offset)
		all = offset + len(found)
		if isLastPage := len(found) < limit && (len(found) > 0 || offset == 0); err != nil || isLastPage {
			return err
		}
		all, err = count(asLastQuery(ctx), tx, `SELECT COUNT(*) FROM rooms WHERE creator = $1 AND `+notCancelled, idText(creator))
		return err
	})
	return found, all, err
}

// isStandingRoom is persist.Meeting.IsStandingRoom in SQL. No text can imitate it, because JSON escapes quotes.
const isStandingRoom = `(body LIKE '%"timeless":true%' AND body LIKE '%"` + persist.AttrStandingRoom + `":"true"%')`

// ListUnscheduledRooms returns a page of an account's rooms that have no scheduled meeting, newest first.
func (db *DB) ListUnscheduledRooms(ctx context.Context, creator persist.AccountID, offset, limit int) (found []persist.StoredRoom, err error) {
	err = db.readOnce(ctx, "room", func(ctx context.Context, tx *sql.Tx) (err error) {
		found, err = collect(ctx, tx, db.scanRoom, `SELECT `+roomColumns+` FROM rooms
			WHERE creator = $1 AND NOT EXISTS (SELECT 1 FROM meetings WHERE meetings.room = rooms.id AND NOT `+isStandingRoom+`)
			ORDER BY created DESC, id DESC LIMIT $2 OFFSET $3`, idText(creator), clampLimit(limit, maxPage, maxPage), max(0, offset))
		return err
	})
	return found, err
}

// Change implements persist.Rooms.
func (s rooms) Change(ctx context.Context, id bridge.RoomID, change func(*persist.StoredRoom) error) (r persist.StoredRoom, err error) {
	if checkText(string(id)) != nil {
		return r, bridge.Errorf(bridge.NotFound, "there is no such room")
	}
	err = s.writeTx(ctx, "room", func(ctx context.Context, tx *sql.Tx) (err error) {
		if r, err = s.lockRoom(ctx, tx, id); err != nil {
			return err
		}
		was := r
		if err := change(&r); err != nil {
			return callerError{err}
		}
		r.Spec.ID, r.Creator, r.Created = was.Spec.ID, was.Creator, was.Created
		return s.updateRoom(ctx, tx, r)
	})
	return r, err
}

// Delete implements persist.Rooms.
func (s rooms) Delete(ctx context.Context, id bridge.RoomID) error {
	if checkText(string(id)) != nil {
		return bridge.Errorf(bridge.NotFound, "there is no such room")
	}
	return s.writeTx(ctx, "room", func(ctx context.Context, tx *sql.Tx) error { return s.deleteAndCloseRoom(ctx, tx, id) })
}

// UndoCreate implements persist.Rooms.
func (s rooms) UndoCreate(ctx context.Context, id bridge.RoomID) error {
	return s.writeTx(ctx, "room", func(ctx context.Context, tx *sql.Tx) error {
		_, err := tx.ExecContext(ctx, `DELETE FROM rooms WHERE id = $1`, string(id))
		return err
	})
}

// deleteRoom deletes a room and all rows that refer to it.
func (db *DB) deleteRoom(ctx context.Context, tx *sql.Tx, id bridge.RoomID) error {
	if err := db.deleteRoomReferences(ctx, tx, id); err != nil {
		return err
	}
	n, err := execCount(ctx, tx, `DELETE FROM rooms WHERE id = $1`, string(id))
	if err == nil && n == 0 {
		return sql.ErrNoRows
	}
	return err
}

// deleteRoomReferences deletes the rows that refer to a room without a foreign key. It needs no round trip.
func (db *DB) deleteRoomReferences(ctx context.Context, tx *sql.Tx, id bridge.RoomID) error {
	if err := db.deleteCheckpoint(ctx, tx, id); err != nil {
		return err
	}
	if err := db.deleteBans(ctx, tx, id); err != nil {
		return err
	}
	if err := deleteTicket(ctx, tx, db.keptHash(id)); err != nil {
		return err
	}
	// The operator's credentials must not admit to a later room of the same name. An application deletes its own.
	for _, rows := range []string{
		`tickets WHERE hash IN (SELECT ticket FROM grants WHERE room = $1)`, `grants WHERE room = $1`,
		`dial_ins WHERE room = $1`, `stream_keys WHERE room = $1 AND dialect = ''`, `chats WHERE room = $1`, `peerings WHERE room = $1`,
	} {
		if err := execQueued(ctx, tx, `DELETE FROM `+rows, string(id)); err != nil {
			return err
		}
	}
	return nil
}

package store

import (
	"context"
	"database/sql"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// StreamKeys returns the stream keys.
func (db *DB) StreamKeys() persist.StreamKeys { return streamKeys{db} }

// streamKeys implements persist.StreamKeys.
type streamKeys struct{ *DB }

const (
	streamKeyColumns = `id, hash, room, dialect, created, expires, body`
	validStreamKeys  = ` FROM stream_keys WHERE (expires < 0 OR expires > $1)` // $1 is the current time
)

func scanStreamKey(r row) (k persist.StreamKey, err error) {
	err = r.Scan(idScanner{&k.ID}, &k.Hash, &k.Room, &k.Dialect, timeScanner{&k.Created}, timeScanner{&k.Expires}, jsonScanner{&k})
	return k, err
}

// selectStreamKey returns the unexpired key that matches a condition with the parameter $2.
func selectStreamKey(ctx context.Context, tx *sql.Tx, condition, value string) (persist.StreamKey, error) {
	return scanStreamKey(tx.QueryRowContext(ctx, `SELECT `+streamKeyColumns+validStreamKeys+` AND `+condition, toMicros(time.Now()), value))
}

// encodeStreamKey validates a key and returns its body.
func encodeStreamKey(k persist.StreamKey) (string, error) {
	if k.ID.IsZero() || k.Hash == "" || k.Room == "" {
		return "", bridge.Errorf(bridge.BadRequest, "a stream key requires an ID, a hash and a room")
	}
	body, err := encode(k)
	if err != nil {
		return "", err
	}
	return body, checkText(k.Hash, string(k.Room), k.Dialect, k.Name, body)
}

// Create implements persist.StreamKeys. It also deletes the expired keys.
func (s streamKeys) Create(ctx context.Context, k persist.StreamKey) error {
	body, err := encodeStreamKey(k)
	if err != nil {
		return err
	}
	k.Created, _ = defaultDates(k.Created, k.Created)
	return s.writeTx(ctx, "stream key", func(ctx context.Context, tx *sql.Tx) error {
		if _, err := tx.ExecContext(ctx, `DELETE FROM stream_keys WHERE expires >= 0 AND expires <= $1`, toMicros(time.Now())); err != nil {
			return err
		}
		_, err := tx.ExecContext(ctx, `INSERT INTO stream_keys (`+streamKeyColumns+`) VALUES ($1, $2, $3, $4, $5, $6, $7)`,
			idText(k.ID), k.Hash, string(k.Room), k.Dialect, toMicros(k.Created), toMicros(k.Expires), body)
		return err
	})
}

// Get implements persist.StreamKeys.
func (s streamKeys) Get(ctx context.Context, id bridge.UUID) (persist.StreamKey, error) {
	return s.read(ctx, `id = $2`, idText(id))
}

// Find implements persist.StreamKeys.
func (s streamKeys) Find(ctx context.Context, secret bridge.Secret) (persist.StreamKey, error) {
	return s.read(ctx, `hash = $2`, persist.HashStreamKey(secret))
}

func (s streamKeys) read(ctx context.Context, condition, value string) (k persist.StreamKey, err error) {
	err = s.readOnce(ctx, "stream key", func(ctx context.Context, tx *sql.Tx) (err error) {
		k, err = selectStreamKey(ctx, tx, condition, value)
		return err
	})
	return k, err
}

// List implements persist.StreamKeys.
func (s streamKeys) List(ctx context.Context, dialect string, room bridge.RoomID, offset int) (found []persist.StreamKey, all int, err error) {
	if checkText(string(room)) != nil {
		return nil, 0, nil
	}
	const from = validStreamKeys + ` AND dialect = $2 AND ($3 = '' OR room = $3)`
	now := toMicros(time.Now())
	err = s.readTx(ctx, "stream key", func(ctx context.Context, tx *sql.Tx) (err error) {
		if all, err = count(ctx, tx, `SELECT COUNT(*)`+from, now, dialect, string(room)); err != nil {
			return err
		}
		found, err = collect(ctx, tx, scanStreamKey, `SELECT `+streamKeyColumns+from+` ORDER BY created, id LIMIT $4 OFFSET $5`,
			now, dialect, string(room), maxPage, max(0, offset))
		return err
	})
	return found, all, err
}

// Change implements persist.StreamKeys.
func (s streamKeys) Change(ctx context.Context, id bridge.UUID, change func(*persist.StreamKey) error) (k persist.StreamKey, err error) {
	err = s.writeTx(ctx, "stream key", func(ctx context.Context, tx *sql.Tx) (err error) {
		if k, err = selectStreamKey(ctx, tx, `id = $2`+s.forUpdate, idText(id)); err != nil {
			return err
		}
		was := k
		if err := change(&k); err != nil {
			return callerError{err}
		}
		k.ID, k.Hash, k.Dialect, k.Created, k.Expires = was.ID, was.Hash, was.Dialect, was.Created, was.Expires
		body, err := encodeStreamKey(k)
		if err != nil {
			return callerError{err}
		}
		_, err = tx.ExecContext(ctx, `UPDATE stream_keys SET room = $1, body = $2 WHERE id = $3`, string(k.Room), body, idText(id))
		return err
	})
	return k, err
}

// Delete implements persist.StreamKeys.
func (s streamKeys) Delete(ctx context.Context, id bridge.UUID) error {
	return s.writeTx(ctx, "stream key", func(ctx context.Context, tx *sql.Tx) error {
		n, err := execCount(ctx, tx, `DELETE`+validStreamKeys+` AND id = $2`, toMicros(time.Now()), idText(id))
		if err == nil && n == 0 {
			return sql.ErrNoRows
		}
		return err
	})
}

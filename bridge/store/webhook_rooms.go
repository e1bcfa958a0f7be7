package store

import (
	"context"
	"database/sql"
	"errors"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// webhooks implements persist.Webhooks.
type webhooks struct{ *DB }

// Webhooks returns the reported rooms and the webhook queues.
func (db *DB) Webhooks() persist.Webhooks { return webhooks{db} }

// Update implements persist.Webhooks.
func (s webhooks) Update(ctx context.Context, room bridge.RoomID, own string, change func(*persist.ReportedRoom) error) (lost int, err error) {
	err = s.writeTxAfter(ctx, s.queues.webhookEvents, "webhook", func(ctx context.Context, tx *sql.Tx) error {
		r, err := s.lockReportedRoom(ctx, tx, room, own)
		if err != nil {
			return err
		}
		before := slices.Clone(r.Instances)
		if err := change(r); err != nil {
			return callerError{err}
		}
		if err := execQueued(ctx, tx, `UPDATE webhook_rooms SET number = $1, updated = $2 WHERE room = $3`,
			int64(r.Number), toMicros(r.NextUpdated), string(room)); err != nil {
			return err
		}
		if err := writeInstances(ctx, tx, room, before, r.Instances); err != nil {
			return err
		}
		lost = 0
		for _, q := range r.Enqueue {
			n, err := s.enqueueWebhooks(ctx, tx, room, q, toMicros(r.Now))
			if err != nil {
				return err
			}
			lost += n
		}
		return nil
	})
	return lost, err
}

func (s webhooks) lockReportedRoom(ctx context.Context, tx *sql.Tx, room bridge.RoomID, own string) (*persist.ReportedRoom, error) {
	var number, updated int64
	err := tx.QueryRowContext(ctx, `INSERT INTO webhook_rooms (room, number, updated) VALUES ($1, 0, 0)
		ON CONFLICT (room) DO UPDATE SET number = webhook_rooms.number RETURNING number, updated`, string(room)).Scan(&number, &updated)
	if err != nil {
		return nil, err
	}
	now, err := s.nowMicros(ctx, tx)
	if err != nil {
		return nil, err
	}
	r := &persist.ReportedRoom{Now: time.UnixMicro(now), Known: updated != 0, Number: uint64(number)}
	r.Updated, r.NextUpdated = time.UnixMicro(updated), time.UnixMicro(max(now, updated+1))
	if r.Erased, err = readErasures(ctx, tx); err != nil {
		return nil, err
	}
	r.Instances, err = collect(ctx, tx, func(r row) (*persist.RoomInstance, error) {
		in := &persist.RoomInstance{}
		return in, r.Scan(&in.ID, timeScanner{&in.Started}, timeScanner{&in.Expires}, &in.Version, &in.Retired)
	}, `SELECT id, started, expires, version, retired FROM webhook_instances WHERE room = $1 ORDER BY started, id`+s.forUpdate, string(room))
	for _, in := range r.Instances {
		if in.ID != own {
			err = errors.Join(err, readEntries(ctx, tx, in))
		}
	}
	return r, err
}

func readEntries(ctx context.Context, tx *sql.Tx, in *persist.RoomInstance) error {
	in.Entries = map[string][]byte{}
	_, err := collect(ctx, tx, func(r row) (name string, err error) {
		var body []byte
		err = r.Scan(&name, &body)
		in.Entries[name] = body
		return name, err
	}, `SELECT name, body FROM webhook_entries WHERE instance = $1`, in.ID)
	return err
}

func writeInstances(ctx context.Context, tx *sql.Tx, room bridge.RoomID, before, after []*persist.RoomInstance) error {
	for _, in := range before {
		if slices.Contains(after, in) {
			continue
		}
		if err := execQueued(ctx, tx, `DELETE FROM webhook_instances WHERE id = $1`, in.ID); err != nil {
			return err
		}
	}
	for _, in := range after {
		retired := 0
		if in.Retired {
			retired = 1
		}
		if err := execQueued(ctx, tx, `INSERT INTO webhook_instances (id, room, started, expires, version, retired) VALUES ($1, $2, $3, $4, $5, $6)
			ON CONFLICT (id) DO UPDATE SET expires = excluded.expires, version = excluded.version, retired = excluded.retired`,
			in.ID, string(room), toMicros(in.Started), toMicros(in.Expires), in.Version, retired); err != nil {
			return err
		}
		if err := writeEntries(ctx, tx, in); err != nil {
			return err
		}
	}
	return nil
}

func writeEntries(ctx context.Context, tx *sql.Tx, in *persist.RoomInstance) error {
	for names := range slices.Chunk(slices.Collect(maps.Keys(in.Changed)), maxPage) {
		args := []any{in.ID}
		var rows [][]any
		for _, name := range names {
			if args = append(args, name); in.Changed[name] != nil {
				rows = append(rows, []any{in.ID, name, string(in.Changed[name])})
			}
		}
		if err := execQueued(ctx, tx, `DELETE FROM webhook_entries WHERE instance = $1 AND name IN (`+placeholders(2, len(names))+`)`, args...); err != nil {
			return err
		}
		if err := insert(ctx, tx, `INSERT INTO webhook_entries (instance, name, body) VALUES `, rows); err != nil {
			return err
		}
	}
	return nil
}

// Renew implements persist.Webhooks.
func (s webhooks) Renew(ctx context.Context, instances []string, hold time.Duration) (held []string, err error) {
	err = s.writeTx(ctx, "webhook", func(ctx context.Context, tx *sql.Tx) error {
		now, err := s.nowMicros(ctx, tx)
		if err != nil {
			return err
		}
		held = nil
		for ids := range slices.Chunk(instances, maxPage) {
			args := []any{now + hold.Microseconds()}
			for _, id := range ids {
				args = append(args, id)
			}
			found, err := collect(ctx, tx, scanText, `UPDATE webhook_instances SET expires = $1
				WHERE retired = 0 AND id IN (`+placeholders(2, len(ids))+`) RETURNING id`, args...)
			if err != nil {
				return err
			}
			held = append(held, found...)
		}
		return nil
	})
	return held, err
}

// Expired implements persist.Webhooks.
func (s webhooks) Expired(ctx context.Context) (rooms []bridge.RoomID, err error) {
	err = s.readTx(ctx, "webhook", func(ctx context.Context, tx *sql.Tx) error {
		now, err := s.nowMicros(ctx, tx)
		if err != nil {
			return err
		}
		rooms, err = collect(ctx, tx, func(r row) (id bridge.RoomID, err error) { return id, r.Scan(&id) },
			`SELECT DISTINCT room FROM webhook_instances WHERE expires <= $1`, now)
		return err
	})
	return rooms, err
}

// Prune implements persist.Webhooks.
func (s webhooks) Prune(ctx context.Context, age time.Duration) error {
	return s.writeTx(ctx, "webhook", func(ctx context.Context, tx *sql.Tx) error {
		now, err := s.nowMicros(ctx, tx)
		if err != nil {
			return err
		}
		if _, err := tx.ExecContext(ctx, `DELETE FROM webhook_queues WHERE due < $1`, now-age.Microseconds()); err != nil {
			return err
		}
		if _, err := tx.ExecContext(ctx, `DELETE FROM webhook_instances WHERE expires < $1`, now-age.Microseconds()); err != nil {
			return err
		}
		_, err = tx.ExecContext(ctx, `DELETE FROM webhook_rooms WHERE updated < $1 AND room NOT IN (SELECT room FROM webhook_instances)`,
			now-persist.EndedRoomLife.Microseconds())
		return err
	})
}

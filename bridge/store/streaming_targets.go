package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// streamingTargets implements persist.StreamingTargets.
type streamingTargets struct{ *DB }

// StreamingTargets implements persist.Store.
func (db *DB) StreamingTargets() persist.StreamingTargets { return streamingTargets{db} }

// storedDestination is the encrypted part of a target. A bridge.Secret would encode as "redacted".
type storedDestination struct {
	Endpoint string `json:"endpoint"`
	Key      string `json:"key"`
}

func (s streamingTargets) selectOfRoom(ctx context.Context, tx *sql.Tx, room bridge.RoomID) ([]persist.StreamingTarget, error) {
	return collect(ctx, tx, func(r row) (t persist.StreamingTarget, _ error) {
		var encrypted string
		if err := r.Scan(idScanner{&t.ID}, &t.Name, &t.PublicURL, &encrypted); err != nil {
			return t, err
		}
		var d storedDestination
		data, err := s.crypt.decrypt("streaming target "+idText(t.ID), encrypted)
		if err == nil {
			err = json.Unmarshal(data, &d)
		}
		t.Endpoint, t.Key = bridge.Secret(d.Endpoint), bridge.Secret(d.Key)
		return t, err
	}, `SELECT id, name, public_url, destination FROM streaming_targets WHERE room = $1 ORDER BY ordinal`, string(room))
}

// OfRoom implements persist.StreamingTargets.
func (s streamingTargets) OfRoom(ctx context.Context, room bridge.RoomID) (all []persist.StreamingTarget, err error) {
	if checkText(string(room)) != nil {
		return nil, nil
	}
	err = s.readOnce(ctx, "streaming target", func(ctx context.Context, tx *sql.Tx) (err error) {
		all, err = s.selectOfRoom(ctx, tx, room)
		return err
	})
	return all, err
}

// Change implements persist.StreamingTargets.
func (s streamingTargets) Change(
	ctx context.Context, room bridge.RoomID, change func([]persist.StreamingTarget) ([]persist.StreamingTarget, error),
) (all []persist.StreamingTarget, err error) {
	if checkText(string(room)) != nil {
		return nil, bridge.Errorf(bridge.NotFound, "there is no such room")
	}
	err = s.writeTx(ctx, "room", func(ctx context.Context, tx *sql.Tx) error {
		if _, err := s.lockRoom(ctx, tx, room); err != nil {
			return err
		}
		stored, err := s.selectOfRoom(ctx, tx, room)
		if err != nil {
			return err
		}
		if all, err = change(slices.Clone(stored)); err != nil {
			return callerError{err}
		}
		if slices.Equal(all, stored) {
			return nil
		}
		return s.replace(ctx, tx, room, all)
	})
	return all, err
}

func (s streamingTargets) replace(ctx context.Context, tx *sql.Tx, room bridge.RoomID, all []persist.StreamingTarget) error {
	if len(all) > persist.MaxStreamingTargets {
		return bridge.Errorf(bridge.BadRequest, "a room can have at most %d streaming targets", persist.MaxStreamingTargets)
	}
	if _, err := tx.ExecContext(ctx, `DELETE FROM streaming_targets WHERE room = $1`, string(room)); err != nil {
		return err
	}
	for i, t := range all {
		if t.ID.IsZero() || checkText(t.Name, t.PublicURL) != nil {
			return bridge.Errorf(bridge.BadRequest, "a streaming target requires an ID, and valid text as its name and URL")
		}
		data, err := json.Marshal(storedDestination{string(t.Endpoint), string(t.Key)})
		if err != nil {
			return err
		}
		n, err := execCount(ctx, tx, `INSERT INTO streaming_targets (id, room, ordinal, name, public_url, destination)
			VALUES ($1, $2, $3, $4, $5, $6) ON CONFLICT (id) DO NOTHING`,
			idText(t.ID), string(room), int64(i), t.Name, t.PublicURL, s.crypt.encrypt("streaming target "+idText(t.ID), data))
		if err != nil {
			return err
		}
		if n == 0 {
			return bridge.Errorf(bridge.Exists, "another streaming target has the ID %s", t.ID)
		}
	}
	return nil
}

// ownedStreamingTargets selects the targets of the rooms of the account $1.
const ownedStreamingTargets = ` FROM streaming_targets WHERE room IN (SELECT id FROM rooms WHERE creator = $1)`

// exportStreamingTargets omits the destinations, which are credentials.
func (p *person) exportStreamingTargets(ctx context.Context, tx *sql.Tx) (any, error) {
	return collectFor(ctx, tx, func(r row) (record, error) {
		var room, name, url string
		err := r.Scan(&room, &name, &url)
		return record{"room": room, "name": name, "public_url": url}, err
	}, `SELECT room, name, public_url`+ownedStreamingTargets+` ORDER BY room, ordinal`, p.accounts)
}

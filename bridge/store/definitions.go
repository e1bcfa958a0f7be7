package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"slices"
	"time"

	"dragoman/bridge"
)

// definitionLife is how long a definition is recorded after its last use. It outlasts the bans of its room.
const definitionLife = 402 * 24 * time.Hour

// Definition is a room in a node's configuration. The JSON form is the stored form.
type Definition struct {
	Room     bridge.RoomID          `json:"room"`
	Settings bridge.Settings        `json:"settings"`
	Secrets  map[bridge.Role][]byte `json:"secrets"`
	Digest   string                 `json:"digest"` // a keyed hash of the fields above
	Since    int64                  `json:"since"`  // in microseconds; see RecordDefinitions
}

// NewDefinition returns the definition of a configured room.
func (db *DB) NewDefinition(s bridge.Spec) Definition {
	d := Definition{Room: s.ID, Settings: s.Settings, Secrets: convertSecrets[[]byte](s.Secrets)}
	text, _ := encode(d) // it has only plain values
	d.Digest = db.crypt.hash(bridge.Secret("definition " + text))
	d.Since = toMicros(time.Now())
	return d
}

// Spec returns the spec from which the room opens.
func (d Definition) Spec() bridge.Spec {
	return bridge.Spec{ID: d.Room, Settings: d.Settings, Secrets: convertSecrets[bridge.Secret](d.Secrets), Keep: true}
}

// RecordDefinitions records definitions, and returns them with Since: the last time at which each was recorded
// uncontested, or else the first time. An outdated file therefore does not supersede the current one.
func (db *DB) RecordDefinitions(ctx context.Context, all []Definition, contested func(Definition) bool) ([]Definition, error) {
	all = slices.Clone(all)
	return all, db.writeTx(ctx, "room", func(ctx context.Context, tx *sql.Tx) error {
		now, err := db.nowMicros(ctx, tx)
		if err != nil {
			return err
		}
		for _, d := range all {
			update := `seen = $3`
			if !contested(d) {
				update += `, since = $3`
			}
			if err := execQueued(ctx, tx, `INSERT INTO room_definitions (digest, room, since, seen) VALUES ($1, $2, $3, $3)
				ON CONFLICT (digest) DO UPDATE SET `+update, d.Digest, string(d.Room), now); err != nil {
				return err
			}
		}
		if err := execQueued(ctx, tx, `DELETE FROM room_definitions WHERE seen < $1`, now-definitionLife.Microseconds()); err != nil {
			return err
		}
		return readSince(ctx, tx, all, now)
	})
}

// readSince sets Since in the definitions that the transaction has recorded at the given time.
func readSince(ctx context.Context, tx *sql.Tx, all []Definition, seen int64) error {
	since := map[string]int64{}
	_, err := collect(ctx, tx, func(r row) (digest string, err error) {
		var at int64
		err = r.Scan(&digest, &at)
		since[digest] = at
		return digest, err
	}, `SELECT digest, since FROM room_definitions WHERE seen = $1`, seen)
	if err != nil {
		return err
	}
	for i, d := range all {
		all[i].Since = since[d.Digest]
	}
	return nil
}

// NodeRooms is the rooms in the configuration of one node.
type NodeRooms struct {
	ID    string // changes with Rooms
	Node  bridge.NodeID
	Name  string
	Rooms []Definition
	Age   time.Duration // since the last renewal, by the database's clock
}

// PutNodeRooms stores or renews a node's rooms, and deletes the records with the IDs in outdated.
func (db *DB) PutNodeRooms(ctx context.Context, cluster string, n NodeRooms, outdated []string) error {
	return db.writeTx(ctx, "node", func(ctx context.Context, tx *sql.Tx) error {
		now, err := db.nowMicros(ctx, tx)
		if err != nil {
			return err
		}
		for _, id := range outdated {
			if _, err := tx.ExecContext(ctx, `DELETE FROM node_rooms WHERE id = $1`, id); err != nil {
				return err
			}
		}
		if renewed, err := execCount(ctx, tx, `UPDATE node_rooms SET renewed = $2 WHERE id = $1`, n.ID, now); renewed > 0 || err != nil {
			return err
		}
		body, err := json.Marshal(n.Rooms)
		if err != nil {
			return err
		}
		_, err = tx.ExecContext(ctx, `INSERT INTO node_rooms (id, cluster_name, node, name, body, renewed) VALUES ($1, $2, $3, $4, $5, $6)`,
			n.ID, cluster, string(n.Node), n.Name, db.crypt.encrypt("node rooms "+n.ID, body), now)
		return err
	})
}

// ListNodeRooms returns the records of a cluster. It reads only the rooms that cached lacks.
func (db *DB) ListNodeRooms(ctx context.Context, cluster string, cached []NodeRooms) (all []NodeRooms, err error) {
	args, known := []any{cluster, ""}, map[string][]Definition{}
	for _, n := range cached {
		args = append(args, n.ID)
		known[n.ID] = n.Rooms
	}
	err = db.readTx(ctx, "node", func(ctx context.Context, tx *sql.Tx) error {
		now, err := db.nowMicros(ctx, tx)
		if err != nil {
			return err
		}
		all, err = collect(asLastQuery(ctx), tx, func(r row) (n NodeRooms, err error) {
			var renewed int64
			var encrypted string
			err = r.Scan(&n.ID, &n.Node, &n.Name, &renewed, &encrypted)
			n.Age, n.Rooms = time.Duration(now-renewed)*time.Microsecond, known[n.ID]
			if err != nil || encrypted == "" {
				return n, err
			}
			body, err := db.crypt.decrypt("node rooms "+n.ID, encrypted)
			if err == nil {
				err = json.Unmarshal(body, &n.Rooms)
			}
			if n.Age > NodeLease { // an unreadable record must not prevent its own expiry
				return n, nil
			}
			return n, err
		}, `SELECT id, node, name, renewed, CASE WHEN id IN (`+placeholders(2, len(args)-1)+`) THEN '' ELSE body END
			FROM node_rooms WHERE cluster_name = $1 ORDER BY id`, args...)
		return err
	})
	return all, err
}

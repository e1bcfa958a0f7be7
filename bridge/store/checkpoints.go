package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"slices"

	"dragoman/bridge"
)

// checkpoints implements bridge.Checkpoints. A checkpoint is a row of the tickets table, which
// encrypts and expires it.
type checkpoints struct {
	*DB
	scope string
}

// Checkpoints returns the access rules of running rooms.
func (db *DB) Checkpoints() bridge.Checkpoints { return db.CheckpointsOf("") }

// CheckpointsOf is Checkpoints for the owners in one cluster. Rooms of different clusters do not merge.
func (db *DB) CheckpointsOf(cluster string) bridge.Checkpoints {
	return checkpoints{db, "cluster " + cluster}
}

// checkpointHash is the primary key of a room's checkpoint. Its prefix keeps the row out of the reach of
// persist.Tickets, which looks up keys that clients choose.
func (db *DB) checkpointHash(room bridge.RoomID) string {
	return "room " + db.crypt.hash(bridge.Secret(room))
}

// checkpoint is the stored form of bridge.Checkpoint. It adds the parts that a Spec's JSON omits.
type checkpoint struct {
	bridge.Checkpoint
	Secrets  map[bridge.Role]string `json:"secrets,omitempty"`
	Defined  map[bridge.Role]string `json:"defined_secrets,omitempty"`
	ByClient bool                   `json:"by_client,omitempty"`
	Scope    string                 `json:"scope,omitempty"`
	Parent   bridge.RoomID          `json:"parent,omitempty"`
}

func encodeCheckpoint(c bridge.Checkpoint, scope string) ([]byte, error) {
	return json.Marshal(checkpoint{
		Checkpoint: c, Scope: scope, ByClient: c.Spec.Creator.Client, Parent: c.Spec.Parent,
		Secrets: convertSecrets[string](c.Spec.Secrets), Defined: convertSecrets[string](c.Spec.DefinedSecrets),
	})
}

// convertSecrets converts between secrets, which are encoded as "redacted", and plain strings.
func convertSecrets[To, From ~string | ~[]byte](from map[bridge.Role]From) map[bridge.Role]To {
	to := make(map[bridge.Role]To, len(from))
	for role, secret := range from {
		to[role] = To(secret)
	}
	return to
}

func decodeCheckpoint(room bridge.RoomID, data []byte) (checkpoint, error) {
	var row checkpoint
	if err := json.Unmarshal(data, &row); err != nil {
		return checkpoint{}, err
	}
	c := &row.Checkpoint
	c.Spec.ID, c.Spec.Creator.Client, c.Spec.Secrets = room, row.ByClient, convertSecrets[bridge.Secret](row.Secrets)
	c.Spec.Parent = row.Parent
	if len(row.Defined) > 0 {
		c.Spec.DefinedSecrets = convertSecrets[bridge.Secret](row.Defined)
	}
	return row, upgradeCheckpoint(c, data)
}

// Load implements bridge.Checkpoints.
func (s checkpoints) Load(ctx context.Context, room bridge.RoomID) (bridge.Checkpoint, error) {
	hash := s.checkpointHash(room)
	found, err := s.readTickets(ctx, hash)
	if err != nil {
		return bridge.Checkpoint{}, err
	}
	c, err := s.decryptCheckpoint(found, room, hash)
	if err == nil && (c == nil || c.IsOver()) {
		err = sql.ErrNoRows
	}
	if err != nil {
		return bridge.Checkpoint{}, s.wrapError("checkpoint", err)
	}
	return c.Checkpoint, nil
}

// maxLockQuery is the number of rooms in one query of FindLocked.
const maxLockQuery = 1000

// FindLocked implements access.Store.
func (db *DB) FindLocked(ctx context.Context, rooms []bridge.RoomID) (map[bridge.RoomID]bool, error) {
	locked := map[bridge.RoomID]bool{}
	for part := range slices.Chunk(rooms, maxLockQuery) {
		var hashes []any
		for _, room := range part {
			hashes = append(hashes, db.checkpointHash(room))
		}
		found, err := db.readTickets(ctx, hashes...)
		if err != nil {
			return locked, err
		}
		for _, room := range part {
			c, _ := db.decryptCheckpoint(found, room, db.checkpointHash(room)) // an unreadable one must not hide the others
			locked[room] = c != nil && !c.IsOver() && c.Spec.Keep && c.Lasting().Locked
		}
	}
	return locked, nil
}

// decryptCheckpoint returns the checkpoint with a hash, or nil.
func (db *DB) decryptCheckpoint(from encryptedTickets, room bridge.RoomID, hash string) (*checkpoint, error) {
	encrypted, ok := from[hash]
	if !ok {
		return nil, nil
	}
	data, err := db.crypt.decrypt("ticket "+hash, encrypted)
	if err != nil {
		return nil, err
	}
	c, err := decodeCheckpoint(room, data)
	if err != nil {
		return nil, err
	}
	return &c, nil
}

// Delete implements bridge.Checkpoints.
func (s checkpoints) Delete(ctx context.Context, room bridge.RoomID) error {
	return s.writeTx(ctx, "checkpoint", func(ctx context.Context, tx *sql.Tx) error { return s.deleteCheckpoint(ctx, tx, room) })
}

func (db *DB) deleteCheckpoint(ctx context.Context, tx *sql.Tx, room bridge.RoomID) error {
	return deleteTicket(ctx, tx, db.checkpointHash(room))
}

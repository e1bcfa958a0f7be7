package store

import (
	"context"
	"database/sql"
	"encoding/json"
	"net/netip"
	"time"

	"dragoman/bridge"
)

// checkpoints implements bridge.Checkpoints. A checkpoint is a row of the tickets table, which
// encrypts and expires it.
type checkpoints struct{ *DB }

// Checkpoints returns the access rules of running rooms.
func (db *DB) Checkpoints() bridge.Checkpoints { return checkpoints{db} }

// checkpointHash is the primary key of a room's checkpoint. Its prefix keeps the row out of the reach of
// persist.Tickets, which looks up keys that clients choose.
func (db *DB) checkpointHash(room bridge.RoomID) string {
	return "room " + db.crypt.hash(bridge.Secret(room))
}

// checkpoint is the stored form of bridge.Checkpoint. The JSON names must not change.
type checkpoint struct {
	Spec      bridge.Spec            `json:"spec"`
	Secrets   map[bridge.Role]string `json:"secrets,omitempty"`
	ByClient  bool                   `json:"by_client,omitempty"`
	Saved     time.Time              `json:"saved"`
	Locked    bool                   `json:"locked,omitempty"`
	Rejoining []visitor              `json:"rejoining,omitempty"`
	Banned    []ban                  `json:"banned,omitempty"`
	Sent      []ban                  `json:"sent_to_waiting,omitempty"`
	Muted     []forcedMute           `json:"muted,omitempty"`
}

type ban struct {
	User bridge.UserID `json:"user,omitempty"`
	From netip.Prefix  `json:"from,omitzero"`
}

type visitor struct {
	ID      bridge.ParticipantID `json:"id,omitzero"`
	User    bridge.UserID        `json:"user,omitempty"`
	From    netip.Prefix         `json:"from,omitzero"`
	Name    string               `json:"name,omitempty"`
	Dialect string               `json:"dialect,omitempty"`
}

type forcedMute struct {
	Of     visitor       `json:"of"`
	Source bridge.Source `json:"source,omitempty"`
	Audio  bool          `json:"audio,omitempty"`
	Video  bool          `json:"video,omitempty"`
}

func convertAll[From, To any](all []From, convert func(From) To) (converted []To) {
	for _, x := range all {
		converted = append(converted, convert(x))
	}
	return converted
}

func encodeCheckpoint(c bridge.Checkpoint) ([]byte, error) {
	toBan := func(b bridge.Ban) ban { return ban(b) }
	row := checkpoint{
		Spec: c.Spec, Secrets: map[bridge.Role]string{}, ByClient: c.Spec.Maker.Client, Saved: c.Saved, Locked: c.Locked,
		Rejoining: convertAll(c.Rejoining, func(v bridge.Visitor) visitor { return visitor(v) }),
		Banned:    convertAll(c.Banned, toBan), Sent: convertAll(c.Sent, toBan),
		Muted: convertAll(c.ForcedMutes, func(s bridge.ForcedMute) forcedMute { return forcedMute{visitor(s.Of), s.Source, s.Audio, s.Video} }),
	}
	for role, secret := range c.Spec.Secrets {
		row.Secrets[role] = string(secret)
	}
	return json.Marshal(row)
}

func decodeCheckpoint(room bridge.RoomID, data []byte) (bridge.Checkpoint, error) {
	var row checkpoint
	if err := json.Unmarshal(data, &row); err != nil {
		return bridge.Checkpoint{}, err
	}
	toBan := func(b ban) bridge.Ban { return bridge.Ban(b) }
	c := bridge.Checkpoint{
		Spec: row.Spec, Saved: row.Saved, Locked: row.Locked,
		Rejoining: convertAll(row.Rejoining, func(v visitor) bridge.Visitor { return bridge.Visitor(v) }),
		Banned:    convertAll(row.Banned, toBan), Sent: convertAll(row.Sent, toBan),
		ForcedMutes: convertAll(row.Muted, func(m forcedMute) bridge.ForcedMute {
			return bridge.ForcedMute{ID: m.Of.ID, Source: m.Source, Audio: m.Audio, Video: m.Video, Of: bridge.Visitor(m.Of)}
		}),
	}
	c.Spec.ID, c.Spec.Maker.Client, c.Spec.Secrets = room, row.ByClient, map[bridge.Role]bridge.Secret{}
	for role, secret := range row.Secrets {
		c.Spec.Secrets[role] = bridge.Secret(secret)
	}
	return c, nil
}

// Save implements bridge.Checkpoints.
func (s checkpoints) Save(ctx context.Context, c bridge.Checkpoint, expires time.Time) error {
	data, err := encodeCheckpoint(c)
	if err != nil {
		return s.wrapError("checkpoint", err)
	}
	return s.writeTx(ctx, "checkpoint", func(ctx context.Context, tx *sql.Tx) error {
		return s.putTicket(ctx, tx, s.checkpointHash(c.Spec.ID), data, expires)
	})
}

// Load implements bridge.Checkpoints.
func (s checkpoints) Load(ctx context.Context, room bridge.RoomID) (c bridge.Checkpoint, err error) {
	err = s.readTx(ctx, "checkpoint", func(ctx context.Context, tx *sql.Tx) error {
		data, err := s.findTicket(ctx, tx, `SELECT value FROM tickets WHERE hash = $1 AND expires > $2`, s.checkpointHash(room))
		if err == nil {
			c, err = decodeCheckpoint(room, data)
		}
		return err
	})
	return c, err
}

// Delete implements bridge.Checkpoints.
func (s checkpoints) Delete(ctx context.Context, room bridge.RoomID) error {
	return s.writeTx(ctx, "checkpoint", func(ctx context.Context, tx *sql.Tx) error { return s.deleteCheckpoint(ctx, tx, room) })
}

func (db *DB) deleteCheckpoint(ctx context.Context, tx *sql.Tx, room bridge.RoomID) error {
	_, err := tx.ExecContext(ctx, `DELETE FROM tickets WHERE hash = $1`, db.checkpointHash(room))
	return err
}

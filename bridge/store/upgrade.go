package store

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"slices"
	"time"
	"unicode/utf8"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// This file has the stored forms that are read but not written. Checkpoints and rooms are converted when they are decoded,
// so their rows stay valid for a rollback. PinIdentity and EraseSignInCredentials run once for each database.

// retiredFields holds the fields of a stored checkpoint that bridge.Checkpoint lacks.
type retiredFields struct {
	Mutes       []retiredMute `json:"muted"` // those of one visitor are adjacent
	SentBack    []bridge.Ban  `json:"sent_to_waiting"`
	Attendances []struct {
		Stay struct {
			CameraHeld bool `json:"camera_held"`
		} `json:"stay"`
	} `json:"attendances"`
}

// retiredMute has the force-muted tracks of one source.
type retiredMute struct {
	Of     bridge.Visitor `json:"of"`
	Source bridge.Source  `json:"source"`
	Audio  bool           `json:"audio"`
	Video  bool           `json:"video"`
}

// upgradeCheckpoint converts a checkpoint that was decoded from data.
func upgradeCheckpoint(c *bridge.Checkpoint, data []byte) error {
	if s := &c.Spec; s.Realm == "" && s.Creator.Client {
		s.Realm = bridge.UnknownRealm
		if s.Invited {
			s.Realm = bridge.TokenRealm
		}
	}
	hasKey := func(key string) bool { return bytes.Contains(data, []byte(key)) }
	if !slices.ContainsFunc([]string{`"muted"`, `"sent_to_waiting"`, `"camera_held"`}, hasKey) { // avoids decoding twice
		return nil
	}
	var old retiredFields
	if err := json.Unmarshal(data, &old); err != nil {
		return err
	}
	for i, a := range old.Attendances {
		if a.Stay.CameraHeld {
			c.Attendances[i].Stay.TurnedOff |= bridge.DeviceOf(bridge.Camera, bridge.Video)
		}
	}
	if len(c.Attendances) == 0 { // otherwise they have the same mutes
		c.Attendances = convertMutes(old.Mutes)
	}
	for _, b := range old.SentBack {
		if b.At == 0 && b.User != "" { // an entry with a stamp repeats an attendance
			visitor := bridge.Visitor{ID: bridge.NewParticipantID(), User: b.User}
			c.Attendances = append(c.Attendances, bridge.Attendance{Visitor: visitor, Decided: bridge.PersonalDecisions{SentBack: 1}})
		}
	}
	return nil
}

// convertMutes returns an attendance for each force-muted visitor.
func convertMutes(mutes []retiredMute) (all []bridge.Attendance) {
	for _, m := range mutes {
		if m.Source > bridge.Screen {
			continue
		}
		if len(all) == 0 || all[len(all)-1].Visitor.ID != m.Of.ID {
			all = append(all, bridge.Attendance{Visitor: m.Of})
		}
		a := &all[len(all)-1]
		if m.Audio {
			a.Mutes |= uint8(bridge.DeviceOf(m.Source, bridge.Audio))
		}
		if m.Video {
			a.Mutes |= uint8(bridge.DeviceOf(m.Source, bridge.Video))
		}
	}
	return all
}

// upgradeRoom completes a user's room that is stored without its consent rule or HidesEarlierChat. Such a row does not
// name the dialect that created it, so the other settings identify that.
func upgradeRoom(r *persist.StoredRoom) {
	s := &r.Spec
	if r.Creator.IsZero() || !s.Unlisted {
		return
	}
	if s.Consent == "" { // only k3k has stored unlisted rooms without a rule
		s.Consent = bridge.ConsentAsk
	}
	if s.Invited && s.KeepChat > 0 && s.EmptyTimeout == 0 { // the lobby's: k3k sets an EmptyTimeout, and asn keeps no chat
		s.HidesEarlierChat = true
	}
}

// bansHash is the key of RoomRecord.Bans.
func (db *DB) bansHash(room bridge.RoomID) string {
	return "bans " + db.crypt.hash(bridge.Secret(room))
}

func (db *DB) decryptBans(from encryptedTickets, room bridge.RoomID) (*bridge.Checkpoint, error) {
	c, err := db.decryptCheckpoint(from, room, db.bansHash(room))
	if c == nil {
		return nil, err
	}
	return &c.Checkpoint, nil
}

// updateBans deletes the copy when a room has merged it, because it would restore a ban that is lifted later.
// A room with Keep does not merge it, and a room that rewrites its record has already deleted it.
func (s checkpoints) updateBans(ctx context.Context, tx *sql.Tx, room bridge.RoomID, rec bridge.RoomRecord) error {
	if rec.Keep || rec.Rewrites {
		return nil
	}
	return s.deleteBans(ctx, tx, room)
}

func (db *DB) deleteBans(ctx context.Context, tx *sql.Tx, room bridge.RoomID) error {
	return deleteTicket(ctx, tx, db.bansHash(room))
}

// LocalIdentity describes the key file of a node. Until PinIdentity, a site that is not a cluster has used that key.
type LocalIdentity struct {
	Key     []byte // nil: there is no file
	Cluster bool   // the node is configured for a cluster
}

// FindIdentity returns the key that PinIdentity would store.
func (db *DB) FindIdentity(ctx context.Context, local LocalIdentity) (key []byte, err error) {
	err = db.readTx(ctx, "key", func(ctx context.Context, tx *sql.Tx) (err error) {
		key, err = db.chooseIdentity(ctx, tx, db.crypt.ring, local)
		return err
	})
	return key, err
}

// PinIdentity makes the key that the site has used so far the IdentityKey, unless a node has done that before. It must
// precede HoldQueuesIfMoved and all concurrent use.
func (db *DB) PinIdentity(ctx context.Context, local LocalIdentity) error {
	if !db.crypt.ring.Pinned.IsZero() {
		return nil
	}
	var pinned keyring
	err := db.writeTx(ctx, "key", func(ctx context.Context, tx *sql.Tx) error {
		// The lock excludes other starting nodes, and a rotation.
		if err := execAll(ctx, tx, `UPDATE meta SET value = value WHERE name = 'key'`); err != nil {
			return err
		}
		active, ring, err := db.crypt.readKeys(ctx, tx)
		if pinned = ring; err != nil || !ring.Pinned.IsZero() {
			return err
		}
		pinned.Pinned = truncateTime(time.Now())
		if pinned.Identity, err = db.chooseIdentity(ctx, tx, ring, local); err != nil {
			return err
		}
		return writeKeyring(ctx, tx, db.crypt.keys[active.index], pinned)
	})
	if err == nil {
		db.crypt.ring = pinned
	}
	return err
}

// chooseIdentity returns the key that the site uses. The configuration alone does not show that, because it may have
// changed together with the version.
func (db *DB) chooseIdentity(ctx context.Context, tx *sql.Tx, ring keyring, local LocalIdentity) ([]byte, error) {
	if !ring.Pinned.IsZero() || local.Key == nil {
		return ring.Identity, nil
	}
	usesFile, err := db.wasSingleNode(ctx, tx, local.Cluster)
	if usesFile {
		return local.Key, err
	}
	return ring.Identity, err
}

// wasSingleNode follows the configuration, unless the store proves otherwise.
func (db *DB) wasSingleNode(ctx context.Context, tx *sql.Tx, cluster bool) (bool, error) {
	if n, err := count(ctx, tx, db.countTable, "node_rooms"); n == 0 || err != nil {
		return !cluster, err
	}
	if !cluster {
		now, err := db.nowMicros(ctx, tx)
		if err != nil {
			return false, err
		}
		running, err := count(ctx, tx, `SELECT COUNT(*) FROM cluster_members WHERE renewed > $1`, now-NodeLease.Microseconds())
		return running == 0, err
	}
	location, err := db.readLocation(ctx, tx)
	if err != nil {
		return false, err
	}
	// In a cluster, a node that records the location also leaves a row in node_rooms.
	n, err := count(ctx, tx, `SELECT COUNT(*) FROM meta WHERE name = $1 AND value = $2
		AND NOT EXISTS (SELECT 1 FROM node_rooms) AND NOT EXISTS (SELECT 1 FROM cluster_members)`, metaLocation, location)
	return n > 0, err
}

// credentialsErased is the ticket that records a completed EraseSignInCredentials.
const credentialsErased bridge.Secret = "sign-ins/credentials erased"

// ticketShape is the information about a ticket that is available without its name.
type ticketShape struct {
	hash        string
	expires     time.Time
	binary      bool
	imageHeader bool
}

// EraseSignInCredentials deletes the encrypted passwords that are stored for the lobby's sign-ins, once per
// database. Their names and keys are only in cookies, so they are recognized by their form: the other binary tickets without a kind
// are the parts of asn's images, which expire together with the image's header.
func (db *DB) EraseSignInCredentials(ctx context.Context) error {
	if _, err := db.Tickets().Get(ctx, credentialsErased); bridge.CodeOf(err) != bridge.NotFound {
		return err
	}
	return db.writeTx(ctx, "ticket", func(ctx context.Context, tx *sql.Tx) error {
		matters := func(t ticketShape) bool { return t.binary || t.imageHeader }
		all, err := collectIf(ctx, tx, db.scanTicketShape, matters, `SELECT hash, value, expires FROM tickets WHERE kind = '' AND LENGTH(value) < 4096`)
		if err != nil {
			return err
		}
		for _, t := range all {
			isItsHeader := func(o ticketShape) bool { return o.imageHeader && o.expires.Sub(t.expires).Abs() < 5*time.Second }
			if !t.binary || slices.ContainsFunc(all, isItsHeader) {
				continue
			}
			if _, err := tx.ExecContext(ctx, `DELETE FROM tickets WHERE hash = $1`, t.hash); err != nil {
				return err
			}
		}
		return db.putTicket(ctx, tx, persist.TicketHousekeeping, db.crypt.hash(credentialsErased), nil, time.Now().AddDate(100, 0, 0))
	})
}

func (db *DB) scanTicketShape(r row) (t ticketShape, err error) {
	var encrypted string
	if err := r.Scan(&t.hash, &encrypted, timeScanner{&t.expires}); err != nil {
		return t, err
	}
	value, _ := db.crypt.decrypt("ticket "+t.hash, encrypted) // an unreadable ticket stays
	t.binary = !utf8.Valid(value)
	t.imageHeader = bytes.HasPrefix(bytes.ToLower(value), []byte(`{"type":"image/`))
	return t, nil
}

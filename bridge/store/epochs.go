package store

import (
	"context"
	"database/sql"
	"errors"
	"maps"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// epochLife is how long a room's epoch outlasts its last write. A node that hangs for longer can miss a deletion.
const epochLife = bridge.EndLife

// allClusters is the scope of the changes of a stored room.
const allClusters = ""

// retiredHash is the key of RoomRecord.Retired, which Load must not find.
func (s checkpoints) retiredHash(room bridge.RoomID) string {
	return "retired " + s.crypt.hash(bridge.Secret(s.scope+"\x00"+string(room)))
}

// Read implements bridge.Checkpoints.
func (s checkpoints) Read(ctx context.Context, room bridge.RoomID) (rec bridge.RoomRecord, err error) {
	err = s.readTx(ctx, "checkpoint", func(ctx context.Context, tx *sql.Tx) (err error) {
		rec, _, err = s.readEpoch(ctx, tx, room, s.scope)
		if err != nil {
			return err
		}
		found, err := s.findTickets(ctx, tx, s.checkpointHash(room), s.retiredHash(room), s.keptHash(room), s.bansHash(room))
		if err != nil {
			return err
		}
		for hash, to := range map[string]**bridge.Checkpoint{s.checkpointHash(room): &rec.Checkpoint, s.retiredHash(room): &rec.Retired} {
			switch c, err := s.decryptCheckpoint(found, room, hash); {
			case c != nil:
				*to, rec.Foreign = &c.Checkpoint, rec.Foreign || c.Scope != "" && c.Scope != s.scope
			case err != nil:
				return err
			}
		}
		if rec.Checkpoint == nil || !rec.Checkpoint.Spec.Keep {
			if rec.Kept, _, err = s.decryptKept(found, room); err != nil {
				return err
			}
		}
		return s.readDefinition(asLastQuery(ctx), tx, room, found, &rec)
	})
	return rec, err
}

// readDefinition adds the stored room of a name to its record.
func (s checkpoints) readDefinition(ctx context.Context, tx *sql.Tx, room bridge.RoomID, found encryptedTickets, rec *bridge.RoomRecord) error {
	var scan roomScan
	var changed int64
	err := tx.QueryRowContext(ctx, `SELECT `+roomColumns+`, COALESCE((SELECT epoch FROM room_epochs WHERE room = $1 AND scope = ''), 0)
		FROM rooms WHERE id = $1`, string(room)).Scan(append(scan.columns(), &changed)...)
	if errors.Is(err, sql.ErrNoRows) {
		rec.Rekeyed = 0
		return nil
	}
	if err != nil {
		return err
	}
	stored, err := scan.room(s.crypt)
	if err != nil {
		return err
	}
	changed = max(changed, toMicros(stored.Updated))
	stored.Spec.Revision = bridge.Revision{Row: bridge.Stamp(changed * int64(time.Microsecond)), Secrets: rec.Rekeyed}
	stored.Spec.Realm, stored.Spec.Owner = stored.Realm(), stored.Creator.Issuer()
	rec.Definition, rec.DefinedAt = &stored.Spec, stored.Created
	if rec.Rekeyed != 0 {
		rec.Secrets = stored.Spec.Secrets
	}
	if !stored.Spec.Keep {
		rec.Bans, err = s.decryptBans(found, room)
	}
	return err
}

// Replace implements bridge.Checkpoints. It waits for a slow database, but not for one that hangs, so that the next
// attempt reaches a promoted standby.
func (s checkpoints) Replace(ctx context.Context, room bridge.RoomID, rec bridge.RoomRecord, expires time.Time) (epoch int64, err error) {
	err = s.hang.interrupt(ctx, func(ctx context.Context) (err error) {
		epoch, err = s.writeRecord(ctx, room, rec, expires)
		return err
	})
	return epoch, s.wrapError("checkpoint", err)
}

func (s checkpoints) writeRecord(ctx context.Context, room bridge.RoomID, rec bridge.RoomRecord, expires time.Time) (epoch int64, err error) {
	err = s.writeTx(ctx, "checkpoint", func(ctx context.Context, tx *sql.Tx) error {
		lost, err := s.lockLostRoom(ctx, tx, rec.Lost)
		if err != nil {
			return err
		}
		was, next, err := s.lockEpoch(ctx, tx, room, s.scope)
		if err != nil {
			return err
		}
		if was.Epoch != rec.Epoch {
			return bridge.Errorf(bridge.Moved, "cannot store the checkpoint: another owner of the room has changed it")
		}
		was.Closed = max(was.Closed, rec.Closed)
		epoch = next
		if err := s.advanceEpoch(ctx, tx, room, s.scope, was, epoch); err != nil {
			return err
		}
		if err := s.writeLostRoom(ctx, tx, lost, epoch); err != nil {
			return err
		}
		return s.writeCheckpoints(ctx, tx, room, rec, expires)
	})
	return epoch, err
}

func (s checkpoints) writeCheckpoints(ctx context.Context, tx *sql.Tx, room bridge.RoomID, rec bridge.RoomRecord, expires time.Time) error {
	if rec.Retired != nil {
		if err := s.put(ctx, tx, s.retiredHash(room), *rec.Retired, rec.Retired.RetiredExpiry()); err != nil {
			return err
		}
	}
	if err := s.updateKept(ctx, tx, room, rec); err != nil {
		return err
	}
	if err := s.updateBans(ctx, tx, room, rec); err != nil {
		return err
	}
	if rec.Checkpoint == nil {
		return s.deleteCheckpoint(ctx, tx, room)
	}
	return s.put(ctx, tx, s.checkpointHash(room), *rec.Checkpoint, expires)
}

func (s checkpoints) put(ctx context.Context, tx *sql.Tx, hash string, c bridge.Checkpoint, expires time.Time) error {
	data, err := encodeCheckpoint(c, s.scope)
	if err != nil {
		return err
	}
	return s.putTicket(ctx, tx, persist.TicketCheckpoint, hash, data, expires)
}

// readEpoch returns a room's record without its checkpoints and passwords, and the epoch for its next write.
func (db *DB) readEpoch(ctx context.Context, tx *sql.Tx, room bridge.RoomID, scope string) (rec bridge.RoomRecord, next int64, err error) {
	var latest, now int64
	err = tx.QueryRowContext(ctx, `SELECT COALESCE(MAX(epoch), 0), COALESCE(MAX(closed), 0), COALESCE(MAX(rekeyed), 0),
		(SELECT COALESCE(MAX(epoch), 0) FROM room_epochs WHERE room = $1), `+db.nowSQL()+`
		FROM room_epochs WHERE room = $1 AND scope IN ('', $2)`, string(room), scope).Scan(&rec.Epoch, &rec.Closed, &rec.Rekeyed, &latest, &now)
	return rec, max(latest+1, now), err
}

// lockEpoch is readEpoch, and locks the room's records of all scopes until the transaction ends.
func (db *DB) lockEpoch(ctx context.Context, tx *sql.Tx, room bridge.RoomID, scope string) (_ bridge.RoomRecord, next int64, _ error) {
	if err := execQueued(ctx, tx, `INSERT INTO room_epochs (room, scope, epoch, closed, rekeyed) VALUES ($1, '', 0, 0, 0)
		ON CONFLICT (room, scope) DO UPDATE SET closed = room_epochs.closed`, string(room)); err != nil {
		return bridge.RoomRecord{}, 0, err
	}
	return db.readEpoch(ctx, tx, room, scope)
}

// advanceEpoch stores a locked record with the next epoch, and deletes the expired records.
func (db *DB) advanceEpoch(ctx context.Context, tx *sql.Tx, room bridge.RoomID, scope string, rec bridge.RoomRecord, next int64) error {
	if err := execQueued(ctx, tx, `INSERT INTO room_epochs (room, scope, epoch, closed, rekeyed) VALUES ($1, $2, $3, $4, $5)
		ON CONFLICT (room, scope) DO UPDATE SET epoch = excluded.epoch, closed = excluded.closed, rekeyed = excluded.rekeyed`,
		string(room), scope, next, int64(rec.Closed), int64(rec.Rekeyed)); err != nil {
		return err
	}
	return execQueued(ctx, tx, `DELETE FROM room_epochs WHERE epoch < `+db.nowSQL()+` - $1`, epochLife.Microseconds())
}

// deleteAndCloseRoom is deleteRoom, and also ends the running copies of the room that the caller cannot reach.
func (db *DB) deleteAndCloseRoom(ctx context.Context, tx *sql.Tx, room bridge.RoomID) error {
	rec, epoch, err := db.lockEpoch(ctx, tx, room, allClusters)
	if err != nil {
		return err
	}
	rec.Closed = max(rec.Closed+1, bridge.Stamp(time.Now().UnixNano()))
	if err := db.advanceEpoch(ctx, tx, room, allClusters, rec, epoch); err != nil {
		return err
	}
	return db.deleteRoom(ctx, tx, room)
}

// stampSecrets makes the running copies of a stored room take the passwords of next, if those differ from the stored ones.
// Any change advances the epoch, which is the definition's bridge.Revision.
func (db *DB) stampSecrets(ctx context.Context, tx *sql.Tx, next bridge.Spec) error {
	var body, encrypted string
	if err := tx.QueryRowContext(ctx, `SELECT spec, secrets FROM rooms WHERE id = $1`, string(next.ID)).Scan(&body, &encrypted); err != nil {
		return err
	}
	secrets, err := db.crypt.decryptSecrets(next.ID, encrypted)
	if err != nil {
		return err
	}
	rekeys := !maps.Equal(secrets, next.Secrets)
	if nextBody, err := encode(next); err != nil || nextBody == body && !rekeys {
		return err
	}
	rec, epoch, err := db.lockEpoch(ctx, tx, next.ID, allClusters)
	if err != nil {
		return err
	}
	if rekeys {
		rec.Rekeyed = max(rec.Rekeyed+1, bridge.Stamp(time.Now().UnixNano()))
	}
	return db.advanceEpoch(ctx, tx, next.ID, allClusters, rec, epoch)
}

// Changes implements bridge.Checkpoints.
func (s checkpoints) Changes(ctx context.Context, cursor int64) (epochs map[bridge.RoomID]int64, next int64, err error) {
	epochs = map[bridge.RoomID]int64{}
	err = s.readTx(ctx, "checkpoint", func(ctx context.Context, tx *sql.Tx) (err error) {
		if next, err = s.nowMicros(ctx, tx); err != nil || cursor == 0 {
			return err
		}
		// A write becomes visible up to one timeout after the time in its epoch.
		_, err = collect(asLastQuery(ctx), tx, func(r row) (room bridge.RoomID, err error) {
			var epoch int64
			err = r.Scan(&room, &epoch)
			epochs[room] = max(epochs[room], epoch)
			return room, err
		}, `SELECT room, epoch FROM room_epochs WHERE epoch > $1 AND scope IN ('', $2)`, cursor-timeout.Microseconds(), s.scope)
		return err
	})
	return epochs, next, err
}

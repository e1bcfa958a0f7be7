package store

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
)

// roomState is the part of a stored room that a restore compares.
type roomState struct {
	created, updated time.Time
	keep             bool
	secrets          map[bridge.Role]bridge.Secret
}

// visitRooms calls f with each stored room, and counts those whose passwords it cannot decrypt.
func (s snapshot) visitRooms(ctx context.Context, f func(bridge.RoomID, roomState)) (damaged int, _ error) {
	err := s.visit(ctx, "rooms", `SELECT `+roomColumns+` FROM rooms`, func(from row) error {
		var r roomScan
		if err := from.Scan(r.columns()...); err != nil {
			return err
		}
		secrets, err := s.crypt.decryptSecrets(r.Spec.ID, r.sealed)
		if err != nil {
			damaged++
		}
		f(r.Spec.ID, roomState{r.Created, r.Updated, r.Spec.Keep, secrets})
		return nil
	})
	return damaged, err
}

func (r *replacedStore) readRooms(ctx context.Context, s snapshot) error {
	r.rooms = map[bridge.RoomID]roomState{}
	damaged, err := s.visitRooms(ctx, func(id bridge.RoomID, room roomState) { r.rooms[id] = room })
	r.report.Damaged += damaged
	return err
}

// findReturningRooms finds the rooms that the replaced store lacks. Undoing a deletion is a purpose of a restore, so they
// return with their credentials. A name that has a new room is not among them: replacing a room ends its credentials.
func (m *accessMerge) findReturningRooms(ctx context.Context) error {
	m.returning = map[bridge.RoomID]roomState{}
	_, err := m.visitRooms(ctx, func(id bridge.RoomID, room roomState) {
		if _, exists := m.old.rooms[id]; !exists {
			m.returning[id] = room
		}
	})
	return err
}

// keepPasswords gives each room its later passwords. Removing all passwords withdraws no access, so that is undone.
func (m *accessMerge) keepPasswords(ctx context.Context) error {
	changed := map[bridge.RoomID]roomState{}
	_, err := m.visitRooms(ctx, func(id bridge.RoomID, room roomState) {
		later := m.old.rooms[id]
		if len(later.secrets) == 0 || maps.Equal(later.secrets, room.secrets) {
			return
		}
		isNewer := later.created.Equal(room.created) && later.updated.After(m.created)
		if name := changePrefix + "passwords " + string(id); isNewer || m.isLaterChange(name) {
			m.withdraw(name, id, "earlier passwords")
			changed[id] = later
		}
	})
	var rows [][]any
	for id, later := range changed {
		encrypted, failed := m.crypt.encryptSecrets(id, later.secrets)
		rows, err = append(rows, []any{string(id), encrypted}), cmp.Or(err, failed)
	}
	if err != nil {
		return err
	}
	return updateRows(ctx, m.tx, "rooms", []string{"id", "secrets"}, rows)
}

// mergeCheckpoint adds the later bans of a room to the backup's checkpoint, and the passwords that a moderator has set.
func (m *accessMerge) mergeCheckpoint(hash string, t *plainTicket) {
	var later checkpoint
	if json.Unmarshal(t.value, &later) != nil {
		m.report.Damaged++
		return
	}
	merged, expires, ok := m.findBaseCheckpoint(hash, later)
	if !ok {
		return
	}
	isNewer := func(at bridge.Stamp) bool { return m.ancestry.descends || int64(at) > m.created.UnixNano() }
	bans := slices.DeleteFunc(later.Lasting().Banned, func(b bridge.Ban) bool {
		return !isNewer(b.At) || slices.ContainsFunc(merged.Banned, func(o bridge.Ban) bool { return o.At == b.At })
	})
	rekeyed := later.Decided.Secrets > merged.Decided.Secrets && isNewer(later.Decided.Secrets) && len(later.Secrets) > 0
	if !rekeyed && len(bans) == 0 {
		return
	}
	if rekeyed {
		merged.Secrets, merged.Defined, merged.Decided.Secrets = later.Secrets, later.Defined, later.Decided.Secrets
		merged.Checkpoint.Defined = cmp.Or(merged.Checkpoint.Defined, later.Checkpoint.Defined)
	}
	merged.Banned, merged.Decided.Latest = append(merged.Banned, bans...), max(merged.Decided.Latest, later.Decided.Latest)
	value, _ := json.Marshal(merged) // it was decoded from JSON
	m.added[hash] = &plainTicket{value: value, expires: slices.MaxFunc([]time.Time{expires, t.expires}, time.Time.Compare)}
	m.reportCheckpoint(hash, bans, rekeyed)
}

// findBaseCheckpoint returns the backup's checkpoint of a room, or an empty one if the room has a definition.
func (m *accessMerge) findBaseCheckpoint(hash string, later checkpoint) (base checkpoint, expires time.Time, ok bool) {
	if own := m.own[hash]; own != nil && own.expires.After(m.now) {
		if err := json.Unmarshal(own.value, &base); err == nil && base.Spec.Keep == later.Spec.Keep {
			return base, own.expires, true
		}
	}
	base = later
	base.Checkpoint = later.Lasting()
	base.Banned, base.Locked, base.Decided, base.Secrets = nil, false, bridge.Decisions{}, later.Defined
	if defined := base.Checkpoint.Defined; defined != nil {
		base.Spec.Settings = *defined
	}
	_, isStored := m.old.rooms[m.findRoomName(hash)]
	return base, expires, later.Spec.Keep || isStored
}

// reportCheckpoint adds the result of mergeCheckpoint to the report.
func (m *accessMerge) reportCheckpoint(hash string, bans []bridge.Ban, rekeyed bool) {
	room := m.findRoomName(hash)
	for _, b := range bans {
		m.reportKept(room, "ban of "+cmp.Or(b.Details.Name, string(b.User), b.From.String()))
	}
	if rekeyed {
		m.reportKept(room, "earlier passwords")
	}
}

// findRoomName returns the name of the room to which a checkpoint's hash belongs, or "".
func (m *accessMerge) findRoomName(hash string) bridge.RoomID {
	_, nameHash, _ := strings.Cut(hash, " ")
	return m.roomNames[nameHash]
}

// readRoomNames finds the names of the stored and configured rooms by their hashes.
func (m *accessMerge) readRoomNames(ctx context.Context) error {
	m.roomNames = map[string]bridge.RoomID{}
	for name := range m.old.rooms {
		m.roomNames[m.crypt.hash(bridge.Secret(name))] = name
	}
	return m.visit(ctx, "room_definitions", `SELECT DISTINCT room FROM room_definitions`, func(from row) error {
		name, err := scanText(from)
		m.roomNames[m.crypt.hash(bridge.Secret(name))] = bridge.RoomID(name)
		return err
	})
}

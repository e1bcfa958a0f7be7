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
	defaultRole      bridge.Role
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
		f(r.Spec.ID, roomState{r.Created, r.Updated, r.Spec.Keep, r.Spec.Default, secrets})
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

// overlayPasswords returns the backup's passwords of a room with the later ones. Removing a password opens a room, so that
// is undone. The exception is a moderator password that was the only way to that role, or that is now another role's.
func overlayPasswords[S ~string | ~[]byte](own, later map[bridge.Role]S, defaultRole bridge.Role) map[bridge.Role]S {
	all := map[bridge.Role]S{}
	maps.Copy(all, own)
	maps.Copy(all, later)
	moderators := string(all[bridge.Moderator])
	isShared := moderators == string(later[bridge.Speaker]) || moderators == string(later[bridge.Listener])
	if len(later[bridge.Moderator]) == 0 && (isShared || defaultRole == bridge.Listener || defaultRole == bridge.Speaker) {
		delete(all, bridge.Moderator)
	}
	return all
}

// mergePasswords returns the passwords of the backup's room after the restore.
func (r roomState) mergePasswords(later roomState) map[bridge.Role]bridge.Secret {
	own := maps.Clone(r.secrets)
	if !later.created.Equal(r.created) { // replacing a room ends its moderators' credential
		delete(own, bridge.Moderator)
	}
	return overlayPasswords(own, later.secrets, r.defaultRole)
}

// equalPasswords treats an empty password like a missing one.
func equalPasswords[A, B ~string | ~[]byte](a map[bridge.Role]A, b map[bridge.Role]B) bool {
	differs := func(role bridge.Role) bool { return string(a[role]) != string(b[role]) }
	return !slices.ContainsFunc([]bridge.Role{bridge.Listener, bridge.Speaker, bridge.Moderator}, differs)
}

// keepPasswords gives each room its later passwords. Removing all passwords withdraws no access, so that is undone.
func (m *accessMerge) keepPasswords(ctx context.Context) error {
	changed := map[bridge.RoomID]map[bridge.Role]bridge.Secret{}
	m.passwords = map[bridge.RoomID]map[bridge.Role]bridge.Secret{}
	_, err := m.visitRooms(ctx, func(id bridge.RoomID, room roomState) {
		later := m.old.rooms[id]
		name, restored := changePrefix+"passwords "+string(id), room.secrets
		isNewer := later.created.Equal(room.created) && later.updated.After(m.created)
		if len(later.secrets) > 0 && (isNewer || m.isLaterChange(name)) {
			restored = room.mergePasswords(later)
		}
		if !equalPasswords(restored, room.secrets) {
			m.withdraw(name, id, "earlier passwords")
			changed[id] = restored
		}
		if !equalPasswords(restored, later.secrets) {
			m.passwords[id] = restored
		}
	})
	var rows [][]any
	for id, secrets := range changed {
		encrypted, failed := m.crypt.encryptSecrets(id, secrets)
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
	later.Defined = m.findRestoredDefinition(m.findRoomName(hash), later.Defined)
	merged, expires, ok := m.findBaseCheckpoint(hash, later)
	if !ok {
		return
	}
	isNewer := func(at bridge.Stamp) bool { return m.ancestry.descends || int64(at) > m.created.UnixNano() }
	bans := slices.DeleteFunc(later.Lasting().Banned, func(b bridge.Ban) bool {
		return !isNewer(b.At) || slices.ContainsFunc(merged.Banned, func(o bridge.Ban) bool { return o.At == b.At })
	})
	rekeyed := false
	if later.Decided.Secrets > merged.Decided.Secrets && isNewer(later.Decided.Secrets) && len(later.Secrets) > 0 {
		rekeyed = merged.takePasswords(later)
	}
	if !rekeyed && len(bans) == 0 {
		return
	}
	merged.Banned, merged.Decided.Latest = append(merged.Banned, bans...), max(merged.Decided.Latest, later.Decided.Latest)
	value, _ := json.Marshal(merged) // it was decoded from JSON
	m.added[hash] = &plainTicket{value: value, expires: slices.MaxFunc([]time.Time{expires, t.expires}, time.Time.Compare)}
	m.reportCheckpoint(hash, bans, rekeyed)
}

// findRestoredDefinition returns the passwords that a definition in the replaced store has after the restore. A moderator's
// passwords apply only to the definition that their checkpoint names.
func (m *accessMerge) findRestoredDefinition(room bridge.RoomID, defined map[bridge.Role]string) map[bridge.Role]string {
	restored, differs := m.passwords[room]
	if !differs || len(defined) == 0 || !equalPasswords(defined, m.old.rooms[room].secrets) {
		return defined
	}
	all := map[bridge.Role]string{bridge.Moderator: ""} // an empty map would be decoded as no definition
	maps.Copy(all, convertSecrets[string](restored))
	return all
}

// takePasswords overlays the passwords of a later checkpoint, and reports whether that has changed c.
func (c *checkpoint) takePasswords(later checkpoint) bool {
	own, isRedefined := c.Secrets, !equalPasswords(c.Defined, later.Defined)
	if isRedefined {
		own = later.Defined
	}
	secrets := overlayPasswords(own, later.Secrets, c.Spec.Default)
	if !isRedefined && equalPasswords(secrets, c.Secrets) {
		return false
	}
	c.Secrets, c.Defined, c.Decided.Secrets = secrets, later.Defined, later.Decided.Secrets
	c.Checkpoint.Defined = cmp.Or(c.Checkpoint.Defined, later.Checkpoint.Defined)
	return true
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

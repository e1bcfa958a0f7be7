package store

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// metaRestored names the row of the meta table that holds a restoredBackup.
const metaRestored = "restored backup"

// restoredBackup identifies the backup that was last restored into a store. The JSON form is the stored form.
type restoredBackup struct {
	Location string    `json:"location"`
	Created  time.Time `json:"created"`
}

// ancestry tells whether the replaced store has ever had a record of the backup. Most removals leave no trace after a day,
// but a missing record proves nothing in a new store or in an older copy.
type ancestry struct {
	// descends is set if the backup is an earlier state of the replaced store.
	descends bool
	// shared is the creation time of the newest record that both have. Up to then, their histories are the same.
	shared time.Time
}

func (l ancestry) isRelated() bool { return l.descends || !l.shared.IsZero() }

// hasSeen reports whether the replaced store has had the backup's record that was created at a time, which may be unknown.
func (l ancestry) hasSeen(created time.Time) bool {
	return l.descends || !created.IsZero() && !created.After(l.shared)
}

// A sample identifies a record by its table, its key and its creation time.
type sample struct {
	table, key string
	created    int64
}

// maxSamples is the number of the newest records of each table that are compared.
const maxSamples = 1000

// storeHistory is the evidence of where a store's content comes from.
type storeHistory struct {
	location string
	restored restoredBackup
	since    time.Time // when it was created or last restored
	lastRun  time.Time // of a node; zero: unknown, as after a clean stop on PostgreSQL
	samples  map[sample]bool
}

func (s snapshot) readHistory(ctx context.Context, until time.Time) (h storeHistory, err error) {
	err = s.tx.QueryRowContext(ctx, `SELECT (SELECT COALESCE(MAX(value), '') FROM meta WHERE name = $1),
		(SELECT value FROM meta WHERE name = $2), (SELECT MIN(applied) FROM migrations)`,
		metaLocation, metaRestored).Scan(&h.location, jsonScanner{&h.restored}, timeScanner{&h.since})
	if err != nil {
		return h, err
	}
	err = s.visit(ctx, "leases", `SELECT MAX(expires) FROM (SELECT expires FROM leases WHERE name = $1 UNION ALL SELECT expires FROM open_nodes) AS runs`,
		func(from row) error { return from.Scan(timeScanner{&h.lastRun}) }, lastStop)
	if err == nil {
		h.samples, err = s.readSamples(ctx, until)
	}
	return h, err
}

func (s snapshot) readSamples(ctx context.Context, until time.Time) (map[sample]bool, error) {
	sources := [][3]string{
		{"accounts", "subject", "created"},
		{"rooms", "id", "created"},
		{"meetings", "id", "created"},
		{"invites", "code", "created"},
		{"grants", "id", "issued"},
		{"stream_keys", "id", "created"},
		{"call_routes", "id", "created"},
		{"call_records", "id", "joined"},
	}
	if s.schema.index(invitationsMigration) >= 0 {
		sources = append(sources, [3]string{"attendees", "grant_id", "invited"}, [3]string{"dial_ins", "id", "issued"})
	}
	all := map[sample]bool{}
	for _, from := range sources {
		query := fmt.Sprintf(`SELECT %[2]s, %[3]s FROM %[1]s WHERE %[3]s BETWEEN 1 AND $1 ORDER BY %[3]s DESC LIMIT $2`, from[0], from[1], from[2])
		err := s.visit(ctx, from[0], query, func(r row) error {
			one := sample{table: from[0]}
			err := r.Scan(&one.key, &one.created)
			all[one] = true
			return err
		}, toMicros(until), maxSamples)
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

// recordRestore stores the backup's identity, so that a second restore can rely on the result of this one.
func (m *accessMerge) recordRestore(ctx context.Context) error {
	location, err := scanText(m.tx.QueryRowContext(ctx, `SELECT COALESCE(MAX(value), '') FROM meta WHERE name = $1`, metaLocation))
	if err != nil {
		return err
	}
	value, err := encode(restoredBackup{location, m.created})
	if err == nil {
		_, err = m.tx.ExecContext(ctx, putMeta, metaRestored, value)
	}
	return err
}

func (m *accessMerge) findAncestry(ctx context.Context) error {
	own, err := m.readHistory(ctx, m.created)
	if err != nil {
		return err
	}
	for s := range own.samples {
		if created := time.UnixMicro(s.created); m.old.history.samples[s] && created.After(m.ancestry.shared) {
			m.ancestry.shared = created
		}
	}
	if m.old.history.hasWritten(own.restored, m.ancestry.isRelated()) {
		rolledBack, err := m.isRolledBack(ctx, own)
		if err != nil {
			return err
		}
		m.ancestry.descends = !rolledBack
	}
	if !m.ancestry.descends {
		isEqual, err := m.hasEqualAccess(ctx, own)
		if err != nil {
			return err
		}
		m.report.Unordered = !isEqual
	}
	for id, room := range m.returning {
		if m.ancestry.hasSeen(room.created) {
			m.report.Rooms = append(m.report.Rooms, id)
		}
	}
	return nil
}

// hasEqualAccess reports whether the unchanged backup and the replaced store admit the same users, so that their order does
// not matter. That is the case if no node has run since the backup of a stopped site.
func (m *accessMerge) hasEqualAccess(ctx context.Context, own storeHistory) (bool, error) {
	if !maps.Equal(own.samples, m.old.history.samples) {
		return false, nil
	}
	backup := &replacedStore{report: m.old.report, ring: m.old.ring, history: m.old.history, recordings: m.old.recordings}
	err := backup.readAccess(ctx, m.snapshot)
	return reflect.DeepEqual(backup, m.old), err
}

// hasWritten reports whether a backup was taken from this store, or from the original of its last restore before that
// restore's backup. A backup without a location needs a shared record.
func (h storeHistory) hasWritten(b restoredBackup, sharesRecord bool) bool {
	if h.restored.Location == b.Location && !h.restored.Created.Before(b.Created) {
		return true
	}
	isSamePlace := h.location == b.Location && b.Location != "" || b.Location == "" && sharesRecord
	hasRunSince := h.lastRun.IsZero() || !h.lastRun.Before(b.Created)
	return isSamePlace && !h.since.After(b.Created) && hasRunSince
}

// isRolledBack detects a disk snapshot or a standby from before the backup, which has the original's location. It lacks a
// newer record of a kind that cannot disappear without a trace.
func (m *accessMerge) isRolledBack(ctx context.Context, own storeHistory) (is bool, _ error) {
	hasCalls := false // retention deletes the oldest calls first
	for s := range m.old.history.samples {
		hasCalls = hasCalls || s.table == "call_records"
	}
	for s := range own.samples {
		if time.UnixMicro(s.created).After(m.ancestry.shared) {
			is = is || s.table == "call_records" && hasCalls || m.lacksWithoutTrace(s)
		}
	}
	err := m.visitGrants(ctx, func(c credential) {
		_, exists := m.old.credentials[c.grant.ID]
		_, returns := m.returning[c.grant.Room]
		hasTrace := returns || m.findRevocation(string(c.grant.ID)) != nil || m.old.tickets[m.deletionHash(c.grant.Room)] != nil
		is = is || !exists && !hasTrace && !c.grant.Expired() && c.grant.Issued.After(m.ancestry.shared)
	})
	return is, err
}

// lacksWithoutTrace reports whether the replaced store lacks an account or a kept room that it has not deleted.
func (m *accessMerge) lacksWithoutTrace(s sample) bool {
	switch user, room := bridge.UserID(s.key), bridge.RoomID(s.key); s.table {
	case "accounts":
		isPlaceholder := strings.HasPrefix(s.key, string(persist.PlaceholderUser("")))
		return !isPlaceholder && !m.old.accounts[idText(persist.AccountOf(user))] && m.old.tickets[m.loginHash(user)] == nil
	case "rooms":
		return m.returning[room].keep && m.old.tickets[m.deletionHash(room)] == nil
	}
	return false
}

package store

import (
	"context"
	"database/sql"
	"slices"
)

// table describes how backup, key rotation, export and erasure treat a table. A test fails if a migration creates a
// table that tables does not list.
type table struct {
	name      string
	transient bool   // its rows describe running processes, and are not backed up
	order     string // for a table that refers to itself: an ORDER BY that puts the referenced rows first
	encrypted []encryptedColumn

	// A table has either export and erase, or a reason why it needs neither.
	export     func(*person, context.Context, *sql.Tx) (any, error)
	erase      func(*DB, context.Context, *sql.Tx, *person) ([]step, error)
	impersonal string
}

// encryptedColumn is a column whose values are empty, or encrypted for the location place + key.
type encryptedColumn struct {
	name  string
	key   string // a unique text column
	place string
}

// tables lists all tables, in the order of erasure. Accounts and rooms follow the records that are found through them, so
// that an interrupted erasure can be repeated.
func tables() []table {
	return []table{
		{name: "meta", impersonal: "keys, settings and times; see writeKeys"},
		{name: "messages", export: (*person).exportMessages, erase: (*DB).eraseMessages},
		{name: "chats", impersonal: "a counter per room"},
		{name: "favorites", export: (*person).exportFavorites, erase: eraseByAccount(
			`SELECT meeting FROM favorites WHERE account = $1`, `DELETE FROM favorites WHERE account = $1 AND meeting = $2`)},
		{name: "stream_keys", export: (*person).exportStreamKeys, erase: (*DB).eraseStreamKeys},
		{name: "grants", export: (*person).exportGrants, erase: (*DB).eraseGrants},
		{name: "meetings", order: `series IS NOT NULL`, export: (*person).exportMeetings, erase: (*DB).eraseMeetings},
		{name: "attendees", export: (*person).exportAttendance, erase: (*DB).eraseAttendance},
		{name: "calendar", impersonal: "derived from meetings and attendees"},
		{
			name: "streaming_targets", encrypted: []encryptedColumn{{"destination", "id", "streaming target "}},
			export: (*person).exportStreamingTargets, erase: eraseByAccount(`SELECT id`+ownedStreamingTargets, `DELETE`+ownedStreamingTargets+` AND id = $2`),
		},
		{name: "rooms", encrypted: []encryptedColumn{{"secrets", "id", "room "}}, export: (*person).exportRooms, erase: (*DB).eraseRooms},
		{name: "invites", export: (*person).exportInvites, erase: eraseByAccount(
			`SELECT code FROM invites WHERE creator = $1 OR updated_by = $1`, `UPDATE invites SET
			creator = CASE WHEN creator = $1 THEN '' ELSE creator END, updated_by = CASE WHEN updated_by = $1 THEN '' ELSE updated_by END
			WHERE code = $2`)},
		{name: "dial_ins", encrypted: []encryptedColumn{{"pin", "id", "dial-in "}}, impersonal: "numbers of rooms, which are deleted with a stored room"},
		{name: "call_routes", encrypted: []encryptedColumn{{"body", "id", "call route "}}, impersonal: "the operator's trunks and rules"},
		{name: "letters", export: (*person).exportLetters, erase: (*DB).eraseLetters},
		{name: "mails", export: (*person).exportMails, erase: (*DB).eraseMails},
		{name: "tickets", encrypted: []encryptedColumn{{"value", "hash", "ticket "}}, impersonal: "sessions expire; bans and revocations must outlast an erasure"},
		{name: "peerings", impersonal: "rooms and servers"},
		{name: "acme_files", encrypted: []encryptedColumn{{"value", "name", "acme "}}, impersonal: "the operator's certificates"},
		{name: "webhook_rooms", impersonal: "a counter per room"},
		{name: "webhook_instances", impersonal: "rooms and leases"},
		{name: "webhook_entries", impersonal: "the state of running rooms; a participant's row is deleted when it leaves"},
		{name: "webhook_queues", impersonal: "rooms and receivers"},
		{name: "webhook_events", export: (*person).exportWebhookEvents, erase: (*DB).eraseWebhookEvents},
		{name: "recordings", export: (*person).exportRecordings, erase: eraseByAccount(
			`SELECT id FROM recordings WHERE account = $1 OR owner = $1`, `UPDATE recordings SET
			user_id = CASE WHEN account = $1 THEN '' ELSE user_id END, user_name = CASE WHEN account = $1 THEN '' ELSE user_name END,
			account = CASE WHEN account = $1 THEN '' ELSE account END, owner = CASE WHEN owner = $1 THEN '' ELSE owner END
			WHERE id = $2`)},
		{name: "recording_notes", export: (*person).exportNotes, erase: (*DB).eraseNotes},
		{name: "recording_links", export: (*person).exportShares, erase: eraseByAccount(
			`SELECT DISTINCT recording FROM recording_links WHERE account = $1`, `DELETE FROM recording_links WHERE account = $1 AND recording = $2`)},
		{name: "call_records", export: (*person).exportCalls, erase: (*DB).eraseCalls},
		{name: "call_terms", impersonal: "derived from call_records, and deleted with them"},
		{name: "client_counts", impersonal: "counts by dialect, client program and day"},
		{name: "accounts", export: (*person).exportAccounts, erase: eraseByAccount(
			`SELECT id FROM accounts WHERE id = $1`, `DELETE FROM accounts WHERE id = $1 AND id = $2`)},
		{name: "erasures", impersonal: "hashes of users, guests' names and call records, for a day"},
		{name: "cluster_members", transient: true, impersonal: "nodes"},
		{name: "room_definitions", impersonal: "names of the operator's rooms"},
		{name: "node_rooms", transient: true, encrypted: []encryptedColumn{{"body", "id", "node rooms "}}, impersonal: "the operator's rooms"},
		{name: "open_nodes", transient: true, impersonal: "nodes"},
		{name: "room_epochs", transient: true, impersonal: "a counter per room"},
		{name: "leases", transient: true, impersonal: "nodes"},
	}
}

// tableNamed returns the description of a table. A table of a newer version has only its name.
func tableNamed(name string) table {
	all := tables()
	if i := slices.IndexFunc(all, func(t table) bool { return t.name == name }); i >= 0 {
		return all[i]
	}
	return table{name: name}
}

// Count is the number of records in a table.
type Count struct {
	Table   string `json:"table"`
	Records int64  `json:"records"`
}

// Counts lists the tables that have records.
type Counts []Count

// Total returns the number of records in all tables.
func (c Counts) Total() (n int64) {
	for _, one := range c {
		n += one.Records
	}
	return n
}

func (c *Counts) add(table string, records int64) {
	if records > 0 && table != "meta" {
		*c = append(*c, Count{table, records})
	}
}

// dataTables returns the tables of a schema whose rows a backup contains.
func (s schema) dataTables() []string {
	return slices.DeleteFunc(s.tableNames(), func(name string) bool { return tableNamed(name).transient })
}

// backupTables returns the tables that have a section in a backup. An older version cannot know that a newer table is
// transient, so it writes and expects a section for every table but these two.
func (s schema) backupTables() []string {
	return slices.DeleteFunc(s.tableNames(), func(name string) bool { return name == "open_nodes" || name == "leases" })
}

func countRecords(ctx context.Context, tx *sql.Tx, s schema) (all Counts, err error) {
	for _, name := range s.dataTables() {
		n, err := count(ctx, tx, `SELECT COUNT(*) FROM `+name)
		if err != nil {
			return nil, err
		}
		all.add(name, int64(n))
	}
	return all, nil
}

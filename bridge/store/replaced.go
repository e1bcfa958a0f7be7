package store

import (
	"bytes"
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// A restore does not give back the access that the replaced store has withdrawn. The files replaced*.go read that store
// before its tables are dropped, and change the loaded backup in the same transaction. They work with the schema of every
// release on both sides, and their number of queries depends only on the number of changes, in batches.

// Reasons for RestoreReport.Unread.
var (
	ErrNothingReplaced = errors.New("there was no store to replace")
	ErrOtherSite       = errors.New("the replaced store was created with another key than the backup's")
)

// RestoreReport describes how a restored store differs from its backup, and from the store that it has replaced.
type RestoreReport struct {
	// Unread is the reason why no revocation was kept: ErrNothingReplaced, ErrOtherSite, ErrWrongKey or a read error.
	Unread error
	// Damaged counts the replaced store's values that could not be decrypted. They may have been revocations.
	Damaged int
	// Unordered is set if the replaced store is not known to be newer than the backup, and differs from it; see ancestry.
	Unordered bool

	Kept []Withdrawal
	// KeptOthers counts further revocations. They are stored under a hash of the token, sign-in or link that they end.
	KeptOthers int

	Rooms      []bridge.RoomID // that were deleted or cancelled, and exist again
	Erased     []bridge.UserID // whose data exists again
	Recordings []LostRecording
}

// A Withdrawal is access that the backup had, and that the restored store refuses. It contains no secret.
type Withdrawal struct {
	Room bridge.RoomID // may be empty
	What string        // such as "invitee ann@example.org"
}

// A LostRecording has an entry in the replaced store, but none in the backup. Its files remain.
type LostRecording struct {
	ID       string
	Room     bridge.RoomID
	Location string // may be empty
}

// Report returns the details of a successful Restore.
func (b *Backup) Report() RestoreReport { return b.report }

// snapshot reads a store of any release.
type snapshot struct {
	tx     *sql.Tx
	schema schema
	tables []string
	crypt  encrypter
}

func newSnapshot(ctx context.Context, db *DB, tx *sql.Tx) (snapshot, error) {
	s, err := readSchema(ctx, db.engine, tx)
	return snapshot{tx, s, s.tableNames(), db.crypt}, err
}

// visit calls f with each row of a query, unless the schema lacks the table.
func (s snapshot) visit(ctx context.Context, table, query string, f func(row) error, args ...any) error {
	if !slices.Contains(s.tables, table) {
		return nil
	}
	_, err := collect(ctx, s.tx, func(r row) (struct{}, error) { return struct{}{}, f(r) }, query, args...)
	if err != nil {
		return fmt.Errorf("table %s: %w", table, err)
	}
	return nil
}

// invitationsMigration has added the grants of attendees and dial-in PINs.
const invitationsMigration = 10

// selectSince returns columns, or their defaults if the schema lacks their migration.
func (s snapshot) selectSince(migration int64, columns, defaults string) string {
	if s.schema.index(migration) < 0 {
		return defaults
	}
	return columns
}

// replacedStore is the part of a store that decides who is admitted. It has one small value for each record.
type replacedStore struct {
	report      RestoreReport
	ring        keyring
	history     storeHistory
	tickets     map[string]*plainTicket // by hash
	accounts    map[string]bool         // by ID
	rooms       map[bridge.RoomID]roomState
	meetings    map[string]meetingState // by ID
	attendees   map[attendeeKey]attendeeState
	invites     map[persist.InviteCode]inviteState
	credentials map[bridge.GrantID]credential
	recordings  map[string]LostRecording // by ID
}

// readReplaced reads the store that the backup is about to replace. It succeeds also if that store is unreadable.
func (b *Backup) readReplaced(ctx context.Context, db *DB, tx *sql.Tx) (*replacedStore, error) {
	r := &replacedStore{}
	if db.isSQLite() {
		r.report.Unread = r.read(ctx, db, tx, b)
		return r, ctx.Err()
	}
	if err := execAll(ctx, tx, `SAVEPOINT replaced`); err != nil { // PostgreSQL aborts a transaction at its first error
		return nil, err
	}
	r.report.Unread = r.read(ctx, db, tx, b)
	return r, execAll(ctx, tx, `ROLLBACK TO replaced`, `RELEASE replaced`)
}

func (r *replacedStore) read(ctx context.Context, db *DB, tx *sql.Tx, b *Backup) error {
	s, err := newSnapshot(ctx, db, tx)
	if err != nil || len(s.schema) == 0 {
		return cmp.Or(err, ErrNothingReplaced)
	}
	recordingsErr := r.readRecordings(ctx, s) // they need no key
	s.crypt.keys = slices.Concat(s.crypt.keys, b.keys)
	if _, r.ring, err = s.crypt.readKeys(ctx, tx); err != nil {
		return cmp.Or(recordingsErr, err)
	}
	if !bytes.Equal(r.ring.Hash, b.header.Keyring.Hash) {
		return ErrOtherSite
	}
	if r.history, err = s.readHistory(ctx, b.Created()); err != nil {
		return err
	}
	return cmp.Or(r.readAccess(ctx, s), recordingsErr)
}

func (r *replacedStore) readAccess(ctx context.Context, s snapshot) error {
	for _, read := range []func(context.Context, snapshot) error{
		r.readTickets, r.readAccounts, r.readRooms, r.readMeetings, r.readAttendees, r.readInvites, r.readCredentials,
	} {
		if err := read(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

func (r *replacedStore) readRecordings(ctx context.Context, s snapshot) error {
	r.recordings = map[string]LostRecording{}
	return s.visit(ctx, "recordings", `SELECT id, room, COALESCE(location, '') FROM recordings WHERE phase <> 'deleted'`, func(from row) error {
		var rec LostRecording
		if err := from.Scan(&rec.ID, &rec.Room, &rec.Location); err != nil {
			return err
		}
		r.recordings[rec.ID] = rec
		return nil
	})
}

func (r *replacedStore) readAccounts(ctx context.Context, s snapshot) error {
	r.accounts = map[string]bool{}
	return s.visit(ctx, "accounts", `SELECT id FROM accounts`, func(from row) error {
		id, err := scanText(from)
		r.accounts[id] = true
		return err
	})
}

// accessMerge applies the withdrawals of a replaced store to a loaded backup.
type accessMerge struct {
	snapshot // of the backup
	old      *replacedStore
	report   *RestoreReport
	created  time.Time // of the backup
	now      time.Time
	ancestry ancestry

	own        map[string]*plainTicket     // the backup's tickets
	added      map[string]*plainTicket     // the tickets to write
	returning  map[bridge.RoomID]roomState // the backup's rooms that the replaced store lacks
	cancelled  map[bridge.RoomID]time.Time // when the replaced store has cancelled a meeting of the backup
	organizers map[string]string           // calendar owners, by the ID of a meeting
	roomNames  map[string]bridge.RoomID    // by hash

	passwords map[bridge.RoomID]map[bridge.Role]bridge.Secret // restored ones that differ from the replaced store's
}

// keepWithdrawals changes the loaded backup, which must already have the configured key, and sets its report.
func (b *Backup) keepWithdrawals(ctx context.Context, db *DB, tx *sql.Tx, old *replacedStore) error {
	s, err := newSnapshot(ctx, db, tx)
	if err != nil {
		return err
	}
	s.crypt.ring, b.report = b.header.Keyring, old.report
	m := &accessMerge{snapshot: s, old: old, report: &b.report, created: b.Created(), now: time.Now(), added: map[string]*plainTicket{}}
	steps := []func(context.Context) error{m.findLostRecordings, m.recordRestore}
	if old.report.Unread == nil {
		steps = append(steps, m.readOwnTickets, m.findReturningRooms, m.findAncestry, m.keepPasswords, m.findCancellations,
			m.keepAttendees, m.keepInvites, m.keepCredentials, m.keepUsers, m.readRoomNames, m.keepTickets,
			func(ctx context.Context) error { return m.keepIdentity(ctx, &b.header.Keyring) })
	}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return fmt.Errorf("cannot keep the revocations of the replaced store: %w", err)
		}
	}
	slices.Sort(b.report.Rooms)
	slices.Sort(b.report.Erased)
	slices.SortFunc(b.report.Kept, func(x, y Withdrawal) int { return cmp.Or(cmp.Compare(x.Room, y.Room), cmp.Compare(x.What, y.What)) })
	b.report.Kept = slices.Compact(b.report.Kept) // a ban has several pieces of evidence, in several records
	return nil
}

func (m *accessMerge) reportKept(room bridge.RoomID, what string) {
	m.report.Kept = append(m.report.Kept, Withdrawal{room, what})
}

func (m *accessMerge) findLostRecordings(ctx context.Context) error {
	err := m.visit(ctx, "recordings", `SELECT id FROM recordings`, func(from row) error {
		id, err := scanText(from)
		delete(m.old.recordings, id)
		return err
	})
	for _, rec := range m.old.recordings {
		m.report.Recordings = append(m.report.Recordings, rec)
	}
	slices.SortFunc(m.report.Recordings, func(x, y LostRecording) int { return cmp.Or(cmp.Compare(x.Room, y.Room), cmp.Compare(x.ID, y.ID)) })
	return err
}

// keepIdentity keeps an identity key that has replaced the backup's, which may have leaked. The first start of an unrelated
// store also pins a key.
func (m *accessMerge) keepIdentity(ctx context.Context, ring *keyring) error {
	later := m.old.ring
	if !m.ancestry.isRelated() || !later.Pinned.After(m.created) || bytes.Equal(later.Identity, ring.Identity) {
		return nil
	}
	*ring = later
	m.reportKept("", "tokens of the previous identity key")
	return writeKeyring(ctx, m.tx, m.crypt.keys[0], later)
}

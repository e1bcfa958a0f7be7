package store

import (
	"context"
	"database/sql"
	"errors"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

const (
	copyInterval = 10 * time.Second
	// maxCopyAge must be less than the time for which gate.Revocations.RetireGrant stores a revocation.
	maxCopyAge = 12 * time.Hour
	// A ticket without a kind may be a revocation if its encrypted size is at most maxRevocationSize.
	maxRevocationSize = 320
	maxCopiedTickets  = 200_000
	// generationTicket is the ticket that gate.Revocations changes after every revocation.
	generationTicket bridge.Secret = "revocation/generation"
)

// accessCopy is a snapshot of the records that decide joins. Its maps are never modified.
type accessCopy struct {
	at         time.Time // when the oldest part was read; zero: there is no copy
	peers      []Peer
	generation string
	tickets    map[string]copiedTicket // by hash; includes all revocations
	records    map[recordKey]ownedRecord
}

type copiedTicket struct {
	encrypted string
	expires   time.Time
}

// ownedRecord is a record with the room that it belongs to.
type ownedRecord struct {
	room  bridge.RoomID
	value any // nil for a record that does not exist
}

func grantKey(room bridge.RoomID, id bridge.GrantID) recordKey {
	return recordKey{kindGrant, string(id) + " " + string(room)}
}

func (c *accessCopy) find(key recordKey, crypt encrypter) (value any, known bool, err error) {
	if time.Since(c.at) > maxCopyAge || len(c.tickets) > maxCopiedTickets {
		return nil, false, nil
	}
	if _, copied := c.records[recordKey{kindRoom, key.ID}]; copied && key.Kind == kindShare {
		value, err = c.shareRoom(bridge.RoomID(key.ID))
		return value, true, err
	}
	if key.Kind != kindRevocation {
		r, known := c.records[key]
		return r.value, known, nil
	}
	if t, ok := c.tickets[key.ID]; ok {
		value, err = crypt.decrypt("ticket "+key.ID, t.encrypted)
	}
	return value, true, err
}

// withoutCopied deletes the rooms that need no copying from a list.
func (c *accessCopy) withoutCopied(rooms []bridge.RoomID) []bridge.RoomID {
	return slices.DeleteFunc(rooms, func(id bridge.RoomID) bool {
		_, copied := c.records[recordKey{kindRoom, string(id)}]
		return copied || checkText(string(id)) != nil
	})
}

// Refresh copies the records of new rooms, and all records if the copy is older than copyInterval. Call it every
// second. After an error, the previous copy stays in use.
func (f *Fallback) Refresh(ctx context.Context) error {
	f.refreshing.Lock()
	defer f.refreshing.Unlock()
	f.expireUnstored()
	if f.mayLackRevocations() {
		if err := f.restoreRevocations(ctx); err != nil {
			f.copyFromPeers(ctx)
			return err
		}
	}
	return f.copyRecords(ctx)
}

// copyRecords requires f.refreshing.
func (f *Fallback) copyRecords(ctx context.Context) error {
	rooms, peers := f.cfg.Rooms(), f.cfg.Peers()
	next := f.copied // only Refresh writes it
	whole := time.Since(next.at) >= copyInterval || !slices.Equal(peers, next.peers)
	if whole {
		next.at, next.peers, next.records = time.Now(), peers, map[recordKey]ownedRecord{}
	}
	rooms = next.withoutCopied(rooms)
	if !whole && len(rooms) == 0 {
		return nil
	}
	next.records = maps.Clone(next.records)
	started := time.Now()
	err := f.readTx(ctx, "room", func(ctx context.Context, tx *sql.Tx) error {
		for ids := range slices.Chunk(rooms, maxPage) {
			if err := f.copyRooms(ctx, tx, ids, next.records); err != nil {
				return err
			}
		}
		if !whole {
			return nil
		}
		return f.copyRevocations(ctx, tx, &next)
	})
	if err != nil {
		f.copyFromPeers(ctx)
		return err
	}
	if !f.mayLackRevocations() { // otherwise the next call needs the previous copy
		f.installCopy(next, started)
	}
	return nil
}

func (f *Fallback) installCopy(next accessCopy, started time.Time) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if next.generation != f.copied.generation {
		// Other nodes need time to copy a revocation, but this node responds from its own copy meanwhile.
		maps.DeleteFunc(f.written, func(_ string, w timedValue) bool { return w.at.Before(started) })
	}
	if len(next.tickets) > maxCopiedTickets && len(f.copied.tickets) <= maxCopiedTickets {
		f.log.Warn("too many revocations to copy; joins that need the database will fail during an outage", "limit", maxCopiedTickets)
	}
	f.copied = next
}

// copyRevocations reads the revocations if there has been a new one.
func (f *Fallback) copyRevocations(ctx context.Context, tx *sql.Tx, to *accessCopy) error {
	var generation string
	err := tx.QueryRowContext(ctx, `SELECT value FROM tickets WHERE hash = $1`, f.crypt.hash(generationTicket)).Scan(&generation)
	if errors.Is(err, sql.ErrNoRows) {
		return nil
	}
	if err != nil || generation == to.generation {
		return err
	}
	to.generation, to.tickets = generation, map[string]copiedTicket{}
	_, err = collect(ctx, tx, func(r row) (none struct{}, err error) {
		var hash string
		var t copiedTicket
		err = r.Scan(&hash, &t.encrypted, timeScanner{&t.expires})
		to.tickets[hash] = t
		return none, err
	}, `SELECT hash, value, expires FROM tickets WHERE kind IN ($1, $2) OR kind = '' AND LENGTH(value) <= $3 LIMIT $4`,
		string(persist.TicketRevocation), string(persist.TicketExemption), maxRevocationSize, maxCopiedTickets+1)
	return err
}

func (f *Fallback) copyRooms(ctx context.Context, tx *sql.Tx, ids []bridge.RoomID, to map[recordKey]ownedRecord) error {
	var args []any
	for _, id := range ids {
		args = append(args, string(id))
		to[recordKey{kindRoom, string(id)}], to[recordKey{kindMeeting, string(id)}] = ownedRecord{room: id}, ownedRecord{room: id}
	}
	in := ` IN (` + placeholders(1, len(ids)) + `)`
	stored, err := collect(ctx, tx, f.scanRoom, `SELECT `+roomColumns+` FROM rooms WHERE id`+in, args...)
	if err != nil {
		return err
	}
	for _, r := range stored {
		to[recordKey{kindRoom, string(r.Spec.ID)}] = ownedRecord{r.Spec.ID, newRoomRecord(persist.Meeting{Room: r})}
	}
	scheduled, err := collect(ctx, tx, func(r row) (*persist.Meeting, error) {
		m, err := f.scanMeeting(r)
		return &m, err
	}, `SELECT `+meetingColumns+` FROM `+meetingTables+` WHERE series IS NULL AND meetings.room`+in+` ORDER BY meetings.created, meetings.id`, args...)
	if err := errors.Join(err, readAttendees(ctx, tx, persist.MaxAttendees, scheduled...)); err != nil {
		return err
	}
	for _, m := range slices.Backward(scheduled) { // OfRoom returns the first
		to[recordKey{kindMeeting, string(m.Room.Spec.ID)}] = ownedRecord{m.Room.Spec.ID, newRoomRecord(*m)}
	}
	codes, err := collect(ctx, tx, scanInvite, `SELECT `+inviteColumns+` FROM invites WHERE room`+in, args...)
	if err != nil {
		return err
	}
	for _, i := range codes {
		to[recordKey{kindInvite, i.Code.String()}] = ownedRecord{i.Room, i}
	}
	return f.copyGrants(ctx, tx, args, to)
}

// copyGrants copies the links and codes of rooms, with their tickets.
func (f *Fallback) copyGrants(ctx context.Context, tx *sql.Tx, rooms []any, to map[recordKey]ownedRecord) error {
	now := time.Now()
	listed := listedGrant + ` AND room IN (` + placeholders(3, len(rooms)) + `)`
	args := append([]any{toMicros(now), toMicros(now.Add(-expiredGrantLife))}, rooms...)
	found, err := collect(ctx, tx, scanGrant, selectGrants+listed, args...)
	if err != nil || len(found) == 0 {
		return err
	}
	for _, g := range found {
		to[grantKey(g.Room, g.ID)] = ownedRecord{g.Room, g}
	}
	_, err = collect(ctx, tx, func(r row) (hash string, err error) {
		var encrypted string
		var ticket ownedRecord
		if err = r.Scan(&hash, &encrypted, &ticket.room); err == nil {
			ticket.value, err = f.crypt.decrypt("ticket "+hash, encrypted)
		}
		to[recordKey{kindTicket, hash}] = ticket
		return hash, err
	}, `SELECT hash, value, room FROM tickets JOIN (SELECT ticket, room FROM grants WHERE `+listed+`) AS listed ON hash = ticket`, args...)
	return err
}

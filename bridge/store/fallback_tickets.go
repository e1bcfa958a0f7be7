package store

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// Limits of the tickets that a node holds in memory. Beyond them, Put returns the database's error.
const (
	maxUnstoredLife  = 2 * time.Minute
	maxUnstoredBytes = 16 << 20
	unstoredOverhead = 200 // bytes per ticket
)

// Tickets implements persist.Store. During an outage, the short-lived tickets of joins and sessions are held in memory.
// Any node can redeem them until the outage ends, and this node also afterwards.
func (f *Fallback) Tickets() persist.Tickets { return fallbackTickets{f} }

type fallbackTickets struct{ *Fallback }

// Put implements persist.Tickets.
func (f fallbackTickets) Put(ctx context.Context, kind persist.TicketKind, ticket bridge.Secret, value []byte, expires time.Time) error {
	err := f.runQuery(ctx, func(ctx context.Context) error { return f.DB.Tickets().Put(ctx, kind, ticket, value, expires) })
	hash := f.crypt.hash(ticket)
	f.mu.Lock()
	defer f.mu.Unlock()
	if err != nil && time.Until(expires) > maxUnstoredLife {
		return err // an earlier value stays valid
	}
	f.deleteUnstored(hash)
	limit := maxUnstoredBytes
	if kind == persist.TicketTokenPart { // a few large parts must not exclude the other joins
		limit /= 2
	}
	if !isOutage(err) || f.unstoredBytes >= limit {
		return err
	}
	f.unstored[hash] = timedValue{slices.Clone(value), expires}
	f.unstoredBytes += unstoredOverhead + len(value)
	return nil
}

// Get implements persist.Tickets.
func (f fallbackTickets) Get(ctx context.Context, ticket bridge.Secret) ([]byte, error) {
	return f.readTicket(ctx, kindTicket, ticket, f.DB.Tickets().Get)
}

// Take implements persist.Tickets.
func (f fallbackTickets) Take(ctx context.Context, ticket bridge.Secret) ([]byte, error) {
	return f.readTicket(ctx, kindTake, ticket, f.DB.Tickets().Take)
}

func (f *Fallback) readTicket(ctx context.Context, kind string, ticket bridge.Secret, read func(context.Context, bridge.Secret) ([]byte, error)) ([]byte, error) {
	key := recordKey{kind, f.crypt.hash(ticket)}
	f.mu.Lock()
	value, ok := f.findUnstored(key)
	f.mu.Unlock()
	if kind == kindTake {
		defer f.CopyTicket(ticket, nil, 0)
	}
	if !ok {
		return readOrFind(ctx, f, key, func(ctx context.Context) ([]byte, error) { return read(ctx, ticket) })
	}
	_ = f.runQuery(ctx, func(ctx context.Context) error { // Take must also delete an older value in the database
		_, err := read(ctx, ticket)
		return err
	})
	return value, nil
}

// copyPrefix separates the copies of stored tickets from the other keys of Fallback.unstored.
const copyPrefix = "copy "

// CopyTicket keeps a stored ticket readable if an outage starts within life. A life of 0 deletes the copy. The caller
// must do that when it learns that another node has redeemed the ticket.
func (f *Fallback) CopyTicket(ticket bridge.Secret, value []byte, life time.Duration) {
	key := copyPrefix + f.crypt.hash(ticket)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.deleteUnstored(key)
	if life > 0 && f.unstoredBytes < maxUnstoredBytes/2 { // the other half is for the joins during an outage
		f.unstored[key] = timedValue{slices.Clone(value), time.Now().Add(life)}
		f.unstoredBytes += unstoredOverhead + len(value)
	}
}

// findHeldTicket returns an unstored ticket, or else the copy of a stored one. It requires f.mu.
func (f *Fallback) findHeldTicket(key recordKey) ([]byte, bool) {
	copied, isCopied := f.findUnstored(recordKey{key.Kind, copyPrefix + key.ID})
	value, isUnstored := f.findUnstored(key)
	if isUnstored {
		return value, true
	}
	return copied, isCopied
}

// findUnstored requires f.mu.
func (f *Fallback) findUnstored(key recordKey) ([]byte, bool) {
	t := f.unstored[key.ID]
	if key.Kind == kindTake {
		f.deleteUnstored(key.ID)
	}
	return t.value, (key.Kind == kindTicket || key.Kind == kindTake) && time.Now().Before(t.at)
}

// deleteUnstored requires f.mu.
func (f *Fallback) deleteUnstored(hash string) {
	if t, ok := f.unstored[hash]; ok {
		f.unstoredBytes -= unstoredOverhead + len(t.value)
		delete(f.unstored, hash)
	}
}

func (f *Fallback) expireUnstored() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for hash, t := range f.unstored {
		if time.Now().After(t.at) {
			f.deleteUnstored(hash)
		}
	}
}

// Revocations returns the tickets for gate.Revocations. Their Put succeeds only if the database has stored the value.
func (f *Fallback) Revocations() persist.Tickets { return fallbackRevocations{tickets{f.DB}, f} }

type fallbackRevocations struct {
	tickets
	f *Fallback
}

// Put implements persist.Tickets.
func (s fallbackRevocations) Put(ctx context.Context, kind persist.TicketKind, ticket bridge.Secret, value []byte, expires time.Time) error {
	if len(s.crypt.encrypt("ticket "+s.crypt.hash(ticket), value)) > maxRevocationSize {
		return bridge.Errorf(bridge.Internal, "cannot store the revocation: the record is too large")
	}
	if err := s.tickets.Put(ctx, kind, ticket, value, expires); err != nil {
		return err
	}
	if ticket != generationTicket {
		hash := s.crypt.hash(ticket)
		s.f.addRevocation(hash, value)
		s.f.requestPeers(ctx, peerRequest{recordKey{kindRevoke, hash}, value}) // a node that misses it copies it within copyInterval
	}
	return nil
}

// Get implements persist.Tickets.
func (s fallbackRevocations) Get(ctx context.Context, ticket bridge.Secret) ([]byte, error) {
	read := func(ctx context.Context) ([]byte, error) { return s.tickets.Get(ctx, ticket) }
	if ticket == generationTicket { // all nodes poll it, and would query each other throughout an outage
		return read(ctx)
	}
	hash := s.crypt.hash(ticket)
	value, err := readOrFind(ctx, s.f, recordKey{kindRevocation, hash}, read)
	if s.f.mayLackRevocations() {
		return s.f.preferKnownRevocation(hash, value, err)
	}
	return value, err
}

// GetAll returns the stored ones of at least one ticket, in one round trip. It does not use the copies, so after an error
// the caller must use Get.
func (s fallbackRevocations) GetAll(ctx context.Context, all []bridge.Secret) (map[bridge.Secret][]byte, error) {
	if s.f.cfg.Down() {
		return nil, bridge.Errorf(bridge.Unavailable, "the database is unavailable")
	}
	var hashes []any
	names := map[string]bridge.Secret{}
	for _, ticket := range all {
		hash := s.crypt.hash(ticket)
		hashes = append(hashes, hash)
		names[hash] = ticket
	}
	found, err := s.readTickets(ctx, hashes...)
	if err != nil {
		return nil, err
	}
	if s.f.mayLackRevocations() {
		return nil, bridge.Errorf(bridge.Unavailable, "the database has just failed over")
	}
	values := map[bridge.Secret][]byte{}
	for hash, encrypted := range found {
		values[names[hash]], err = s.crypt.decrypt("ticket "+hash, encrypted)
		if err != nil {
			return nil, err
		}
	}
	return values, nil
}

package gate

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

const (
	// grantCheckTimeout is how long a join waits for the store before it relies on the next sweep.
	grantCheckTimeout = time.Second
	// maxKnownRevoked is the number of revoked grants and issuers that a node caches for an outage of the store.
	maxKnownRevoked = 10_000
	// retiredLife is how long RetireGrant stores a revocation. It must outlast tickets, and a node's loss of the store.
	retiredLife = 24 * time.Hour
)

// grantTicket returns the ticket that stores the revocation of a grant or an issuer; see revocationTicket.
func grantTicket(name string) bridge.Secret {
	if user, ok := strings.CutPrefix(name, loginNamePrefix); ok {
		return revocationTicket(bridge.UserID(user))
	}
	sum := sha256.Sum256([]byte(name))
	return bridge.Secret("revocation/grant/" + hex.EncodeToString(sum[:]))
}

// revocableNames returns the names under which a grant can be revoked.
func revocableNames(g bridge.Grant) (names []string) {
	if g.ID != "" && g.Kind != bridge.GrantPassword {
		names = append(names, string(g.ID))
	}
	if g.Kind == bridge.GrantToken && g.Room != "" {
		names = append(names, string(IDInRoom(g)))
	}
	if g.Issuer != "" {
		names = append(names, strings.Split(g.Issuer, bridge.IssuerSeparator)...)
	}
	if IsOfSignIn(g) {
		names = append(names, loginNamePrefix+g.Holder)
	}
	return slices.Compact(names) // a sign-in is its own issuer
}

// sessionNames returns the names under which a session can be revoked. A token is also a login, which no connection
// watches while the session is detached.
func sessionNames(s bridge.LocalSession) []string {
	names := revocableNames(s.Grant)
	if s.Detached && s.Grant.Kind == bridge.GrantToken {
		names = append(names, loginNamePrefix+string(s.User))
	}
	return names
}

// RevokeGrant revokes the grants that have id as their ID or Issuer and were issued up to now. A grant without an issue
// time stays revoked forever. All nodes refuse them immediately, and end their sessions within SweepInterval.
func (r *Revocations) RevokeGrant(ctx context.Context, id bridge.GrantID) error {
	return r.revokeGrantFor(ctx, id, revocationLife)
}

// IDInRoom returns the name under which RevokeInRoom revokes a token's grant.
func IDInRoom(g bridge.Grant) bridge.GrantID { return g.ID + "@" + bridge.GrantID(g.Room) }

// RevokeInRoom revokes the tokens that have the ID and Room of g and were issued before a time, which may be in the
// future. Tokens without an issue time are refused for DefaultRefuseUndated.
func (r *Revocations) RevokeInRoom(ctx context.Context, g bridge.Grant, before time.Time) error {
	if r == nil {
		return bridge.Errorf(bridge.NotSupported, "cannot revoke tokens: no store is configured")
	}
	name := string(IDInRoom(g))
	rec, err := r.store(ctx, grantTicket(name), func() time.Time { return before.Add(-time.Nanosecond) }, DefaultRefuseUndated, revocationLife)
	if err == nil {
		r.cacheRevoked(name, rec)
	}
	return err
}

// RetireGrant is RevokeGrant for a credential that is deleted, deactivated or replaced. The record only has to end the
// existing sessions and tickets, so it expires.
func (r *Revocations) RetireGrant(ctx context.Context, id bridge.GrantID) error {
	return r.revokeGrantFor(ctx, id, retiredLife)
}

// RevokedAt returns the time of an issuer's latest revocation, or the zero time.
func (r *Revocations) RevokedAt(ctx context.Context, issuer string) (time.Time, error) {
	if r == nil || issuer == "" {
		return time.Time{}, nil
	}
	rec, err := r.loadGrant(ctx, nil, issuer)
	return rec.At, err
}

// RestoreIssuer moves an issuer's revocation back to an earlier time, so that the grants which it has issued since are
// valid again. The zero time restores all of them.
func (r *Revocations) RestoreIssuer(ctx context.Context, issuer string, earlier time.Time) error {
	rec, expires := revocation{At: earlier}, time.Now().Add(revocationLife)
	if !earlier.IsZero() {
		rec.UndatedUntil = expires
	}
	data, err := json.Marshal(rec)
	if err != nil {
		return err
	}
	if err := r.tickets().Put(ctx, persist.TicketRevocation, grantTicket(issuer), data, expires); err != nil {
		return err
	}
	r.cacheRevoked(issuer, rec)
	return r.tickets().Put(ctx, persist.TicketRevocation, generationTicket, []byte(rand.Text()), expires)
}

func (r *Revocations) revokeGrantFor(ctx context.Context, id bridge.GrantID, life time.Duration) error {
	if r == nil || id == "" {
		return nil
	}
	rec, err := r.store(ctx, grantTicket(string(id)), time.Now, life, life)
	if err == nil {
		r.cacheRevoked(string(id), rec)
	}
	return err
}

// Guard makes a node's rooms refuse revoked grants, and makes Run end the node's sessions that have one.
func (r *Revocations) Guard(l *bridge.Local) {
	l.CheckGrants(r.CheckGrant)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.guarded = append(r.guarded, l)
}

// CheckGrant returns Forbidden with the cause ErrRevoked if a grant or its issuer is revoked. While the store is
// unavailable, it knows only the revocations that this node has seen; the first sweep afterwards applies the others.
// Any other error means that the grant could not be confirmed, which refuses a new join but ends no session.
func (r *Revocations) CheckGrant(ctx context.Context, g bridge.Grant) error {
	if r == nil {
		return nil
	}
	if r.isOfOutdatedSignIn(g) {
		return &bridge.Error{Code: bridge.Forbidden, Msg: "cannot join: the account no longer exists, or its password has changed", Err: ErrRevoked}
	}
	ctx, cancel := context.WithTimeout(ctx, grantCheckTimeout)
	defer cancel()
	names := revocableNames(g)
	batch := r.readBatch(ctx, names)
	for _, name := range names {
		rec, err := r.loadGrant(ctx, batch, name)
		if rec.covers(g.Issued) && !r.IsExempt(ctx, name, string(g.Room), g.Issued, rec.At) {
			return &bridge.Error{Code: bridge.Forbidden, Msg: "cannot join: the credential was revoked; ask for a new one", Err: ErrRevoked}
		}
		if _, ok := errors.AsType[unconfirmedError](err); ok {
			return err
		}
	}
	return nil
}

// unconfirmedError is a TicketStore's error for which CheckGrant returns Unavailable: the grant may come from an
// outdated copy of the store.
type unconfirmedError interface {
	error
	Unconfirmed()
}

// loadGrant returns the revocation of a grant or an issuer. With an error, it returns the cached one.
func (r *Revocations) loadGrant(ctx context.Context, batch revocationBatch, name string) (revocation, error) {
	rec, err := r.loadFrom(ctx, batch, grantTicket(name))
	if err != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.revoked[name], err
	}
	r.cacheRevoked(name, rec)
	return rec, nil
}

func (r *Revocations) cacheRevoked(name string, rec revocation) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if rec.At.IsZero() { // never revoked, or restored
		delete(r.revoked, name)
		return
	}
	if len(r.revoked) >= maxKnownRevoked {
		clear(r.revoked)
	}
	r.revoked[name] = rec
}

// sweptGrant is the revocation of a name as it was read in one generation.
type sweptGrant struct {
	revocation
	generation string
	exemptions map[bridge.RoomID]Exemption
}

// sessionsByName returns the guarded sessions under each of their sessionNames, with the grant that has the name.
func (r *Revocations) sessionsByName() map[string][]bridge.LocalSession {
	r.mu.Lock()
	guarded := slices.Clone(r.guarded)
	r.mu.Unlock()
	all := map[string][]bridge.LocalSession{}
	for _, l := range guarded {
		for _, s := range l.SessionsWithHidden() {
			for _, g := range s.Grants() {
				s.Grant = g
				for _, name := range sessionNames(s) {
					all[name] = append(all[name], s)
				}
			}
		}
	}
	return all
}

// sweepGrants ends the sessions whose grant is revoked. It reads a record only for a new name or after a revocation.
func (r *Revocations) sweepGrants(ctx context.Context, generation string, sessions map[string][]bridge.LocalSession) error {
	maps.DeleteFunc(r.swept, func(name string, s sweptGrant) bool { return s.generation != generation || sessions[name] == nil })
	var ended []bridge.LocalSession
	defer func() { bridge.EndRevoked(ctx, ended) }()
	var unread []string
	for name := range sessions {
		if _, read := r.swept[name]; !read {
			unread = append(unread, name)
		}
	}
	batch := r.readBatch(ctx, unread)
	for name, holders := range sessions {
		if _, read := r.swept[name]; !read {
			rec, err := r.loadGrant(ctx, batch, name)
			if err != nil {
				return err
			}
			r.swept[name] = sweptGrant{rec, generation, map[bridge.RoomID]Exemption{}}
		}
		for _, s := range holders {
			revoked, err := r.isSweptAway(ctx, name, s.Grant)
			if err != nil {
				return err
			}
			if revoked {
				ended = append(ended, s)
			}
		}
	}
	return nil
}

package gate

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// fileUserPrefix starts the ID of a user who is listed in a user file.
const fileUserPrefix = "file:"

// A Login is the authentication that a token or a connection derives from.
type Login struct {
	User bridge.UserID // empty for a guest
	// Issued is when the user authenticated. Renewing a token does not change it. It is zero
	// if the credential has no issue time.
	Issued time.Time
	// File is the user file of the dialect, or nil. A user of a user file must be listed in it.
	File *Users
	// Stamp is Users.Stamp at the time of the login, for a user of a user file.
	Stamp string
}

// FileUser returns the user's name in the user file. It reports false for other account sources.
func (l Login) FileUser() (name string, ok bool) {
	return strings.CutPrefix(string(l.User), fileUserPrefix)
}

// isOutdated reports whether the user came from a user file, and is no longer listed or has another password.
func (l Login) isOutdated() bool {
	name, ok := l.FileUser()
	return ok && !l.File.isCurrent(name, l.Stamp)
}

// revocation is the stored record of the latest revocation of a user, a grant or an issuer.
type revocation struct {
	At           time.Time `json:"at"`
	UndatedUntil time.Time `json:"undated_until"`
}

// covers reports whether a credential with the given issue time is revoked.
func (r revocation) covers(issued time.Time) bool {
	if issued.IsZero() {
		return time.Now().Before(r.UndatedUntil)
	}
	return !issued.After(r.At)
}

// revocationLife is how long a revocation is stored. It must outlast every token, and operators
// choose the lifetime of tokens freely.
const revocationLife = 100 * 365 * 24 * time.Hour

// revocationTicket returns the ticket under which a user's revocation is stored. Its form must not change, because stored
// revocations would no longer be found.
func revocationTicket(user bridge.UserID) bridge.Secret {
	sum := sha256.Sum256([]byte(user))
	return bridge.Secret("revocation/" + hex.EncodeToString(sum[:]))
}

// generationTicket holds a random value that changes with every revocation, so that a node polls
// one row instead of one for each connected user.
const generationTicket bridge.Secret = "revocation/generation"

// TicketStore is the part of persist.Tickets in which revocations are stored.
type TicketStore interface {
	Put(ctx context.Context, kind persist.TicketKind, ticket bridge.Secret, value []byte, expires time.Time) error
	// Get returns NotFound for an unknown ticket.
	Get(ctx context.Context, ticket bridge.Secret) ([]byte, error)
}

// Revocations invalidates logins and grants on all nodes that share a store. A nil *Revocations has
// no revocations; its Verify still checks the user file.
type Revocations struct {
	tickets func() TicketStore
	log     *slog.Logger
	swept   map[string]sweptGrant // by name; only Run accesses it
	stale   map[string]bool       // issuers of the sign-ins that the previous sweep found outdated; only Run accesses it

	signInFile atomic.Pointer[Users]

	mu      sync.Mutex
	watches map[*loginWatch]struct{}
	guarded []*bridge.Local
	revoked map[string]revocation // of grants and issuers
}

// NewRevocations returns a Revocations. The store is not accessed until a method is called.
// Watches need Run.
func NewRevocations(tickets func() TicketStore, log *slog.Logger) *Revocations {
	return &Revocations{
		tickets: tickets, log: log,
		swept: map[string]sweptGrant{}, watches: map[*loginWatch]struct{}{}, revoked: map[string]revocation{},
	}
}

// DefaultRefuseUndated is the usual duration for which Revoke refuses credentials without an issue time.
const DefaultRefuseUndated = 24 * time.Hour

// Revoke invalidates every login of the user up to now, and returns that time. Credentials without an issue time
// cannot be distinguished from new ones, so all of them are refused for the duration undated. The grants that the
// user has issued are revoked too; see bridge.AccountIssuer.
func (r *Revocations) Revoke(ctx context.Context, user bridge.UserID, undated time.Duration) (time.Time, error) {
	at, err := r.RevokeLogins(ctx, user, undated)
	if err != nil {
		return time.Time{}, err
	}
	return at, r.RevokeGrant(ctx, bridge.GrantID(bridge.AccountIssuer(user)))
}

// RevokeLogins is Revoke without the grants.
func (r *Revocations) RevokeLogins(ctx context.Context, user bridge.UserID, undated time.Duration) (time.Time, error) {
	rec, err := r.store(ctx, revocationTicket(user), time.Now, undated, revocationLife)
	return rec.At, err
}

// store writes a revocation of the credentials issued up to cutoff, and starts a new generation.
func (r *Revocations) store(ctx context.Context, ticket bridge.Secret, cutoff func() time.Time, undated, life time.Duration) (revocation, error) {
	rec, err := r.load(ctx, ticket)
	if err != nil {
		return rec, err
	}
	// The second write covers logins that were verified while the first was being committed.
	for range 2 {
		now := time.Now()
		if at := cutoff(); at.After(rec.At) {
			rec.At = at
		}
		rec.UndatedUntil = now.Add(undated)
		data, err := json.Marshal(rec)
		if err != nil {
			return rec, err
		}
		if err := r.tickets().Put(ctx, persist.TicketRevocation, ticket, data, now.Add(life)); err != nil {
			return rec, err
		}
	}
	return rec, r.tickets().Put(ctx, persist.TicketRevocation, generationTicket, []byte(rand.Text()), time.Now().Add(revocationLife))
}

// load returns a revocation, or the zero value if there is none.
func (r *Revocations) load(ctx context.Context, ticket bridge.Secret) (rec revocation, err error) {
	data, err := r.tickets().Get(ctx, ticket)
	if bridge.CodeOf(err) == bridge.NotFound {
		return rec, nil
	}
	if err == nil {
		err = json.Unmarshal(data, &rec)
	}
	if err != nil {
		return rec, &bridge.Error{Code: bridge.Unavailable, Msg: "cannot check the account: the database is unavailable", Err: err}
	}
	return rec, nil
}

// ErrRevoked is the cause of the error for a revoked login or grant, a deleted account, or a replaced password.
var ErrRevoked = errors.New("login revoked")

// Verify checks that a login is still valid. It returns the login with an unknown or future issue
// time replaced by the current time, and with its Stamp. The error is Unauthenticated with the cause
// ErrRevoked, or Unavailable if the store cannot be read.
func (r *Revocations) Verify(ctx context.Context, l Login) (Login, error) {
	now := time.Now()
	if name, ok := l.FileUser(); ok {
		current := l.File.Stamp(name) // before the check, so that a concurrent change ends the result
		switch {
		case current == "":
			return l, &bridge.Error{Code: bridge.Unauthenticated, Msg: "the account no longer exists", Err: ErrRevoked}
		case l.isOutdated():
			return l, &bridge.Error{Code: bridge.Unauthenticated, Msg: "the password has changed; log in again", Err: ErrRevoked}
		}
		l.Stamp = cmp.Or(l.Stamp, current)
	}
	if r != nil && l.User != "" {
		rec, err := r.load(ctx, revocationTicket(l.User))
		if err != nil {
			return l, err
		}
		if rec.covers(l.Issued) {
			return l, &bridge.Error{Code: bridge.Unauthenticated, Msg: "the login was revoked; log in again", Err: ErrRevoked}
		}
	}
	if l.Issued.IsZero() || l.Issued.After(now) {
		l.Issued = now
	}
	return l, nil
}

// Identity returns id with the added check that its tokens are not revoked.
func (r *Revocations) Identity(id bridge.Identity) bridge.Identity { return revocableIdentity{id, r} }

// revocableIdentity refuses an identity provider's tokens that were issued before a revocation.
type revocableIdentity struct {
	bridge.Identity
	revocations *Revocations
}

// ByIDToken implements bridge.Identity.
func (i revocableIdentity) ByIDToken(ctx context.Context, token bridge.Secret) (bridge.Principal, error) {
	g, err := i.Identity.ByIDToken(ctx, token)
	return i.verify(ctx, g, err)
}

// ByAccessToken implements bridge.Identity.
func (i revocableIdentity) ByAccessToken(ctx context.Context, token bridge.Secret) (bridge.Principal, error) {
	g, err := i.Identity.ByAccessToken(ctx, token)
	return i.verify(ctx, g, err)
}

func (i revocableIdentity) verify(ctx context.Context, g bridge.Principal, err error) (bridge.Principal, error) {
	if err == nil {
		_, err = i.revocations.Verify(ctx, Login{User: g.User, Issued: g.Issued})
	}
	if err != nil {
		return bridge.Principal{}, err
	}
	return g, nil
}

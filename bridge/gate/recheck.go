package gate

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"log/slog"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

const (
	// MaxUnconfirmed is how long a sign-in is accepted while its account cannot be checked.
	MaxUnconfirmed = time.Hour

	recheckRetry   = 30 * time.Second       // after a check without a result
	confirmTimeout = 10 * time.Second       // for the source of the account
	recheckLease   = 2 * confirmTimeout     // also covers the writes to the store
	storeTimeout   = 3 * time.Second        // after which a request skips the check
	leasePoll      = 100 * time.Millisecond // while another request holds the lease
	minWatchPause  = 2 * leasePoll          // lets a waiting request take the lease between two checks of Watch
)

// Leases provides locks between nodes; see store.DB.Lease.
type Leases interface {
	Lease(ctx context.Context, name, holder string, hold time.Duration) (held bool, err error)
	Release(ctx context.Context, name, holder string) error
}

// A ConfirmFunc presents a credential to the source of an account, and returns the credential for the next check.
// Unauthenticated means that the source has refused it, which revokes the sign-in unless the cause is ErrSignInExpired. Any
// other error counts as an outage.
type ConfirmFunc func(ctx context.Context, user bridge.UserID, credential bridge.Secret, was HostVerdict) (bridge.Secret, HostVerdict, error)

// A Rechecker ends the sign-ins whose account an identity provider no longer accepts. It stores each
// refresh token encrypted with SignIn.Key, so neither the database nor the cookie alone reveals it.
type Rechecker struct {
	Interval    time.Duration // between the checks of a sign-in that is in use; 0: no checks
	Confirm     ConfirmFunc
	Hosts       HostRule // the rule of Confirm's verdicts
	Tickets     TicketStore
	Leases      Leases
	Revocations *Revocations
	Log         *slog.Logger
}

// recheckState is the stored state of one sign-in.
type recheckState struct {
	Credential   string      `json:"credential"`
	Attempted    time.Time   `json:"attempted"`
	FailingSince time.Time   `json:"failing_since,omitzero"`
	Host         HostVerdict `json:"host,omitzero"`
}

func (s recheckState) hasFailedTooLong() bool {
	return !s.FailingSince.IsZero() && time.Since(s.FailingSince) >= MaxUnconfirmed
}

func recheckName(s SignIn) string { return "recheck/" + string(s.ID) }

// Enroll stores the credential of a new sign-in and sets its Key. Without a credential, it shortens the sign-in to
// MaxUnconfirmed instead.
func (r *Rechecker) Enroll(ctx context.Context, s *SignIn, credential bridge.Secret) error {
	if r.Interval == 0 {
		return nil
	}
	if credential == "" {
		s.Expires = s.Issued.Add(min(s.Expires.Sub(s.Issued), max(MaxUnconfirmed, r.Interval)))
		return nil
	}
	s.Key = rand.Text()
	return r.save(ctx, *s, recheckState{Credential: string(credential), Attempted: s.Issued, Host: s.Host})
}

// SignOut is Revocations.SignOut, and also deletes the credential.
func (r *Rechecker) SignOut(ctx context.Context, s SignIn) error {
	if err := r.Revocations.SignOut(ctx, s); err != nil || s.Key == "" {
		return err
	}
	return r.DeleteCredential(ctx, s)
}

// DeleteCredential deletes the stored credential. A sign-in with a Key has then expired.
func (r *Rechecker) DeleteCredential(ctx context.Context, s SignIn) error {
	return r.Tickets.Put(ctx, persist.TicketSignIn, bridge.Secret(recheckName(s)), nil, time.Now())
}

// Verify is Revocations.VerifySignIn, and also checks the account if that is due. It skips the check during an outage of
// the store, because a replaced credential would be lost.
func (r *Rechecker) Verify(ctx context.Context, s SignIn) error {
	if err := r.Revocations.VerifySignIn(ctx, s); err != nil || r.Interval == 0 || s.Key == "" {
		return err
	}
	state, err := r.load(ctx, s)
	if err == nil && r.isDue(state) {
		err = r.checkWithLease(ctx, s)
	}
	switch {
	case bridge.CodeOf(err) == bridge.Unauthenticated:
		return err
	case ctx.Err() != nil: // a client must not skip the check by disconnecting
		return &bridge.Error{Code: bridge.Unavailable, Msg: "cannot check the account: the request was cancelled", Err: ctx.Err()}
	}
	return nil
}

// LoadHostVerdict returns the latest verdict for a verified sign-in.
func (r *Rechecker) LoadHostVerdict(ctx context.Context, s SignIn) (HostVerdict, error) {
	if !r.Hosts.appliesTo(s.User) || r.Interval == 0 || s.Key == "" {
		return s.Host, nil
	}
	state, err := r.load(ctx, s)
	return state.Host, err
}

// Watch verifies a sign-in periodically until ctx ends. It is for a browser in a meeting, which sends no requests.
func (r *Rechecker) Watch(ctx context.Context, s SignIn) {
	for r.Interval > 0 && s.Key != "" {
		select {
		case <-ctx.Done():
			return
		case <-time.After(min(max(r.Interval, minWatchPause), recheckRetry)):
			_ = r.Verify(ctx, s) // a refusal revokes the grant, which ends the participant's session
		}
	}
}

func (r *Rechecker) isDue(state recheckState) bool {
	age := time.Since(state.Attempted)
	hasRule := r.Hosts.id != ""
	switch {
	case !state.FailingSince.IsZero():
	case hasRule && state.Host.Rule != r.Hosts.id: // the rule has changed, or a node without it has made the last check
		return true
	case !hasRule || state.Host.Checked != 0:
		return age >= r.Interval
	}
	return age >= min(r.Interval, recheckRetry)
}

// checkWithLease serializes the checks of all nodes: a provider may revoke a refresh token that is used twice.
func (r *Rechecker) checkWithLease(ctx context.Context, s SignIn) error {
	holder := rand.Text()
	for {
		limited, cancel := context.WithTimeout(ctx, storeTimeout)
		held, err := r.Leases.Lease(limited, recheckName(s), holder, recheckLease)
		cancel()
		if err != nil {
			return err
		}
		if held {
			break
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(leasePoll):
		}
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recheckLease) // a replaced credential must be stored
	defer cancel()
	state, err := r.load(ctx, s)
	if err == nil && r.isDue(state) {
		err = r.checkAccount(ctx, s, state)
	}
	_ = r.Leases.Release(ctx, recheckName(s), holder) // otherwise it expires
	return err
}

func (r *Rechecker) checkAccount(ctx context.Context, s SignIn, state recheckState) error {
	limited, cancel := context.WithTimeout(ctx, confirmTimeout)
	defer cancel()
	next, verdict, err := r.Confirm(limited, s.User, bridge.Secret(state.Credential), state.Host)
	switch state.Attempted = time.Now(); {
	case err == nil:
		state.Credential, state.FailingSince = string(next), time.Time{}
		state.Host = r.Hosts.updateVerdict(s.User, state.Host, verdict)
	case errors.Is(err, ErrSignInExpired), bridge.CodeOf(err) != bridge.Unauthenticated && state.hasFailedTooLong():
		r.Log.Info("sign-in expired: the refresh token is too old, or could not be checked for an hour", "user", string(s.User), "err", err)
		return errSignInEnded(errors.Join(ErrSignInExpired, r.DeleteCredential(ctx, s)))
	case bridge.CodeOf(err) == bridge.Unauthenticated:
		r.Log.Info("signed out: the identity provider has refused the account", "user", string(s.User), "err", err)
		return errSignInEnded(r.SignOut(ctx, s))
	case state.FailingSince.IsZero():
		r.Log.Warn("account check failed; the session is kept for an hour", "user", string(s.User), "err", err)
		state.FailingSince = state.Attempted
	}
	for { // the previous refresh token may no longer be valid
		if err = r.save(ctx, s, state); err == nil {
			return nil
		}
		select {
		case <-ctx.Done():
			r.Log.Warn("could not store the result of an account check; the user may have to sign in again", "user", string(s.User), "err", err)
			return err
		case <-time.After(time.Second):
		}
	}
}

func (s SignIn) newCipher() cipher.AEAD {
	key := sha256.Sum256([]byte(s.Key))
	block, _ := aes.NewCipher(key[:])              // the size is valid
	aead, _ := cipher.NewGCMWithRandomNonce(block) // the cipher is AES
	return aead
}

func (r *Rechecker) save(ctx context.Context, s SignIn, state recheckState) error {
	data, err := json.Marshal(state)
	if err != nil {
		return err
	}
	return r.Tickets.Put(ctx, persist.TicketSignIn, bridge.Secret(recheckName(s)), s.newCipher().Seal(nil, nil, data, nil), s.Expires)
}

// load returns Unauthenticated if the credential has been deleted.
func (r *Rechecker) load(ctx context.Context, s SignIn) (state recheckState, err error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	data, err := r.Tickets.Get(ctx, bridge.Secret(recheckName(s)))
	if err != nil && bridge.CodeOf(err) != bridge.NotFound {
		return state, err
	}
	if data, err = s.newCipher().Open(nil, nil, data, nil); err != nil || json.Unmarshal(data, &state) != nil {
		return state, errSignInEnded(ErrSignInExpired)
	}
	return state, nil
}

package gate

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"strings"
	"time"

	"dragoman/bridge"
)

const (
	signInPrefix = "sign-in-"
	// stampSeparator precedes the Login.Stamp in the ID of a sign-in.
	stampSeparator = "_"
	// loginNamePrefix and a user form the revocable name that stands for the user's logins.
	loginNamePrefix = "login:"

	// SignInGrace is how long an expired sign-in admits to the meeting that its user attends.
	SignInGrace = 24 * time.Hour
)

// ErrSignInExpired is the cause of the error for a sign-in that has ended without being revoked.
var ErrSignInExpired = errors.New("sign-in expired")

// A SignIn is the login of one browser. The JSON form is part of a cookie.
type SignIn struct {
	ID      bridge.GrantID `json:"id"`
	User    bridge.UserID  `json:"user"`
	Issued  time.Time      `json:"issued"`
	Expires time.Time      `json:"expires"`
	// Key decrypts the credential that a Rechecker has stored. Empty: there is none.
	Key string `json:"key,omitempty"`
	// First is the GrantID of the same user's previous sign-in in this browser. It may be empty.
	First bridge.GrantID `json:"first,omitempty"`
	// Host is the verdict at the time of the sign-in; see Rechecker.LoadHostVerdict.
	Host HostVerdict `json:"host,omitzero"`
}

// NewSignIn returns a sign-in with a random ID. issued must precede the check of the credential, so that a concurrent
// revocation covers it.
func NewSignIn(user bridge.UserID, issued time.Time, life time.Duration) SignIn {
	return SignIn{ID: bridge.GrantID(signInPrefix + rand.Text()), User: user, Issued: issued, Expires: issued.Add(life)}
}

// WithStamp returns a new sign-in that ends when its user's password changes; see Users.Stamp. The stamp may be empty. It
// becomes part of the ID, so that the sign-in's grants have it too.
func (s SignIn) WithStamp(stamp string) SignIn {
	if stamp != "" {
		s.ID += bridge.GrantID(stampSeparator + stamp)
	}
	return s
}

// stampOf returns the stamp in a sign-in's ID or in the Issuer of its grants, or "".
func stampOf(issuer string) string {
	id, _, _ := strings.Cut(issuer, bridge.IssuerSeparator)
	_, stamp, _ := strings.Cut(id, stampSeparator)
	return stamp
}

// GrantID returns the ID under which the browser attends meetings. It does not change when the user signs in again.
func (s SignIn) GrantID() bridge.GrantID { return cmp.Or(s.First, s.ID) }

// Grant returns a grant that replaces a room's passwords. It is revoked by SignOut, with the user's logins, and when the
// user file no longer has the user and the password.
func (s SignIn) Grant(room bridge.RoomID, role bridge.Role) bridge.Grant {
	return bridge.Grant{ID: s.GrantID(), Kind: bridge.GrantLink, Holder: string(s.User), Issuer: string(s.ID), Issued: s.Issued, Room: room, Role: role}
}

// IsOfSignIn reports whether a grant derives from a SignIn.
func IsOfSignIn(g bridge.Grant) bool { return strings.HasPrefix(g.Issuer, signInPrefix) }

// SetSignInFile sets the user file that must list the file users of sign-ins.
func (r *Revocations) SetSignInFile(u *Users) { r.signInFile.Store(u) }

// VerifySignIn returns Unauthenticated if a sign-in has ended, and Unavailable if that cannot be checked.
func (r *Revocations) VerifySignIn(ctx context.Context, s SignIn) error {
	if _, err := r.Verify(ctx, Login{User: s.User, Issued: s.Issued, File: r.signInFile.Load(), Stamp: stampOf(string(s.ID))}); err != nil {
		return err
	}
	ended, err := r.RevokedAt(ctx, string(s.ID))
	switch {
	case !ended.IsZero(), time.Since(s.Expires) >= SignInGrace:
		return errSignInEnded(nil)
	case err == nil && !time.Now().Before(s.Expires):
		return errSignInEnded(ErrSignInExpired)
	}
	return err
}

func errSignInEnded(cause error) error {
	return &bridge.Error{Code: bridge.Unauthenticated, Msg: "the session has ended: sign in again", Err: cause}
}

// SignOut ends a sign-in and its grants on all nodes.
func (r *Revocations) SignOut(ctx context.Context, s SignIn) error {
	life := time.Until(s.Expires) + SignInGrace + retiredLife
	if err := r.revokeGrantFor(ctx, s.First, life); err != nil {
		return err
	}
	return r.revokeGrantFor(ctx, s.ID, life)
}

// isOfOutdatedSignIn reports whether a grant derives from a sign-in whose user and password the user file no longer has. A
// node without that file cannot tell, but may own the room.
func (r *Revocations) isOfOutdatedSignIn(g bridge.Grant) bool {
	file := r.signInFile.Load()
	return file != nil && IsOfSignIn(g) && Login{User: bridge.UserID(g.Holder), File: file, Stamp: stampOf(g.Issuer)}.isOutdated()
}

// sweepOutdatedSignIns is sweepOutdated for the sessions that have the grant of a sign-in.
func (r *Revocations) sweepOutdatedSignIns(ctx context.Context, sessions map[string][]bridge.LocalSession) {
	before := r.stale
	r.stale = map[string]bool{}
	var ended []bridge.LocalSession
	for name, holders := range sessions {
		if !strings.HasPrefix(name, loginNamePrefix) {
			continue
		}
		for _, s := range holders {
			if !r.isOfOutdatedSignIn(s.Grant) {
				continue
			}
			r.stale[s.Grant.Issuer] = true
			if before[s.Grant.Issuer] {
				ended = append(ended, s)
			}
		}
	}
	bridge.EndRevoked(ctx, ended)
}

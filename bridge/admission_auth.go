package bridge

import (
	"context"
	"net/netip"
	"time"
)

// Credentials holds the data that a client presents to log in. Dialects extract it, and a Gate verifies it.
type Credentials struct {
	Dialect string
	Remote  netip.Addr // the client's real address, trusted proxies applied
	Room    RoomID     // empty for a login to the server rather than a room
	User    string
	Secret  Secret // a user's password, a ticket, a JWT, a nonce
	// Fields is a JSON object with the client's other login fields, for an external authenticator. It may be nil.
	Fields []byte
	// Unguessable marks a signature or a random key. The login rate limit neither refuses it nor counts its failures.
	Unguessable bool
	// Person identifies a client that has already presented an account or a personal link. It may be empty, and is never
	// a value that the client chooses.
	Person string
}

// Principal is the identity and the rights that a Gate has verified.
type Principal struct {
	User    UserID
	Name    string // name according to the authenticator; empty: use the client's own
	Role    Role   // highest role allowed; NoRole: the room decides
	Add     Permissions
	Issued  time.Time // of the token; zero: unknown
	Expires time.Time // zero: never
	Profile *Profile  // user data from the authenticator; may be nil. Shared, do not modify
	Roles   []string  // Keycloak's realm roles. Shared, do not modify
	// Complete reports that an access token has all the claims required for a login, so it can be used in place of
	// one.
	Complete bool
}

// A Gate verifies a login's secret, and rate-limits failed logins. A join needs no call: the room checks its own passwords.
type Gate interface {
	// Admit verifies credentials. It returns TooMany while the client is rate-limited, and Unauthenticated if the
	// credentials are invalid.
	Admit(ctx context.Context, c Credentials) (Principal, error)
	// Failed reports that a dialect has refused a secret, which counts towards the rate limit. A join that fails is
	// counted without it.
	Failed(c Credentials)
}

// A LoginLimiter rate-limits clients that guess room passwords, without affecting other clients; see
// LocalConfig.LoginLimiter.
type LoginLimiter interface {
	// Try returns TooMany if the client has failed too often to try this Secret now.
	Try(c Credentials) error
	// Opened records that the Secret was correct.
	Opened(c Credentials)
	// Failed records that the Secret was incorrect.
	Failed(c Credentials)
}

// VerifySecret applies the gate's login rate limit to a secret that a dialect checks itself; holds reports whether
// the secret is correct. It returns Unauthenticated if no secret was given, WrongSecret if it is incorrect, and
// TooMany, even for a correct password, while the client is rate-limited.
func VerifySecret(ctx context.Context, g Gate, c Credentials, holds bool) error {
	if _, err := g.Admit(ctx, c); err != nil {
		return err
	}
	switch b, ok := g.(LoginLimiter); {
	case !holds && c.Secret == "":
		return Errorf(Unauthenticated, "a password is needed").WithReason("refusal.needsPassword")
	case !holds:
		g.Failed(c)
		return Errorf(WrongSecret, "the password is wrong").WithReason("refusal.wrongPassword")
	case ok:
		b.Opened(c)
	}
	return nil
}

// An Identity is an identity provider that authenticates users by tokens (OpenID Connect Core 1.0). Its methods
// return Unauthenticated for an invalid token, BadRequest for a valid token that lacks required claims, and
// Unavailable while the provider is unreachable.
type Identity interface {
	// Issuer returns the display name and the URL of the issuer at which clients log in. The URL is empty if
	// tokens are accepted without verification.
	Issuer() (name, url string)
	// ByIDToken verifies an ID token, with which a client logs in. The Principal has a Profile.
	ByIDToken(ctx context.Context, token Secret) (Principal, error)
	// ByAccessToken verifies an access token, which accompanies every request. Only User and Expires of the Principal
	// are always set; see Principal.Complete.
	ByAccessToken(ctx context.Context, token Secret) (Principal, error)
}

// Profile holds an identity provider's data about a user. Any field may be empty.
type Profile struct {
	Mail                  string // compared case-insensitively
	MailVerified          bool
	First, Last, Nickname string
	FullName              string // the claim "name"
	Phone                 string
	Tenant, Tariff        string
	Groups                []string // shared, do not modify
}

package bridge

import (
	"context"
	"net/netip"
	"time"
)

// Credentials is what a client shows to come in. Dialects extract it; a Gate
// judges it.
type Credentials struct {
	Dialect string
	Remote  netip.Addr // the client's real address, trusted proxies applied
	Room    RoomID     // empty: the server as such
	User    string
	Secret  Secret // a user's password, a ticket, a JWT, a nonce
	// Fields is what else a client has sent to log in, as a JSON object, for a program that
	// judges it; may be nil.
	Fields []byte
}

// Grant is what a Gate vouches for.
type Grant struct {
	User    UserID
	Name    string // as the voucher knows it; empty: what the client says
	Role    Role   // at most this; NoRole: whatever the room gives
	Add     Permissions
	Issued  time.Time // of the token; zero: unknown
	Expires time.Time // zero: never
	Profile *Profile  // what the voucher knows of the user; may be nil. Not to be changed: shared
	// Complete says that an access token has all the claims that a log-in needs, and may
	// stand for one.
	Complete bool
}

// A Gate judges who comes in, before any room is asked, and brakes those who
// guess.
type Gate interface {
	// Admit answers TooMany while the client is braked, and Unauthenticated for
	// credentials that do not hold.
	Admit(ctx context.Context, c Credentials) (Grant, error)
	// Failed tells the gate that the room refused a secret, so that it can brake.
	Failed(c Credentials)
}

// A LoginLimiter holds up those who guess at the passwords of rooms, and nobody else: see
// LocalConfig.LoginLimiter. Dialects tell the Gate of those that failed.
type LoginLimiter interface {
	// Try answers TooMany to one who has guessed too often to give this Secret now.
	Try(c Credentials) error
	// Opened notes that the Secret was right.
	Opened(c Credentials)
}

// VerifySecret has a client show a secret that its dialect judges, not a room: holds says whether
// it is right. The gate is told, and holds up those who guess. Unauthenticated: there is none;
// WrongSecret; TooMany: it was not looked at.
func VerifySecret(ctx context.Context, g Gate, c Credentials, holds bool) error {
	if _, err := g.Admit(ctx, c); err != nil {
		return err
	}
	switch b, ok := g.(LoginLimiter); {
	case !holds && c.Secret == "":
		return Errorf(Unauthenticated, "a password is needed")
	case !holds:
		g.Failed(c)
		return Errorf(WrongSecret, "the password is wrong")
	case ok:
		b.Opened(c)
	}
	return nil
}

// An Identity is an identity provider that vouches for users by tokens (OpenID
// Connect Core 1.0). Its errors are Unauthenticated for a token that does not
// hold, BadRequest for one that holds but lacks claims that are required, and
// Unavailable while the provider cannot be asked.
type Identity interface {
	// Issuer is where clients log in, as they are told: a name for people, and the
	// issuer's URL. The URL is empty where anybody is believed.
	Issuer() (name, url string)
	// ByIDToken judges an ID token, with which a client logs in. The Grant has a
	// Profile.
	ByIDToken(ctx context.Context, token Secret) (Grant, error)
	// ByAccessToken judges an access token, which comes with every request. Only
	// User and Expires of the Grant are set for certain; see Grant.Complete.
	ByAccessToken(ctx context.Context, token Secret) (Grant, error)
}

// Profile is what an identity provider knows of a user. Everything may be empty.
type Profile struct {
	Mail                  string // compared without regard to case
	MailVerified          bool
	First, Last, Nickname string
	Phone                 string
	Tenant, Tariff        string
	Groups                []string // not to be changed: shared
}

package persist

import (
	"context"
	"crypto/sha256"
	"time"

	"dragoman/bridge"
)

// uuid lets the id types embed bridge.UUID without an exported field.
type uuid = bridge.UUID

// AccountID names an account. It is made from the UserID, so that nodes agree on
// it without asking each other.
type AccountID struct{ uuid }

// AccountOf returns the id of a user's account: a UUID of version 8 (RFC 9562).
// The one of nobody is zero.
func AccountOf(user bridge.UserID) (id AccountID) {
	if user == "" {
		return id
	}
	sum := sha256.Sum256([]byte("account " + user))
	copy(id.uuid[:], sum[:])
	id.uuid[6] = id.uuid[6]&0x0f | 0x80
	id.uuid[8] = id.uuid[8]&0x3f | 0x80
	return id
}

// Account is somebody who has logged in at least once.
type Account struct {
	ID             AccountID // AccountOf(User)
	User           bridge.UserID
	bridge.Profile           // what the voucher said last
	Name           string    // shown to others. It is the person's own: logging in again leaves it
	Until          time.Time // when the last proof of identity expires; zero: never
	Created        time.Time
	Attrs          map[string]string // what a dialect keeps of the person (title, language, theme); at most MaxAttrs bytes
}

// Contact is how somebody without an account is known.
type Contact struct {
	Name string
	Mail string // compared without regard to case
}

// Accounts are the people who have logged in.
type Accounts interface {
	// LogIn makes the account of a.User, or renews Profile and Until of the one that
	// there is. The account as it is stored then is returned.
	LogIn(ctx context.Context, a Account) (Account, error)
	Get(ctx context.Context, id AccountID) (Account, error)
	// ByMail returns the account whose address that is, as somebody vouches for (see
	// Profile.MailVerified), the oldest if there are several.
	ByMail(ctx context.Context, mail string) (Account, error)
	// Change changes Name, Attrs, Until and Profile.
	Change(ctx context.Context, id AccountID, change func(*Account) error) (Account, error)
	// Find returns accounts whose names or address hold text, in any case, by name;
	// at most limit, and 100.
	Find(ctx context.Context, text string, limit int) ([]Account, error)
}

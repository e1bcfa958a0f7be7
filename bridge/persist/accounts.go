package persist

import (
	"context"
	"time"

	"dragoman/bridge"
)

// uuid lets the id types embed bridge.UUID without an exported field.
type uuid = bridge.UUID

// AccountID identifies an account. It is derived from the UserID, so that all nodes agree on it without
// coordination.
type AccountID struct{ uuid }

// AccountOf returns the id of a user's account. It returns the zero id for an empty UserID.
func AccountOf(user bridge.UserID) AccountID {
	if user == "" {
		return AccountID{}
	}
	return AccountID{bridge.AccountUUID(user)}
}

// Issuer returns the bridge.AccountIssuer of the account's user, or "" for the zero id.
func (id AccountID) Issuer() string {
	if id.IsZero() {
		return ""
	}
	return "account:" + id.String()
}

// Account is a user who has logged in at least once.
type Account struct {
	ID             AccountID // AccountOf(User)
	User           bridge.UserID
	bridge.Profile           // from the latest login
	Name           string    // display name, chosen by the user; later logins do not change it
	Until          time.Time // when the latest credential expires; zero: never
	Created        time.Time
	Attrs          map[string]string // dialect-specific data (title, language, theme); at most MaxAttrs bytes
}

// Contact identifies a person without an account.
type Contact struct {
	Name string
	Mail string // compared case-insensitively
}

// Accounts stores the users who have logged in.
type Accounts interface {
	// LogIn creates the account of a.User, or updates Profile and Until of the existing one. It returns the stored
	// account.
	LogIn(ctx context.Context, a Account) (Account, error)
	Get(ctx context.Context, id AccountID) (Account, error)
	// ByMail returns the oldest account that has this address as a verified one (see Profile.MailVerified).
	ByMail(ctx context.Context, mail string) (Account, error)
	// Change changes Name, Attrs, Until and Profile.
	Change(ctx context.Context, id AccountID, change func(*Account) error) (Account, error)
	// Find returns the accounts whose names or address contain text, ignoring case, sorted by name. It returns at
	// most limit accounts, and never more than 100.
	Find(ctx context.Context, text string, limit int) ([]Account, error)
}

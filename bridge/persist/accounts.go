package persist

import (
	"context"
	"strings"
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

// Account is a user who has logged in at least once, or was imported.
type Account struct {
	ID             AccountID // AccountOf(User)
	User           bridge.UserID
	bridge.Profile           // from the latest login
	Name           string    // display name, chosen by the user; later logins do not change it
	Until          time.Time // when the latest credential expires; zero: never
	Created        time.Time
	Attrs          map[string]string // dialect-specific data (title, language, theme); at most MaxAttrs bytes
}

// TrustedMail returns the address if an identity provider has verified it or the operator has supplied it, or else "".
// Beside a provider, the operator's addresses lack MailVerified, so that k3k invites the provider's account.
func (a Account) TrustedMail() string {
	source, _, _ := strings.Cut(string(a.User), ":")
	if a.MailVerified || source == "file" || source == "callback" {
		return a.Mail
	}
	return ""
}

// NeverLoggedIn returns the Until of an imported account. It is in the past, so the user must still log in.
func NeverLoggedIn() time.Time { return time.Unix(1, 0) }

// HasLoggedIn reports whether the account comes from a login, and not only from an import.
func (a Account) HasLoggedIn() bool { return !a.Until.Equal(NeverLoggedIn()) }

// PlaceholderUser returns the user of a placeholder: an imported account of which only the mail address is known.
// No credential is valid for it.
func PlaceholderUser(mail string) bridge.UserID {
	return bridge.UserID("placeholder:" + strings.ToLower(strings.TrimSpace(mail)))
}

// Contact identifies a person without an account.
type Contact struct {
	Name string
	Mail string // compared case-insensitively
}

// Accounts stores the users who have logged in.
type Accounts interface {
	// LogIn creates the account of a.User, or updates Profile and Until of the existing one. It returns the stored
	// account. The first login to an imported account also adds Attrs. If the address is verified, the account takes
	// over the rooms, meetings and invites of its placeholder.
	LogIn(ctx context.Context, a Account) (Account, error)
	Get(ctx context.Context, id AccountID) (Account, error)
	// ByMail returns the oldest account with this Account.TrustedMail. It prefers the accounts of an identity provider.
	ByMail(ctx context.Context, mail string) (Account, error)
	// Change changes Name, Attrs, Until and Profile.
	Change(ctx context.Context, id AccountID, change func(*Account) error) (Account, error)
	// Find returns the accounts whose names or address contain text, ignoring case, sorted by name. It returns at
	// most limit accounts, and never more than 100.
	Find(ctx context.Context, text string, limit int) ([]Account, error)
}

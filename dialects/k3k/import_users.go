package k3k

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mail"
)

// exportedUser is a user's profile (PROTOCOL.md 4.3).
type exportedUser struct {
	ID    string      `json:"id"`
	Mail  string      `json:"email"`
	Role  inviteeRole `json:"role"`
	Title string      `json:"title"`
	First string      `json:"firstname"`
	Last  string      `json:"lastname"`
	Name  string      `json:"display_name"`

	// These are used only in Site.users.
	Subject    string `json:"oidc_sub"`
	Phone      string `json:"phone"`
	Language   string `json:"language"`
	Dashboard  string `json:"dashboard_theme"`
	Conference string `json:"conference_theme"`
}

// account returns the account of a user who has not logged in yet.
func (u exportedUser) account(user bridge.UserID, verified bool) persist.Account {
	return persist.Account{
		ID: persist.AccountOf(user), User: user, Until: persist.NeverLoggedIn(),
		Name:    bridge.SingleLine(cmp.Or(u.Name, strings.TrimSpace(u.First+" "+u.Last), u.Mail)),
		Profile: bridge.Profile{Mail: u.Mail, MailVerified: verified, First: bridge.SingleLine(u.First), Last: bridge.SingleLine(u.Last), Phone: u.Phone},
		Attrs:   map[string]string{attrTitle: bridge.SingleLine(u.Title), attrLanguage: u.Language, attrDashboard: u.Dashboard, attrConference: u.Conference},
	}
}

// importUser stores a user of the database, unless Dragoman has erased the account.
func (im *importer) importUser(ctx context.Context, u exportedUser) (importOutcome, error) {
	user, err := im.UserOf(u.Subject)
	if err != nil {
		return itemIgnored, errors.New("oidc_sub is not a valid subject")
	}
	a := u.account(user, im.TrustMail)
	record, err := im.loadRecord(ctx, "user", a.ID)
	if err != nil {
		return itemIgnored, err
	}
	address, err := im.loadAddress(ctx, u.Mail)
	if err != nil {
		return itemIgnored, err
	}
	address.is[recordAccount] = a.ID.String()
	stored, err := im.store.Accounts().Get(ctx, a.ID)
	if bridge.CodeOf(err) == bridge.NotFound {
		return im.createUser(ctx, u, a, record, address)
	}
	if err != nil {
		return itemIgnored, err
	}
	outcome, err := im.updateUser(ctx, u, a, stored)
	if err != nil {
		return itemIgnored, err
	}
	return outcome, im.saveRecords(ctx, record, address)
}

func (im *importer) createUser(ctx context.Context, u exportedUser, a persist.Account, record, address *sourceRecord) (_ importOutcome, err error) {
	erased := im.staysDeleted(record)
	// An import of lists has recorded only the address. An address with any other account has passed to a new user.
	if was := address.was[recordAccount]; !erased && (was == a.ID.String() || was == persist.AccountOf(persist.PlaceholderUser(u.Mail)).String()) {
		if erased, err = im.isErased(ctx, address); err != nil {
			return itemIgnored, err
		}
	}
	if erased {
		im.erased[u.ID] = true
		return im.leaveAlone("user "+u.ID, "erased on Dragoman"), nil
	}
	im.noteUser(u, a, a.MailVerified)
	return itemCreated, im.createAccount(ctx, a, record, address)
}

// updateUser does not change the account of a user who has logged in to Dragoman.
func (im *importer) updateUser(ctx context.Context, u exportedUser, a, stored persist.Account) (importOutcome, error) {
	if stored.HasLoggedIn() {
		im.noteUser(u, a, stored.MailVerified)
		return itemPresent, nil
	}
	im.noteUser(u, a, a.MailVerified)
	if stored.Name == a.Name && reflect.DeepEqual(stored.Profile, a.Profile) && maps.Equal(stored.Attrs, a.Attrs) {
		return itemPresent, nil
	}
	return itemUpdated, im.write(func() error {
		_, err := im.store.Accounts().Change(ctx, a.ID, func(stored *persist.Account) error {
			if !stored.HasLoggedIn() {
				*stored = a
			}
			return nil
		})
		return err
	})
}

func (im *importer) noteUser(u exportedUser, a persist.Account, verified bool) {
	im.accounts[u.ID] = a
	if !verified {
		im.result.Unverified++
	}
}

func (im *importer) createAccount(ctx context.Context, a persist.Account, records ...*sourceRecord) error {
	return im.commit(ctx, func(ctx context.Context) error {
		_, err := im.store.Accounts().LogIn(ctx, a)
		return err
	}, records...)
}

// ensureOwner returns the account that owns a new item, which is zero if Dragoman has erased it. The REST lists name no
// subject, so an owner without an account gets a placeholder.
func (im *importer) ensureOwner(ctx context.Context, u exportedUser) (persist.AccountID, error) {
	a, erased, err := im.findUser(ctx, u)
	switch {
	case err != nil || erased || !a.ID.IsZero():
		return a.ID, err
	case im.tenant != "":
		return a.ID, errors.New("its owner is not imported")
	case !mail.IsAddress(u.Mail) || strings.HasSuffix(u.Mail, noMail):
		return a.ID, fmt.Errorf("the owner's mail address %.100q is invalid", u.Mail)
	}
	address, err := im.loadAddress(ctx, u.Mail)
	if err != nil {
		return a.ID, err
	}
	a = u.account(persist.PlaceholderUser(u.Mail), true)
	address.is[recordAccount] = a.ID.String()
	return a.ID, im.createAccount(ctx, a, address)
}

// checkOwner fails unless a stored room belongs to u, or did before a transfer. Otherwise one user's export could change
// the rooms of another.
func (im *importer) checkOwner(ctx context.Context, room persist.StoredRoom, u exportedUser) error {
	if a, ok := im.accounts[u.ID]; ok && a.ID == room.Creator {
		return nil
	}
	if was, err := im.wasFirstOwner(ctx, room, u); was || err != nil {
		return err
	}
	a, err := im.store.Accounts().Get(ctx, room.Creator)
	if err != nil && bridge.CodeOf(err) != bridge.NotFound {
		return err
	}
	if a.Mail == "" || !strings.EqualFold(a.Mail, cmp.Or(u.Mail, im.accounts[u.ID].Mail)) {
		return errors.New("it is already stored with another owner")
	}
	return nil
}

// wasFirstOwner reports whether a room was imported for u. A transfer leaves the room in the realm of its first owner.
func (im *importer) wasFirstOwner(ctx context.Context, room persist.StoredRoom, u exportedUser) (bool, error) {
	if room.Spec.Attrs[attrImported] == "" || room.Spec.Realm == "" {
		return false, nil
	}
	a, _, err := im.findUser(ctx, u)
	placeholder := persist.AccountOf(persist.PlaceholderUser(cmp.Or(u.Mail, a.Mail)))
	return err == nil && (room.Spec.Realm == persist.AccountRealm(a.ID) || room.Spec.Realm == persist.AccountRealm(placeholder)), err
}

// recordAccount is the entry of an address's record with the ID of its account, which is a hash.
const recordAccount = "account"

func (im *importer) loadAddress(ctx context.Context, address string) (*sourceRecord, error) {
	return im.loadRecord(ctx, "address", strings.ToLower(strings.TrimSpace(address)))
}

// findUser returns the account of an owner or an invitee, which is zero if there is none. It reports whether an earlier
// import has found one that has been erased since.
func (im *importer) findUser(ctx context.Context, u exportedUser) (_ persist.Account, erased bool, _ error) {
	if a, known := im.accounts[u.ID]; known || im.erased[u.ID] || u.Mail == "" {
		return a, im.erased[u.ID], nil
	}
	record, err := im.loadAddress(ctx, u.Mail)
	if err != nil {
		return persist.Account{}, false, err
	}
	a, err := findVerifiedAccount(ctx, im.store.Accounts(), u.Mail)
	if err == nil {
		record.is[recordAccount] = a.ID.String()
		return a, false, im.saveRecords(ctx, record)
	}
	if bridge.CodeOf(err) == bridge.NotFound {
		erased, err = im.isErased(ctx, record)
	}
	return persist.Account{}, erased, err
}

// isErased reports whether the account in an address's record no longer exists.
func (im *importer) isErased(ctx context.Context, address *sourceRecord) (bool, error) {
	if !im.staysDeleted(address) {
		return false, nil
	}
	var id persist.AccountID
	if err := id.UnmarshalText([]byte(address.was[recordAccount])); err != nil {
		return false, err
	}
	_, err := im.store.Accounts().Get(ctx, id)
	return bridge.CodeOf(err) == bridge.NotFound, bridge.IgnoreCode(err, bridge.NotFound)
}

package k3k

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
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

// importUser stores a user of the database. The account of a user who has logged in to Dragoman is not changed.
func (im *importer) importUser(ctx context.Context, u exportedUser) (importOutcome, error) {
	user, err := im.UserOf(u.Subject)
	if err != nil {
		return itemIgnored, errors.New("oidc_sub is not a valid subject")
	}
	a := u.account(user, im.TrustMail)
	im.accounts[u.ID] = a
	stored, err := im.store.Accounts().Get(ctx, a.ID)
	verified := a.MailVerified
	if err == nil && stored.HasLoggedIn() {
		verified = stored.MailVerified
	}
	if !verified {
		im.result.Unverified++
	}
	switch {
	case bridge.CodeOf(err) == bridge.NotFound:
		return itemCreated, im.createAccount(ctx, a)
	case err != nil || stored.HasLoggedIn(), stored.Name == a.Name && reflect.DeepEqual(stored.Profile, a.Profile) && maps.Equal(stored.Attrs, a.Attrs):
		return itemPresent, err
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

func (im *importer) createAccount(ctx context.Context, a persist.Account) error {
	return im.write(func() error {
		_, err := im.store.Accounts().LogIn(ctx, a)
		return err
	})
}

// ensureOwner returns the account that owns a new item. The REST lists name no subject, so an owner without an
// account gets a placeholder.
func (im *importer) ensureOwner(ctx context.Context, u exportedUser) (persist.AccountID, error) {
	if a, ok := im.accounts[u.ID]; ok {
		return a.ID, nil
	}
	if im.tenant != "" {
		return persist.AccountID{}, errors.New("its owner is not imported")
	}
	a, err := findVerifiedAccount(ctx, im.store.Accounts(), u.Mail)
	if bridge.CodeOf(err) == bridge.NotFound {
		if !mail.IsAddress(u.Mail) || strings.HasSuffix(u.Mail, noMail) {
			return a.ID, fmt.Errorf("the owner's mail address %.100q is invalid", u.Mail)
		}
		a = u.account(persist.PlaceholderUser(u.Mail), true)
		err = im.createAccount(ctx, a)
	}
	return a.ID, err
}

// checkOwner fails unless a stored item belongs to u. Otherwise one user's export could change the rooms of another.
func (im *importer) checkOwner(ctx context.Context, creator persist.AccountID, u exportedUser) error {
	if a, ok := im.accounts[u.ID]; ok && a.ID == creator {
		return nil
	}
	a, err := im.store.Accounts().Get(ctx, creator)
	if err != nil && bridge.CodeOf(err) != bridge.NotFound {
		return err
	}
	if a.Mail == "" || !strings.EqualFold(a.Mail, cmp.Or(u.Mail, im.accounts[u.ID].Mail)) {
		return errors.New("it is already stored with another owner")
	}
	return nil
}

// findAttendees returns the invitees of an event, by account if they have one.
func (im *importer) findAttendees(ctx context.Context, x *exported) (all []persist.Attendee, err error) {
	for _, i := range x.Invitees {
		a, known := im.accounts[i.Profile.ID]
		if !known {
			if a, err = findVerifiedAccount(ctx, im.store.Accounts(), i.Profile.Mail); err != nil && bridge.CodeOf(err) != bridge.NotFound {
				return nil, err
			}
			known = err == nil && a.User != persist.PlaceholderUser(a.Mail)
		}
		who := persist.Attendee{Role: i.Profile.Role.stored(), Invitation: persist.NewInvitation()}
		if known {
			who.Account = a.ID
		} else {
			who.Mail = i.Profile.Mail
		}
		for answer, status := range statuses {
			if status == i.Status {
				who.Answer = answer
			}
		}
		all = append(all, who)
	}
	return all, nil
}

// keepInvitations gives the attendees of x their stored invitations, so that their sessions and personal PINs stay valid.
func keepInvitations(attendees []persist.Attendee, x *exported, stored persist.Meeting) {
	unmatched := slices.Clone(stored.Attendees)
	for i, a := range attendees {
		who := persist.Account{ID: a.Account, Profile: bridge.Profile{Mail: x.Invitees[i].Profile.Mail, MailVerified: true}}
		if at := slices.IndexFunc(unmatched, schedule.PersonOf(who).Is); at >= 0 {
			attendees[i].Invitation = unmatched[at].InvitationTo(stored)
			unmatched = slices.Delete(unmatched, at, at+1)
		}
	}
}

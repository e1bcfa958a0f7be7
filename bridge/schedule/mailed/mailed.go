// Package mailed manages the personal invite codes in invitation mails, and revokes the credentials of removed
// attendees for every dialect that can remove one.
package mailed

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// Code returns the code of the first personal link of an address. It is derived from the identity key. The links that
// replace it have random codes; see IssuePersonal.
func Code(ids Keys, room bridge.RoomID, address string) persist.InviteCode {
	return persist.DerivedInviteCode([16]byte(ids.Key("mailed-invite\x00" + string(room) + "\x00" + strings.ToLower(address))))
}

// Invitee returns the bridge.Grant.Invitee of all personal links of an address, or "" without an address.
func Invitee(ids Keys, room bridge.RoomID, address string) bridge.UserID {
	if address == "" {
		return ""
	}
	return persist.Invite{Code: Code(ids, room, address)}.Grant().Invitee
}

// Withdraw revokes the credentials of the attendees in before that a meeting no longer has: their invitations, their
// personal PINs, the links in their mails, and the invites that they have created.
func (l Links) Withdraw(ctx context.Context, m persist.Meeting, before []persist.Attendee) error {
	ctx = context.WithoutCancel(ctx) // the removal is stored, so the client cannot repeat it
	removed, _ := SplitAttendees(m, before, m.Attendees)
	var errs []error
	creators := map[persist.AccountID]bool{}
	for _, a := range removed {
		account, err := AccountOf(ctx, l.env.Store.Accounts(), a)
		creators[account] = !account.IsZero() && account != m.Room.Creator
		errs = append(errs, err, l.env.Revocations.RetireGrant(ctx, a.InvitationTo(m).ID))
	}
	return errors.Join(append(errs, l.revokeStale(ctx, m.Room.Spec.ID, removed, creators))...)
}

// revokeStale revokes the invites of the given creators, and the personal invites that do not belong to the current
// address of an attendee.
func (l Links) revokeStale(ctx context.Context, room bridge.RoomID, removed []persist.Attendee, creators map[persist.AccountID]bool) error {
	// An attendee is stored before its invite, so reading in this order never revokes a concurrent invitation.
	invites, err := l.ListActive(ctx, room)
	invites = slices.DeleteFunc(invites, func(i persist.Invite) bool { return !i.Code.Derived() && !creators[i.Creator] })
	if err != nil || len(invites) == 0 {
		return err
	}
	m, err := l.env.Store.Meetings().OfRoom(ctx, room, persist.AccountID{})
	if err != nil {
		return err
	}
	current, currentErr := l.deriveInvitees(ctx, room, m.Attendees)
	withdrawn, err := l.deriveInvitees(ctx, room, removed)
	if err := cmp.Or(currentErr, err); err != nil {
		return err
	}
	since := l.findKeyStart(invites, current, withdrawn)
	for _, i := range invites {
		// The link of an earlier identity key matches no address, but may belong to any attendee.
		unknown := i.Code.Derived() && i.Created.Before(since) && len(current) > 0
		if current[i.Grant().Invitee] || unknown {
			continue
		}
		if err := l.RevokeInvite(ctx, i.Code, m.Creator); err != nil {
			return err
		}
	}
	return nil
}

// inviteeSet holds the results of Invitee for attendees.
type inviteeSet map[bridge.UserID]bool

func (l Links) deriveInvitees(ctx context.Context, room bridge.RoomID, attendees []persist.Attendee) (inviteeSet, error) {
	all := inviteeSet{}
	for _, a := range attendees {
		who, err := l.ContactOf(ctx, a)
		if err != nil {
			return nil, err
		}
		all[persist.Invite{Code: Code(l.env.IDs, room, who.Mail)}.Grant().Invitee] = true // unlike Invitee, never empty
	}
	return all, nil
}

// findKeyStart returns the earliest time at which the current identity key is known to have been in use.
func (l Links) findKeyStart(invites []persist.Invite, current, withdrawn inviteeSet) time.Time {
	since := l.env.Store.IdentitySince()
	for _, i := range invites {
		if who := i.Grant().Invitee; (current[who] || withdrawn[who]) && i.Created.Before(since) {
			since = i.Created
		}
	}
	return since
}

// IsActive reports whether neither an invite nor its issuer is revoked.
func (l Links) IsActive(ctx context.Context, i persist.Invite) bool {
	return i.Active && bridge.CodeOf(l.env.Revocations.CheckGrant(ctx, i.Grant())) != bridge.Forbidden
}

// RevokeInvite deactivates an invite, and ends the sessions that have joined with it.
func (l Links) RevokeInvite(ctx context.Context, code persist.InviteCode, by persist.AccountID) error {
	i, err := l.deactivate(ctx, code, by)
	if err != nil {
		return err
	}
	return l.env.Revocations.RetireGrant(ctx, i.Grant().ID)
}

func (l Links) deactivate(ctx context.Context, code persist.InviteCode, by persist.AccountID) (persist.Invite, error) {
	return l.env.Store.Invites().Change(ctx, code, func(i *persist.Invite) error {
		i.Active, i.Updated, i.UpdatedBy = false, time.Now(), by
		return nil
	})
}

// RevokeAll revokes all invites of a room.
func (l Links) RevokeAll(ctx context.Context, room bridge.RoomID, by persist.AccountID) error {
	all, err := l.ListActive(ctx, room)
	for _, i := range all {
		err = errors.Join(err, l.RevokeInvite(ctx, i.Code, by))
	}
	return err
}

// IsRevoked reports whether an attendee's account was revoked after the invitation. Mails then contain no credential.
func (l Links) IsRevoked(ctx context.Context, m persist.Meeting, a persist.Attendee) (bool, error) {
	account, err := AccountOf(ctx, l.env.Store.Accounts(), a)
	if err != nil {
		return false, err
	}
	at, err := l.env.Revocations.RevokedAt(ctx, account.Issuer())
	return !at.IsZero() && !a.InvitationTo(m).Issued.After(at), err
}

// FindAttendee returns the attendee whose invitation or mailed link yields a grant, or nil.
func (l Links) FindAttendee(ctx context.Context, m persist.Meeting, g bridge.Grant) (*persist.Attendee, error) {
	if i := slices.IndexFunc(m.Attendees, func(a persist.Attendee) bool { return a.InvitationTo(m).ID == g.ID }); i >= 0 {
		return &m.Attendees[i], nil
	}
	for _, a := range m.Attendees {
		who, err := l.ContactOf(ctx, a)
		if err != nil {
			return nil, err
		}
		if g.Invitee != "" && g.Invitee == Invitee(l.env.IDs, m.Room.Spec.ID, who.Mail) {
			return &a, nil
		}
	}
	return nil, nil
}

// AccountOf returns the account of an attendee, which is zero if there is none.
func AccountOf(ctx context.Context, accounts persist.Accounts, a persist.Attendee) (persist.AccountID, error) {
	if !a.Account.IsZero() || a.Mail == "" {
		return a.Account, nil
	}
	account, err := accounts.ByMail(ctx, a.Mail)
	if bridge.CodeOf(err) == bridge.NotFound {
		return persist.AccountID{}, nil
	}
	return account.ID, err
}

// ListActive returns the invites of a room that have not been deactivated, oldest first.
func (l Links) ListActive(ctx context.Context, room bridge.RoomID) ([]persist.Invite, error) {
	all, err := persist.ListAll(ctx, l.env.Store.Invites().List, room)
	return slices.DeleteFunc(all, func(i persist.Invite) bool { return !i.Active }), err
}

// ContactOf returns the name and the trusted address of an attendee. Either may be empty.
func (l Links) ContactOf(ctx context.Context, a persist.Attendee) (persist.Contact, error) {
	if a.Account.IsZero() {
		return a.Contact, nil
	}
	account, err := l.env.Store.Accounts().Get(ctx, a.Account)
	if bridge.CodeOf(err) == bridge.NotFound {
		return persist.Contact{}, nil
	}
	return persist.Contact{Name: account.Name, Mail: account.TrustedMail()}, err
}

// SplitAttendees returns the attendees of a list whose invitation is not in another list, and those whose invitation is.
func SplitAttendees(m persist.Meeting, list, other []persist.Attendee) (only, both []persist.Attendee) {
	known := map[bridge.GrantID]bool{}
	for _, a := range other {
		known[a.InvitationTo(m).ID] = true
	}
	for _, a := range list {
		if known[a.InvitationTo(m).ID] {
			both = append(both, a)
		} else {
			only = append(only, a)
		}
	}
	return only, both
}

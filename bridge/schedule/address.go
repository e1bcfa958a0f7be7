package schedule

import (
	"cmp"
	"context"
	"slices"
	"time"

	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mail"
)

// expiryOf returns the expiry of an address. It is never zero, because OpenTalk's frontend offers the first invite without
// an expiry as the link for all guests.
func expiryOf(knocking bool) time.Time {
	if knocking {
		return time.Now().AddDate(100, 0, 0)
	}
	return time.Now().Add(-time.Minute) // in the past by the clocks of all nodes
}

func (s *Service) addAddress(ctx context.Context, a Actor, room persist.StoredRoom, knocking bool) (persist.Invite, error) {
	i := persist.Invite{
		Code: persist.NewAddressCode(), Room: room.Spec.ID, Creator: a.Account, UpdatedBy: a.Account, Expires: expiryOf(knocking), Active: true,
	}
	return i, s.env.Store.Invites().Create(ctx, i)
}

// EnsureAddress returns the address of a result of FindRoom, and creates it if there is none.
func (s *Service) EnsureAddress(ctx context.Context, a Actor, m persist.Meeting) (persist.Invite, error) {
	i, err := s.Links.FindAddress(ctx, m.Room.Spec.ID)
	if err := cmp.Or(err, a.checkOwner(m)); err != nil || i.Active {
		return i, err
	}
	earlier, err := s.prepareAddress(ctx, a, m)
	if err != nil {
		return i, err
	}
	knocking := len(earlier) == 0 || earlier[len(earlier)-1].Expires.After(time.Now())
	created, err := s.addAddress(ctx, a, m.Room, knocking)
	if err != nil {
		return i, err
	}
	i, err = s.Links.FindAddress(ctx, m.Room.Spec.ID)
	if err == nil && i.Code != created.Code { // a concurrent request was first
		err = s.Links.RevokeInvite(ctx, created.Code, a.Account)
	}
	return i, err
}

// prepareAddress checks that a room may get a new address, and returns the earlier ones, oldest first.
func (s *Service) prepareAddress(ctx context.Context, a Actor, m persist.Meeting) ([]persist.Invite, error) {
	if err := cmp.Or(a.checkOwner(m), a.Limits.Budget.Take(a.Client)); err != nil {
		return nil, err
	}
	all, err := persist.ListAll(ctx, s.env.Store.Invites().List, m.Room.Spec.ID)
	all = slices.DeleteFunc(all, func(i persist.Invite) bool { return !i.Code.IsAddress() })
	if n := len(all); err == nil && n > 0 && !all[n-1].Active { // a failed replacement may have left its guests connected
		err = s.env.Revocations.RetireGrant(ctx, all[n-1].Grant().ID)
	}
	if err == nil {
		_, err = s.countInvites(ctx, a.Limits, m.Room.Spec.ID) // prunes the revoked addresses
	}
	return all, err
}

// SetKnocking decides whether new guests can knock at the address. Guests who attend with it stay, and can return.
func (s *Service) SetKnocking(ctx context.Context, a Actor, m persist.Meeting, on bool) (persist.Invite, error) {
	i, err := s.EnsureAddress(ctx, a, m)
	if err != nil {
		return i, err
	}
	return s.SetExpiry(ctx, a, i, expiryOf(on))
}

// ReplaceAddress revokes the address, which disconnects its guests, and creates another. The organizer's calendar entry has
// the address, so the organizer gets an update.
func (s *Service) ReplaceAddress(ctx context.Context, a Actor, m persist.Meeting, knocking bool) (address persist.Invite, _ Result, _ error) {
	ctx, cancel := detach(ctx)
	defer cancel()
	earlier, err := s.prepareAddress(ctx, a, m)
	for _, i := range earlier {
		if err == nil && s.Links.IsActive(ctx, i) {
			err = s.Links.RevokeInvite(ctx, i.Code, a.Account)
		}
	}
	if err != nil {
		return address, Result{}, err
	}
	a.Silent = a.Silent || m.ID.IsZero() || m.IsStandingRoom() || !s.mailsLinks(a, m) || isOrganizerInvited(m)
	r, err := s.commit(ctx, a, func(ctx context.Context) (_ []mail.Notice, err error) {
		m := m // a retry of the transaction needs the original
		if !a.Silent {
			m, err = s.raiseSequence(ctx, m.ID)
		}
		if err == nil {
			address, err = s.addAddress(ctx, a, m.Room, knocking)
		}
		return []mail.Notice{{Kind: mail.Update, Meeting: m, ToOrganizer: true}}, err
	})
	r, err = a.sendMail(ctx, r, err)
	return address, r, err
}

// mailsLinks reports whether a replaced link of a meeting is mailed.
func (s *Service) mailsLinks(a Actor, m persist.Meeting) bool {
	return a.Links.Page != nil && s.env.Mail != nil && !HasEnded(m, time.Now())
}

// isOrganizerInvited reports whether the organizer has an invitee's calendar entry, with a personal link instead of the address.
func isOrganizerInvited(m persist.Meeting) bool {
	return slices.ContainsFunc(m.Attendees, Person{m.Creator, m.Organizer.Mail}.Is)
}

// raiseSequence locks a meeting and gives it a new revision, without which a calendar may ignore an update.
func (s *Service) raiseSequence(ctx context.Context, id persist.MeetingID) (persist.Meeting, error) {
	return s.env.Store.Meetings().Change(ctx, id, func(m *persist.Meeting) error {
		m.Sequence++
		return nil
	})
}

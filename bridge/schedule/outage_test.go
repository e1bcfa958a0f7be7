package schedule_test

import (
	"context"
	"crypto/sha256"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
	"dragoman/bridge/schedule/mailed"
)

var errOutage = bridge.Errorf(bridge.Unavailable, "the database is unreachable")

type unwritableTickets struct{ gate.TicketStore }

func (unwritableTickets) Put(context.Context, persist.TicketKind, bridge.Secret, []byte, time.Time) error {
	return errOutage
}

// After a failed replacement, the host either repeats it, or reloads the page, which creates the missing address.
func TestNextAddressCompletesAFailedReplacement(t *testing.T) {
	for _, reloads := range []bool{false, true} {
		onSite(t, func(s *site) {
			s.ann.AddsAddress = true
			m := s.create(0)
			old, failing := s.findAddress(m.Room), s.env
			failing.Revocations = gate.NewRevocations(func() gate.TicketStore { return unwritableTickets{s.db.Tickets()} }, s.env.Log)
			_, _, err := schedule.New(failing).ReplaceAddress(s.ctx, s.ann, m, true)
			hasCode(s.t, bridge.Unavailable, err)
			if reloads {
				_, err = s.EnsureAddress(s.ctx, s.ann, m)
			} else {
				_, _, err = s.ReplaceAddress(s.ctx, s.ann, m, true)
			}
			hasCode(s.t, 0, err)
			hasCode(s.t, bridge.Forbidden, s.env.Revocations.CheckGrant(s.ctx, old.Grant()))
		})
	}
}

func TestEditKeepsTheLinksOfAttendees(t *testing.T) {
	for address, keepsAll := range map[string]bool{"ben@example.org": false, "former@example.org": true} {
		onSite(t, func(s *site) {
			s.ann.KeepsLinksOnEdit = keepsAll
			m := s.create(0, invitee("ben"))
			link := persist.Invite{Code: mailed.Code(s.env.IDs, m.Room.Spec.ID, address), Room: m.Room.Spec.ID, Creator: s.ann.Account, Active: true}
			hasCode(s.t, 0, s.db.Invites().Create(s.ctx, link))
			s.change(0, m, rename)
			s.expect("the link of "+address+" is active", s.Links.IsActive(s.ctx, link), true)
		})
	}
}

type (
	storeWithoutLookup    struct{ persist.Store }
	meetingsWithoutLookup struct{ persist.Meetings }
)

func (s storeWithoutLookup) Meetings() persist.Meetings {
	return meetingsWithoutLookup{s.Store.Meetings()}
}

func (meetingsWithoutLookup) OfRoom(context.Context, bridge.RoomID, persist.AccountID) (persist.Entry, error) {
	return persist.Entry{}, errOutage
}

// Another meeting may have the same room.
func TestCancellationKeepsInvitesIfTheLookupFails(t *testing.T) {
	onSite(t, func(s *site) {
		s.ann.KeepsCancelled = true
		m := s.create(0)
		link, failing := s.createInvite(0, m), s.env
		failing.Store = storeWithoutLookup{s.db}
		_, err := schedule.New(failing).Cancel(s.ctx, s.ann, m, "")
		hasCode(s.t, bridge.Unavailable, err)
		s.expect("the link is active", s.Links.IsActive(s.ctx, link), true)
	})
}

func TestDeferredMailIsSentIfAnotherEffectFails(t *testing.T) {
	onSite(t, func(s *site) {
		m := s.create(0, invitee("ben"))
		s.inbox.received = nil
		s.env.Store, s.ann.DefersMail = storeWithoutLookup{s.db}, true
		_, err := schedule.New(s.env).Cancel(s.ctx, s.ann, m, "")
		hasCode(s.t, bridge.Unavailable, err)
		s.expect("mails", len(s.inbox.received), 1)
	})
}

func TestNextChangeCompletesAFailedRemoval(t *testing.T) {
	onSite(t, func(s *site) {
		m := s.create(0, invitee("ben"))
		link := persist.Invite{Code: mailed.Code(s.env.IDs, m.Room.Spec.ID, "ben@example.org"), Room: m.Room.Spec.ID, Creator: s.ann.Account, Active: true}
		hasCode(s.t, 0, s.db.Invites().Create(s.ctx, link))
		s.change(0, m, rename)
		s.env.Store = storeWithoutLookup{s.db}
		hasCode(s.t, bridge.Unavailable, schedule.New(s.env).RemoveAttendees(s.ctx, s.ann, m.ID, isBen))
		s.change(0, m, rename)
		link, err := s.Invites().Get(s.ctx, link.Code)
		hasCode(s.t, 0, err)
		s.expect("the link is active", link.Active, false)
	})
}

type (
	storeWithoutPINs  struct{ persist.Store }
	unreadableDialIns struct{ persist.DialIns }
)

func (storeWithoutPINs) DialIns() persist.DialIns { return unreadableDialIns{} }

func (unreadableDialIns) OfRoom(context.Context, bridge.RoomID) (persist.DialIn, error) {
	return persist.DialIn{}, errOutage
}

func TestFailedCreationSendsNoInvitation(t *testing.T) {
	onSite(t, func(s *site) {
		m := s.create(0)
		m.ID, m.Room, m.Attendees = persist.NewMeetingID(), s.newRoom(), []persist.Attendee{invitee("ben")}
		s.env.Store, s.ann.AlwaysDialIn = storeWithoutPINs{s.db}, true
		_, err := schedule.New(s.env).Create(s.ctx, s.ann, m)
		hasCode(s.t, bridge.Unavailable, err)
		s.expectMails()
	})
}

func TestRemovalKeepsTheLinksOfAnEarlierKey(t *testing.T) {
	onSite(t, func(s *site) {
		m := s.create(0, invitee("ben"), invitee("cleo"))
		store := func(code persist.InviteCode, age time.Duration) persist.InviteCode {
			hasCode(s.t, 0, s.db.Invites().Create(s.ctx, persist.Invite{Code: code, Room: m.Room.Spec.ID, Created: time.Now().Add(-age), Active: true}))
			return code
		}
		ofEarlierKey := store(persist.DerivedInviteCode([16]byte{1}), 3*day)
		ofBen := store(mailed.Code(hashKeys{}, m.Room.Spec.ID, "ben@example.org"), 2*day)
		ofFormerAddress := store(mailed.Code(hashKeys{}, m.Room.Spec.ID, "former@example.org"), day)
		s.env.Store, s.env.IDs = storeWithNewKey{s.db}, hashKeys{}
		hasCode(s.t, 0, schedule.New(s.env).RemoveAttendees(s.ctx, s.ann, m.ID, isBen))
		for code, want := range map[persist.InviteCode]bool{ofEarlierKey: true, ofBen: false, ofFormerAddress: false} {
			link, err := s.Invites().Get(s.ctx, code)
			hasCode(s.t, 0, err)
			s.expect("the link of "+link.Created.String()+" is active", link.Active, want)
		}
	})
}

type storeWithNewKey struct{ persist.Store }

func (storeWithNewKey) IdentitySince() time.Time { return time.Now() }

type hashKeys struct{}

func (hashKeys) Key(use string) []byte { return new(sha256.Sum256([]byte(use)))[:] }

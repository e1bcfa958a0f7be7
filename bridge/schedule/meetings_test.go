package schedule_test

import (
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule"
)

func rename(m *persist.Meeting) { m.Title += "!" }

func inviteCy(m *persist.Meeting) { m.Attendees = append(m.Attendees, invitee("cy")) }

func isBen(a persist.Attendee) bool { return a.Name == "ben" }

func TestMailsAndRevisions(t *testing.T) {
	onSite(t, func(s *site) {
		m := s.create(0, invitee("ben"))
		s.expectMails("ben: Invitation")
		s.change(0, m, func(m *persist.Meeting) {
			rename(m)
			inviteCy(m)
		})
		s.expectMails("ben: Updated invitation", "cy: Invitation")
		hasCode(s.t, 0, s.RemoveAttendees(s.ctx, s.ann, m.ID, isBen))
		hasCode(s.t, bridge.NotFound, s.RemoveAttendees(s.ctx, s.ann, m.ID, isBen))
		s.expectMails("ben: Invitation withdrawn")
		s.expect("revision", s.reload(m).Sequence, 2)

		s.change(0, m, func(*persist.Meeting) {})
		s.expectMails()
		s.ann.MailsEveryChange, s.ann.KeepsCancelled = true, true
		m = s.change(0, m, func(*persist.Meeting) {})
		s.expectMails("cy: Updated invitation")
		s.cancel(m)
		s.expectMails("cy: Cancelled")
		hasCode(s.t, 0, s.DeleteRoom(s.ctx, s.ann, m.Room.Spec.ID))
		s.expectMails()
	})
}

func TestPromotedInviteeGetsMail(t *testing.T) {
	onSite(t, func(s *site) {
		m := s.create(0, invitee("ben"), invitee("cy"))
		s.inbox.received = nil
		for range 2 {
			s.change(0, m, func(m *persist.Meeting) { m.Attendees[0].Role = bridge.Moderator })
		}
		s.expectMails("ben: Updated invitation")
		s.expect("the mail names the role", strings.Contains(s.inbox.last.Text, "You are a co-host"), true)
		s.inbox.refusal = bridge.Errorf(bridge.TooMany, "the mail budget is exhausted")
		s.change(0, m, func(m *persist.Meeting) { m.Attendees[1].Role = bridge.Moderator })
	})
}

func TestNewRoomGetsPINAndAddressOnRequest(t *testing.T) {
	onSite(t, func(s *site) {
		for _, want := range []bool{false, true} {
			s.ann.AlwaysDialIn, s.ann.AddsAddress = want, want
			unscheduled := s.newRoom()
			hasCode(s.t, 0, s.CreateRoom(s.ctx, s.ann, unscheduled, want))
			for _, room := range []persist.StoredRoom{unscheduled, s.create(0).Room} {
				_, err := s.PINs.OfRoom(s.ctx, room.Spec.ID)
				s.expect("has a PIN", err == nil, want)
				s.expect("has an address", s.findAddress(room).Good(time.Now()), want)
			}
		}
	})
}

func TestReplacedAddressStaysRevoked(t *testing.T) {
	onSite(t, func(s *site) {
		m := s.create(0)
		link := s.createInvite(0, m)
		old, err := s.EnsureAddress(s.ctx, s.ann, m)
		hasCode(s.t, 0, err)
		s.expect("the first address is open", s.findAddress(m.Room).Good(time.Now()), true)
		_, err = s.EnsureAddress(s.ctx, schedule.Actor{}, m)
		hasCode(s.t, bridge.Forbidden, err)
		next, _, err := s.ReplaceAddress(s.ctx, s.ann, m, true)
		hasCode(s.t, 0, err)
		s.expect("address", s.findAddress(m.Room).Code, next.Code)
		s.expect("the link is active", s.Links.IsActive(s.ctx, link), true)

		hasCode(s.t, 0, s.env.Revocations.RevokeGrant(s.ctx, link.Grant().ID))
		for _, revoked := range []persist.Invite{old, link} {
			i, err := s.SetExpiry(s.ctx, s.ann, revoked, time.Time{})
			hasCode(s.t, 0, err)
			s.expect("active after a new expiry", i.Active, false)
		}
	})
}

func TestAccessOfInvitees(t *testing.T) {
	onSite(t, func(s *site) {
		cy := schedule.Person{Account: persist.AccountOf("test:cy"), Mail: "cy@example.org"}
		m := s.reload(s.create(0, invitee("ben"), invitee("cy"), persist.Attendee{Account: cy.Account, Role: bridge.Moderator}))
		expectRole := func(p schedule.Person, want bridge.Role) {
			s.t.Helper()
			a, err := s.AccessOf(s.ctx, p, m)
			hasCode(s.t, 0, err)
			s.expect("role", a.Role, want)
		}
		expectRole(s.ann.Person, bridge.Moderator)
		expectRole(schedule.Person{}, bridge.NoRole)
		expectRole(cy, bridge.Moderator)
		hasCode(s.t, 0, s.env.Revocations.RevokeGrant(s.ctx, m.Attendees[2].Grant(m).ID))
		expectRole(cy, bridge.Speaker)

		ben := persist.Account{Profile: bridge.Profile{Mail: "BEN@example.org"}}
		expectRole(schedule.PersonOf(ben), bridge.NoRole)
		ben.MailVerified = true
		expectRole(schedule.PersonOf(ben), bridge.Speaker)
		hasCode(s.t, 0, s.RemoveAttendees(s.ctx, s.ann, m.ID, isBen))
		expectRole(schedule.PersonOf(ben), bridge.NoRole) // m still lists Ben, but his grant is revoked
		m.Organizer.Mail = ben.Mail
		expectRole(schedule.PersonOf(ben), bridge.Moderator)
	})
}

func TestOperatorsAddressesAreTrusted(t *testing.T) {
	onSite(t, func(s *site) {
		for user, want := range map[bridge.UserID]string{"file:jo": "jo@example.org", "callback:jo": "jo@example.org", "oidc:test/jo": ""} {
			a, err := s.env.Store.Accounts().LogIn(s.ctx, persist.Account{User: user, Profile: bridge.Profile{Mail: "jo@example.org"}})
			hasCode(s.t, 0, err)
			contact, err := s.Links.ContactOf(s.ctx, persist.Attendee{Account: a.ID})
			hasCode(s.t, 0, err)
			s.expect("contact", contact.Mail, want)
			s.expect("person", schedule.PersonOf(a).Mail, want)
		}
	})
}

func TestChangesReachTheRunningRoom(t *testing.T) {
	onSite(t, func(s *site) {
		m := s.create(0, persist.Attendee{Account: persist.AccountOf("test:ben")})
		for _, req := range []bridge.JoinRequest{
			{Name: "ann", User: "test:ann", Grant: bridge.Grant{Role: bridge.Moderator}},
			{Name: "ben", User: "test:ben", Grant: bridge.Grant{Role: bridge.Speaker}},
			{Name: "phone", User: "test:ben", Kind: bridge.Phone, Grant: bridge.Grant{ID: "pin", Role: bridge.Speaker}},
			{Name: "cy", User: "test:cy", Grant: bridge.Grant{Role: bridge.Moderator}},
			{Name: "guest", Grant: bridge.Grant{Role: bridge.Speaker}},
		} {
			req.Room, req.Create, req.Grant.Kind = m.Room.Spec.ID, &m.Room.Spec, bridge.GrantToken
			_, err := s.env.Host.Join(s.ctx, req)
			hasCode(s.t, 0, err)
		}
		apply := func(edit func(*persist.Meeting)) bridge.Snapshot {
			s.change(0, m, edit)
			at, err := bridge.ReadRoom(s.ctx, s.env.Host, m.Room.Spec.ID, "test")
			hasCode(s.t, 0, err)
			return at
		}
		for _, role := range []bridge.Role{bridge.Moderator, bridge.Speaker} {
			roles := map[string]bridge.Role{}
			for _, p := range apply(func(m *persist.Meeting) { m.Attendees[0].Role = role }).Participants {
				roles[p.Name] = p.Role
			}
			s.expect("roles", roles, map[string]bridge.Role{
				"ann": bridge.Moderator, "ben": role, "phone": bridge.Speaker, "cy": bridge.Moderator, "guest": bridge.Speaker,
			})
		}
		s.expect("title", apply(func(m *persist.Meeting) { m.Room.Spec.Title = "New" }).Room.Title, "New")
		s.expect("waiting room", apply(func(m *persist.Meeting) { m.Room.Spec.WaitingRoom = true }).Room.WaitingRoom, true)
		s.ann.WaitingRoomAtStart = true
		s.expect("waiting room", apply(func(m *persist.Meeting) { m.Room.Spec.WaitingRoom = false }).Room.WaitingRoom, true)
		s.cancel(m)
		_, err := s.env.Host.Lookup(s.ctx, m.Room.Spec.ID)
		hasCode(s.t, bridge.NotFound, err)
	})
}

func TestDeletedPastMeetingIsNotReportedAsCancelled(t *testing.T) {
	onSite(t, func(s *site) {
		m := s.create(0)
		time.Sleep(2 * day) // virtual time
		s.cancel(m)
		_, err := s.FindCancelled(s.ctx, string(m.Room.Spec.ID))
		hasCode(s.t, bridge.NotFound, err)
	})
}

func TestDeletionDoesNotRenewACancellationRecord(t *testing.T) {
	onSite(t, func(s *site) {
		s.ann.KeepsCancelled = true
		m := s.change(0, s.create(0), repeatDaily(50))
		s.cancel(m)
		time.Sleep(40 * day) // virtual time
		hasCode(s.t, 0, s.DeleteRoom(s.ctx, s.ann, m.Room.Spec.ID))
		_, err := s.FindCancelled(s.ctx, string(m.Room.Spec.ID))
		hasCode(s.t, bridge.NotFound, err)
	})
}

package schedule_test

import (
	"sync/atomic"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/schedule"
)

func TestRoomLimit(t *testing.T) {
	onSite(t, func(s *site) {
		s.ann.Limits = schedule.Limits{Rooms: schedule.Limit{Max: 2}, Upcoming: schedule.Limit{Max: 2}, Refused: new(atomic.Uint64)}
		s.ann.KeepsCancelled = true
		m := s.create(0)
		hasCode(s.t, 0, s.CreateRoom(s.ctx, s.ann, s.newRoom(), false))
		hasCode(s.t, bridge.TooMany, s.CreateRoom(s.ctx, s.ann, s.newRoom(), true))
		s.create(bridge.TooMany)
		s.expect("refusals", s.ann.Limits.Refused.Load(), uint64(2))
		s.cancel(m)
		s.create(0)
	})
}

func TestUpcomingLimit(t *testing.T) {
	onSite(t, func(s *site) {
		s.ann.Limits.Upcoming.Max = 2
		hasCode(s.t, 0, s.CreateRoom(s.ctx, s.ann, s.newRoom(), false))
		s.create(0)
		s.create(0)
		s.create(bridge.TooMany)
		time.Sleep(2 * day) // virtual time
		s.ann.Limits.ListUnscheduled = s.db.ListUnscheduledRooms
		s.create(0)
		s.create(bridge.TooMany)
	})
}

func TestInviteLimitExcludesTheAddress(t *testing.T) {
	onSite(t, func(s *site) {
		s.ann.AddsAddress, s.ann.Limits.Invites.Max = true, 2
		m := s.create(0)
		first := s.createInvite(0, m)
		s.createInvite(0, m)
		hasCode(s.t, 0, s.Links.RevokeInvite(s.ctx, first.Code, s.ann.Account))
		s.createInvite(bridge.TooMany, m)
		s.ann.Limits.PruneInvites = s.db.PruneInvites
		s.createInvite(0, m)
		s.createInvite(bridge.TooMany, m)
	})
}

func TestRemovedAttendeesUseTheBudget(t *testing.T) {
	onSite(t, func(s *site) {
		s.ann.Limits.Budget = bridge.NewQuota(2, "changes")
		m := s.create(0, invitee("ben"))
		hasCode(s.t, 0, s.RemoveAttendees(s.ctx, s.ann, m.ID, isBen))
		s.change(bridge.TooMany, m, inviteCy)
		s.createInvite(bridge.TooMany, m)
		s.change(0, m, rename)
	})
}

func TestMailBudgetRefusesOnlyChangesThatNeedMail(t *testing.T) {
	onSite(t, func(s *site) {
		m := s.create(0, invitee("ben"))
		s.inbox.refusal = bridge.Errorf(bridge.TooMany, "too many mails")
		s.create(bridge.TooMany, invitee("ben"))
		s.create(0)
		s.change(bridge.TooMany, m, rename)
		s.ann.Silent = true
		s.change(0, m, rename)
		s.expectMails("ben: Invitation")
		s.ann.Silent, s.ann.MailsEveryChange = false, true
		s.change(0, m, rename)
	})
}

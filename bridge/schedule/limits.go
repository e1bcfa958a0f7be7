package schedule

import (
	"cmp"
	"context"
	"slices"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mail"
	"dragoman/bridge/schedule/series"
)

// A Limit is a maximum, with the configuration key that sets it. A Max of 0 is no limit.
type Limit struct {
	Max int
	Key string
}

// Limits bounds what a user can create through one API. Cancelled meetings count towards no limit.
type Limits struct {
	Rooms      Limit // per account, with those of past meetings
	Upcoming   Limit // meetings per account
	Invites    Limit // per room
	Exceptions Limit // per series

	// The remaining fields may be nil.
	Budget  *bridge.Quota  // of new rooms, new invites and removed attendees
	Refused *atomic.Uint64 // counts the refusals by a Limit
	// ListUnscheduled returns a page of an account's rooms that have no meeting. They count towards Upcoming.
	ListUnscheduled func(ctx context.Context, creator persist.AccountID, offset, limit int) ([]persist.StoredRoom, error)
	// PruneInvites deletes the unusable invites of a room that has reached its limit.
	PruneInvites func(context.Context, bridge.RoomID) error
}

func (l Limit) isReached(n int) bool { return l.Max > 0 && n >= l.Max }

// check returns TooMany if n has reached a limit. The message has a verb for n.
func (l Limits) check(limit Limit, n int, reason bridge.NoticeKind, message string) error {
	if !limit.isReached(n) {
		return nil
	}
	if l.Refused != nil {
		l.Refused.Add(1)
	}
	return bridge.Errorf(bridge.TooMany, message+" (%s)", n, limit.Key).WithReason(reason, "limit", n)
}

// CheckExceptions returns TooMany if a series cannot have another exception.
func (l Limits) CheckExceptions(r series.Recurring) error {
	return l.check(l.Exceptions, len(r.Exceptions), "refusal.exceptionLimit", "exception limit reached: %d dates of the series are changed; start a new series")
}

func (s *Service) checkRoomLimits(ctx context.Context, a Actor) error {
	l := a.Limits
	if err := l.Budget.Take(a.Client); err != nil {
		return err
	}
	_, n, err := s.env.Store.Rooms().List(ctx, a.Account, 0, 1)
	if err == nil {
		err = l.check(l.Rooms, n, "refusal.meetingLimit", "room limit reached: you have %d rooms and meetings; delete some")
	}
	if err != nil || !l.Upcoming.isReached(n) { // each meeting has a room, and rooms are cheaper to count
		return err
	}
	if n, err = s.countUpcoming(ctx, a.Account, l.Upcoming.Max); err != nil {
		return err
	}
	if l.ListUnscheduled == nil || l.Upcoming.isReached(n) {
		return l.check(l.Upcoming, n, "refusal.meetingLimit", "you have %d upcoming meetings: cancel some")
	}
	if last, err := l.ListUnscheduled(ctx, a.Account, l.Upcoming.Max-n-1, 1); len(last) == 0 { // the room that would fill the limit
		return err
	}
	return l.check(l.Upcoming, l.Upcoming.Max, "refusal.meetingLimit", "meeting limit reached: you have %d rooms and upcoming meetings; delete some")
}

// countUpcoming counts the meetings that an account has created and that have not ended, up to limit.
func (s *Service) countUpcoming(ctx context.Context, creator persist.AccountID, limit int) (n int, err error) {
	q := persist.Query{Viewer: creator, From: time.Now(), Limit: 100}
	for {
		page, err := s.env.Store.Meetings().List(ctx, q)
		if err != nil {
			return 0, err
		}
		for _, e := range page.Entries {
			if e.Creator == creator {
				n++
			}
		}
		if q.After = page.Next; q.After == "" || n >= limit {
			return min(n, limit), nil
		}
	}
}

func (s *Service) checkInviteLimit(ctx context.Context, l Limits, room bridge.RoomID) error {
	message := "invite limit reached: the room has %d invites; use one of them"
	if l.PruneInvites != nil {
		message = "link limit reached: the room has %d links; revoke some"
	}
	n, err := s.countInvites(ctx, l, room)
	return cmp.Or(err, l.check(l.Invites, n, "refusal.linkLimit", message))
}

// countInvites counts a room's invites. At the limit, it prunes them first, and excludes the address.
func (s *Service) countInvites(ctx context.Context, l Limits, room bridge.RoomID) (int, error) {
	_, n, err := s.env.Store.Invites().List(ctx, room, 0, 1)
	if l.PruneInvites != nil && l.Invites.isReached(n) {
		if err := l.PruneInvites(ctx, room); err != nil {
			return 0, err
		}
		_, n, err = s.env.Store.Invites().List(ctx, room, 0, 1)
	}
	if !l.Invites.isReached(n) {
		return n, err
	}
	address, err := s.Links.FindAddress(ctx, room)
	if address.Active {
		n--
	}
	return n, err
}

// checkMailBudget refuses a change whose invitations or updates could not be mailed.
func (s *Service) checkMailBudget(a Actor, notices ...mail.Notice) error {
	if a.Silent || a.MailsEveryChange || !slices.ContainsFunc(notices, mail.Notice.NeedsBudget) {
		return nil
	}
	return s.newSender(a).CheckBudget()
}

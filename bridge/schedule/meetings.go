package schedule

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mail"
	"dragoman/bridge/schedule/mailed"
	"dragoman/bridge/schedule/series"
)

// attrDialIn marks a meeting of asn that has received its PIN, so that a deleted PIN does not return.
const attrDialIn = "dial_in"

// Create stores a new meeting with its room and a PIN, and invites the attendees.
func (s *Service) Create(ctx context.Context, a Actor, m persist.Meeting) (Result, error) {
	ctx, cancel := detach(ctx)
	defer cancel()
	now := time.Now()
	m.Creator, m.Created = a.Account, now
	m.UpdatedBy, m.Updated = a.Account, now
	m.LastEnds = series.LastEnd(m)
	s.markDialIn(&m)
	invitation := mail.Notice{Kind: mail.Invitation, Meeting: m, To: m.Attendees, ToOrganizer: true}
	err := s.checkMailBudget(a, invitation)
	if err == nil {
		err = s.checkRoomLimits(ctx, a)
	}
	if err != nil {
		return Result{}, err
	}
	r, err := s.commit(ctx, a, func(ctx context.Context) ([]mail.Notice, error) {
		err := s.env.Store.Meetings().Create(ctx, m)
		if err == nil && (a.AlwaysDialIn || s.env.Telephone != "") {
			err = s.addDialIn(ctx, m.Room)
		}
		if err == nil && a.AddsAddress {
			_, err = s.addAddress(ctx, a, m.Room, true)
		}
		return []mail.Notice{invitation}, err
	})
	return a.sendMail(ctx, r, err)
}

// markDialIn sets attrDialIn. A meeting of asn that is stored without a PIN gets one at its next change.
func (s *Service) markDialIn(m *persist.Meeting) {
	if s.env.Telephone != "" && mail.IsConference(*m) {
		attrs := map[string]string{attrDialIn: "true"}
		maps.Copy(attrs, m.Attrs)
		m.Attrs = attrs
	}
}

// Change stores a new revision of a meeting, and applies its effects. edit follows the rules of persist.Store, and
// replaces the maps that it changes.
func (s *Service) Change(ctx context.Context, a Actor, id persist.MeetingID, edit func(*persist.Meeting) error) (Result, error) {
	return s.change(ctx, a, id, func(was persist.Meeting, m *persist.Meeting) error {
		if err := edit(m); err != nil {
			return err
		}
		a.revise(m)
		s.markDialIn(m)
		if !series.SameSchedule(was, *m) {
			m.LastEnds = time.Time{} // expanding a series takes too long for the store's lock
		}
		update, invitation, _ := a.noticesOf(was, *m)
		if err := s.checkMailBudget(a, update, invitation); err != nil || len(invitation.To) == 0 {
			return err
		}
		return a.Limits.Budget.Check(a.Client)
	})
}

// ChangeAttendees is Change for an edit of only the attendees. It leaves Updated, and needs no mail budget. A new role
// or response is not a new revision.
func (s *Service) ChangeAttendees(ctx context.Context, a Actor, id persist.MeetingID, edit func(*persist.Meeting) error) (Result, error) {
	return s.change(ctx, a, id, func(was persist.Meeting, m *persist.Meeting) error {
		err := edit(m)
		if len(m.Attendees) != len(was.Attendees) {
			m.Sequence++
		}
		return err
	})
}

// RemoveAttendees removes the attendees that match, or returns NotFound.
func (s *Service) RemoveAttendees(ctx context.Context, a Actor, id persist.MeetingID, match func(persist.Attendee) bool) error {
	_, err := s.ChangeAttendees(ctx, a, id, func(m *persist.Meeting) error {
		if !slices.ContainsFunc(m.Attendees, match) {
			return bridge.Errorf(bridge.NotFound, "that user is not invited")
		}
		m.Attendees = slices.DeleteFunc(m.Attendees, match)
		return nil
	})
	return err
}

// change derives all effects from the old and the new meeting. Their order is: permission and budget, store with the
// mail queue, revocation, running room, delivery.
func (s *Service) change(ctx context.Context, a Actor, id persist.MeetingID, edit func(was persist.Meeting, m *persist.Meeting) error) (Result, error) {
	ctx, cancel := detach(ctx)
	defer cancel()
	var was persist.Meeting
	r, err := s.commit(ctx, a, func(ctx context.Context) ([]mail.Notice, error) {
		m, err := s.env.Store.Meetings().Change(ctx, id, func(m *persist.Meeting) error {
			if m.Cancelled {
				return ErrCancelled
			}
			if err := a.checkOwner(*m); err != nil {
				return err
			}
			was = *m
			m.Attendees = slices.Clone(m.Attendees)
			return edit(was, m)
		})
		if err != nil {
			return nil, err
		}
		update, invitation, removal := a.noticesOf(was, m)
		if len(update.To) == 0 { // after the check of the mail budget, which must not prevent a promotion
			update.To = listPromotedInvitees(was, m)
		}
		return []mail.Notice{update, invitation, removal}, s.updateMailedRecords(ctx, was, m)
	})
	if bridge.CodeOf(err) == bridge.Exists { // a repeated request conflicts with its own change
		err = cmp.Or(s.updateRunningRoom(ctx, Actor{}, was, was), err)
	}
	if err != nil {
		return r, err
	}
	return a.sendMail(ctx, r, s.applyEffects(ctx, a, was, r.Meeting))
}

// applyEffects completes a stored change, except for its mails.
func (s *Service) applyEffects(ctx context.Context, a Actor, was, m persist.Meeting) (err error) {
	if !series.SameSchedule(was, m) {
		err = s.updateLastEnd(ctx, m)
	}
	_, _, removal := a.noticesOf(was, m)
	if len(removal.To) > 0 {
		a.Limits.Budget.Add(a.Client, len(removal.To)) // each leaves a revocation in the store
	}
	checksLinks := !a.KeepsLinksOnEdit && m.Sequence != was.Sequence
	if len(removal.To) > 0 || checksLinks { // also revokes the links that a failed removal has left
		err = errors.Join(err, s.Links.Withdraw(ctx, m, removal.To))
	}
	return errors.Join(err, s.updateRunningRoom(ctx, a, was, m))
}

// updateMailedRecords adapts the other records that the mails about a changed meeting show.
func (s *Service) updateMailedRecords(ctx context.Context, was, m persist.Meeting) (err error) {
	if !series.SameSchedule(was, m) {
		if err = s.carryExceptions(ctx, was, m); err == nil {
			err = s.pruneExceptions(ctx, m)
		}
	}
	if err == nil && was.Attrs[attrDialIn] != m.Attrs[attrDialIn] {
		err = s.addDialIn(ctx, m.Room)
	}
	return err
}

func (a Actor) revise(m *persist.Meeting) {
	m.Sequence++
	m.UpdatedBy, m.Updated = a.Account, time.Now()
}

func (a Actor) noticesOf(was, m persist.Meeting) (update, invitation, removal mail.Notice) {
	added, kept := mailed.SplitAttendees(m, m.Attendees, was.Attendees)
	removed, _ := mailed.SplitAttendees(m, was.Attendees, m.Attendees)
	update = mail.OfChange(was, m)
	if len(update.To) > 0 || a.MailsEveryChange {
		update.To = kept
	}
	return update, mail.Notice{Kind: mail.Invitation, Meeting: m, To: added}, mail.Notice{Kind: mail.Removal, Meeting: m, To: removed}
}

// HasEnded reports whether the end time of a meeting has passed.
func HasEnded(m persist.Meeting, now time.Time) bool {
	switch {
	case m.Timeless:
		return false
	case len(m.Recurrence) > 0:
		end := series.LastEnd(m)
		return !end.IsZero() && !end.After(now)
	}
	return !m.Ends.At.After(now)
}

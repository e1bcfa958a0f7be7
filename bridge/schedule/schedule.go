// Package schedule holds the rules of scheduled meetings, and of users' rooms and invites. An API decodes a request,
// calls the Service and encodes the result.
package schedule

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mail"
	"dragoman/bridge/schedule/mailed"
	"dragoman/bridge/schedule/pins"
)

// Service changes meetings, rooms and invites. It has no state besides the store.
type Service struct {
	Links mailed.Links
	PINs  pins.Registry

	env mailed.Env
}

// New returns a Service.
func New(env mailed.Env) *Service { return &Service{mailed.New(env), pins.New(env), env} }

// Meetings gives read access to the stored meetings.
func (s *Service) Meetings() persist.MeetingReader { return s.env.Store.Meetings() }

// Rooms gives read access to the stored rooms.
func (s *Service) Rooms() persist.RoomReader { return s.env.Store.Rooms() }

// Invites gives read access to the stored invites.
func (s *Service) Invites() persist.InviteReader { return s.env.Store.Invites() }

// changeTimeout limits a change with all its effects.
const changeTimeout = time.Minute

// detach returns the context of a change. A client that disconnects must not separate a stored change from its effects.
func detach(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), changeTimeout)
}

// An Actor is a user who makes a change through an API.
type Actor struct {
	Person
	Options
	Client bridge.Creator // against whose budgets the change counts
	Links  mail.Links
	Silent bool // send no mail
	// Authorized means that the API has verified another right to the change than owning the meeting.
	Authorized bool
	// SetsSecrets and SetsRoleOf name values that the running room gets even if the store already has them, so that
	// repeating a failed request completes it.
	SetsSecrets bool
	SetsRoleOf  Person
	// AlsoWrite, if set, stores the API's own data in the transaction of the change; see persist.Store.Atomically.
	AlsoWrite func(context.Context) error
}

// Options holds the documented differences between the APIs.
type Options struct {
	Limits Limits
	// AlwaysDialIn gives a new meeting a PIN even without a telephone number, for an external SIP gateway.
	AlwaysDialIn bool
	// AddsAddress gives a new meeting or room an address; see persist.InviteCode.IsAddress.
	AddsAddress bool
	// WaitingRoomAtStart applies a changed waiting room setting only when the room starts again.
	WaitingRoomAtStart bool
	// KeepsLinksOnEdit revokes mailed links only when an attendee is removed. Otherwise an edit also revokes those that
	// match no attendee's current address.
	KeepsLinksOnEdit bool
	// KeepsCancelled stores a cancelled meeting until its retention period ends, instead of deleting it.
	KeepsCancelled bool
	// MailsEveryChange sends an update even if it shows no change. An exhausted mail budget then refuses only the mails.
	MailsEveryChange bool
	// DefersMail leaves the call of Outbox.Send to the API, unless the change returns an error.
	DefersMail bool
}

// Result is a stored change. It is also valid with an error if a later effect has failed; see Stored.
type Result struct {
	Meeting persist.Meeting
	mail.Outbox
}

// Stored reports whether the change was stored.
func (r Result) Stored() bool { return r.Meeting.Room.Spec.ID != "" }

func (s *Service) newSender(a Actor) mail.Sender {
	return mail.Sender{
		Env: s.env, Account: a.Account, Remote: a.Client.Remote, Links: a.Links,
		CheckInviteLimit: func(ctx context.Context, room bridge.RoomID) error { return s.checkInviteLimit(ctx, a.Limits, room) },
	}
}

// FormatCalendar returns a meeting's calendar entry for its organizer to import.
func (s *Service) FormatCalendar(ctx context.Context, a Actor, m persist.Meeting) (string, error) {
	return s.newSender(a).FormatCalendar(ctx, m)
}

// commit stores a change and its mails in one transaction. write follows the rules of persist.Store.Atomically, and
// returns at least one notice, whose meeting is the result. The caller applies the other effects, and then calls sendMail.
func (s *Service) commit(ctx context.Context, a Actor, write func(context.Context) ([]mail.Notice, error)) (r Result, err error) {
	err = s.env.Store.Atomically(ctx, func(ctx context.Context) error {
		r.Discard() // the mails of a previous attempt
		notices, err := write(ctx)
		if err == nil && a.AlsoWrite != nil {
			err = a.AlsoWrite(ctx)
		}
		if err != nil {
			return err
		}
		r.Meeting = notices[0].Meeting
		if !a.Silent {
			r.Outbox = s.newSender(a).Build(ctx, r.Meeting, notices)
			r.Stage(ctx)
		}
		return nil
	})
	if err != nil {
		r.Discard()
		return Result{}, err
	}
	return r, nil
}

// sendMail sends the mails of a change unless the API does, and passes on the error of the other effects.
func (a Actor) sendMail(ctx context.Context, r Result, err error) (Result, error) {
	if !a.DefersMail || err != nil {
		r.Send(ctx)
	}
	return r, err
}

package schedule

import (
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mail"
)

// A Transfer is the operator's request to pass a user's meetings, rooms and recordings to another account.
type Transfer struct {
	persist.Transfer
	Owners persist.Owners
	// LinksOf returns the links in the mails about a meeting. If it is nil, no mail is sent.
	LinksOf func(persist.Meeting) mail.Links
}

// Transferred counts the effects of a Transfer. The JSON form is that of the admin API.
type Transferred struct {
	Meetings    int      `json:"meetings"`
	Rooms       int      `json:"rooms"`
	Recordings  int      `json:"recordings"`
	Links       int      `json:"links"`         // invites and PINs that have passed
	Revoked     int      `json:"revoked_links"` // those that an earlier revocation has ended
	Mails       int      `json:"mails"`
	NotNotified []string `json:"not_notified,omitempty"`
}

// Transfer passes each room in its own transaction. After an error, another call passes the remaining ones.
func (s *Service) Transfer(ctx context.Context, t Transfer) (done Transferred, err error) {
	if err := s.resumeHandover(ctx, t); err != nil {
		return done, err
	}
	owned, err := t.Owners.ListOwned(ctx, t.From.Account(), t.From.Mail)
	if err == nil && t.Restores {
		var passed []persist.Meeting
		passed, err = t.Owners.ListOwned(ctx, t.To.Account(), "")
		owned = append(owned, passed...)
	}
	seen := map[bridge.RoomID]bool{}
	for _, m := range owned {
		if room := m.Room.Spec.ID; err == nil && !seen[room] {
			seen[room] = true
			err = s.transferRoom(ctx, t, m, &done)
		}
	}
	if err == nil {
		done.Recordings, err = s.transferRecordings(ctx, t)
	}
	if err == nil && t.IsOnePerson() { // last, because another call needs the address
		err = t.Owners.TransferIdentity(ctx, t.Transfer)
	}
	slices.Sort(done.NotNotified)
	done.NotNotified = slices.Compact(done.NotNotified)
	return done, err
}

func (s *Service) transferRoom(ctx context.Context, t Transfer, was persist.Meeting, done *Transferred) error {
	ctx, cancel := detach(ctx)
	defer cancel()
	if t.From.Mail == "" && was.Creator == t.From.Account() { // asn stores an account's address as unverified
		t.From.Mail = was.Organizer.Mail
	}
	room, operator := was.Room.Spec.ID, Actor{Silent: t.LinksOf == nil || t.IsOnePerson()}
	if !operator.Silent {
		operator.Links = t.LinksOf(was)
	}
	var passed persist.TransferredRoom
	r, err := s.commit(ctx, operator, func(ctx context.Context) (_ []mail.Notice, err error) {
		if passed, err = t.Owners.TransferRoom(ctx, t.Transfer, room); err != nil {
			return nil, err
		}
		return listTransferNotices(was, passed), s.adaptGrants(ctx, t, room, &passed)
	})
	if err != nil {
		return bridge.IgnoreCode(err, bridge.NotFound) // the room was deleted meanwhile
	}
	if h := (handover{room, passed.Retired}); passed.Changed || len(h.Retired) > 0 {
		err = s.settlePending(ctx, t.pendingTicket(), h, s.applyHandover(ctx, t, h))
	}
	cancel() // the mails are queued, so the next room need not wait for their delivery
	r.Send(ctx)
	done.add(passed, r.Outbox)
	return err
}

// A handover holds the effects of a transfer that follow a room's transaction. The JSON form is the stored form.
type handover struct {
	Room    bridge.RoomID    `json:"room"`
	Retired []bridge.GrantID `json:"retired,omitempty"`
}

// pendingTicket holds one handover, because a transfer stops at its first error.
func (t Transfer) pendingTicket() bridge.Secret {
	return bridge.Secret("pending handover " + t.From.Account().Issuer() + " " + t.To.Account().Issuer())
}

func (s *Service) applyHandover(ctx context.Context, t Transfer, h handover) (err error) {
	for _, id := range h.Retired {
		err = errors.Join(err, s.env.Revocations.RetireGrant(ctx, id))
	}
	return errors.Join(err, s.replaceRunningOwner(ctx, t, h.Room))
}

// resumeHandover completes the room at which an earlier call has failed, unless that room has since passed on.
func (s *Service) resumeHandover(ctx context.Context, t Transfer) error {
	ctx, cancel := detach(ctx)
	defer cancel()
	var h handover
	if found, err := s.loadPending(ctx, t.pendingTicket(), &h); !found || err != nil {
		return err
	}
	m, err := s.FindRoom(ctx, h.Room)
	if err == nil && (Person{Account: t.To.Account()}).Owns(m) {
		err = s.applyHandover(ctx, t, h)
	}
	return s.settlePending(ctx, t.pendingTicket(), h, bridge.IgnoreCode(err, bridge.NotFound))
}

func (d *Transferred) add(passed persist.TransferredRoom, out mail.Outbox) {
	if passed.Changed && len(passed.Meetings) == 0 {
		d.Rooms++
	}
	for _, m := range passed.Meetings {
		if m.IsStandingRoom() {
			d.Rooms++
		} else if !m.Cancelled {
			d.Meetings++
		}
	}
	d.Links += passed.Passed
	d.Revoked += passed.Revoked
	d.Mails += out.CountQueued()
	d.NotNotified = append(d.NotNotified, out.NotNotified...)
}

// listTransferNotices returns the updates that name the new organizer. While links are revoked, the invitees get none: it
// would remove the links from their calendars, although the operator can still restore those.
func listTransferNotices(was persist.Meeting, passed persist.TransferredRoom) []mail.Notice {
	notices := []mail.Notice{{Kind: mail.Update, Meeting: was}}
	for _, m := range passed.Meetings {
		n := mail.Notice{Kind: mail.Update, Meeting: m, ToOrganizer: true}
		if passed.Revoked == 0 {
			n.To = m.Attendees
		}
		if !m.Cancelled && !m.Timeless && !HasEnded(m, time.Now()) {
			notices = append(notices, n)
		}
	}
	return notices
}

// adaptGrants protects the guests of a room from the revocations of both accounts, and deactivates the link that was
// mailed to the previous owner. Connected guests have grants that still name that owner.
func (s *Service) adaptGrants(ctx context.Context, t Transfer, room bridge.RoomID, passed *persist.TransferredRoom) error {
	if !passed.Changed {
		return nil
	}
	err := s.exemptPreviousOwner(ctx, t, string(room), t.From.Revoked)
	if err == nil && !t.To.Revoked.IsZero() {
		past := gate.Exemption{After: math.MinInt64, Until: t.To.Revoked.UnixMicro(), PastOnly: true}
		err = past.Save(ctx, s.env.Store.Tickets(), t.To.Account().Issuer(), string(room))
	}
	if err != nil || t.IsOnePerson() {
		return err
	}
	own, err := s.Links.DeactivatePersonal(ctx, room, t.From.Mail, t.To.Account())
	for _, i := range own {
		passed.Retired = append(passed.Retired, i.Grant().ID)
	}
	return err
}

// exemptPreviousOwner protects the grants for an object that the previous owner has issued after a time. It deletes the
// exemption of a transfer in the other direction, unless grants depend on it.
func (s *Service) exemptPreviousOwner(ctx context.Context, t Transfer, object string, after time.Time) error {
	tickets := s.env.Store.Tickets()
	e := gate.Exemption{After: after.UnixMicro(), Until: time.Now().UnixMicro()}
	err := e.Save(ctx, tickets, t.From.Account().Issuer(), object)
	if err == nil && t.To.Revoked.IsZero() {
		_, err = tickets.Take(ctx, gate.ExemptionTicket(t.To.Account().Issuer(), object))
	}
	return bridge.IgnoreCode(err, bridge.NotFound)
}

// transferRecordings protects the shared links. It omits the starter's own link, which is dated from the start.
func (s *Service) transferRecordings(ctx context.Context, t Transfer) (n int, err error) {
	err = s.env.Store.Atomically(ctx, func(ctx context.Context) (err error) {
		var starts map[bridge.UUID]time.Time
		n, starts, err = t.Owners.TransferRecordings(ctx, t.Transfer)
		for id, after := range starts {
			if t.IsOnePerson() || t.From.Revoked.After(after) {
				after = t.From.Revoked
			}
			if err == nil {
				err = s.exemptPreviousOwner(ctx, t, id.String(), after)
			}
		}
		return err
	})
	return n, err
}

// replaceRunningOwner makes the new owner a moderator of a running meeting, and disconnects the previous one.
func (s *Service) replaceRunningOwner(ctx context.Context, t Transfer, id bridge.RoomID) error {
	return bridge.IgnoreGone(bridge.AsService(ctx, s.env.Host, id, bridge.AccessService, func(room *bridge.Session) (err error) {
		var commands []bridge.Command
		for _, p := range slices.Concat(room.At.Knocking, room.At.Participants, room.At.Elsewhere) {
			if p.User == t.From.User {
				commands = append(commands, bridge.Kick{Target: p.ID, Reason: "the meeting has a new owner"})
			}
			if p.EntitledUser() == t.To.User && p.Kind != bridge.Phone {
				commands = append(commands, bridge.SetRole{Target: p.ID, Role: bridge.Moderator}, bridge.Admit{Target: p.ID, OK: true})
			}
		}
		for _, c := range commands {
			err = errors.Join(err, bridge.IgnoreGone(room.Do(ctx, c)))
		}
		return errors.Join(err, bridge.IgnoreCode(room.Do(ctx, bridge.RecheckAccess{Owner: t.To.User}), bridge.NotSupported))
	}))
}

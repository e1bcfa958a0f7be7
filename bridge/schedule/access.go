package schedule

import (
	"context"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/schedule/mailed"
)

// A Person is a signed-in user. The zero Person is a guest.
type Person struct {
	Account persist.AccountID
	Mail    string // trusted; may be empty
}

// PersonOf returns the Person of an account.
func PersonOf(a persist.Account) Person { return Person{a.ID, a.TrustedMail()} }

func (p Person) matches(account persist.AccountID, address string) bool {
	if !account.IsZero() && account == p.Account {
		return true
	}
	return address != "" && strings.EqualFold(address, p.Mail)
}

// Is reports whether an attendee stands for the person.
func (p Person) Is(a persist.Attendee) bool { return p.matches(a.Account, a.Mail) }

// Owns reports whether the person has created a meeting or its room, or is its organizer.
func (p Person) Owns(m persist.Meeting) bool {
	return p.matches(m.Creator, m.Organizer.Mail) || p.matches(m.Room.Creator, "")
}

func (a Actor) checkOwner(m persist.Meeting) error {
	if a.Authorized || a.Owns(m) {
		return nil
	}
	return bridge.Errorf(bridge.Forbidden, "only the owner may change this meeting or room")
}

// Access is a person's right to join a stored room without a link or a password.
type Access struct {
	Role  bridge.Role // NoRole: the person is neither the owner nor an invitee
	Owner bool
	Grant bridge.Grant // of an invitee
}

// AccessOf returns a person's role and grant for a result of FindRoom. A revoked invitation gives none.
func (s *Service) AccessOf(ctx context.Context, p Person, m persist.Meeting) (best Access, _ error) {
	if p.Owns(m) {
		return Access{Role: bridge.Moderator, Owner: true}, nil
	}
	for _, a := range m.Attendees {
		role := max(a.Role, bridge.Speaker)
		if !p.Is(a) || role <= best.Role {
			continue
		}
		switch err := s.env.Revocations.CheckGrant(ctx, a.Grant(m)); {
		case err == nil:
			best = Access{Role: role, Grant: a.Grant(m)}
			best.Grant.Invitee = mailed.Invitee(s.env.IDs, m.Room.Spec.ID, p.Mail)
		case bridge.CodeOf(err) != bridge.Forbidden:
			return Access{}, err
		}
	}
	return best, nil
}

// FindRoom returns a stored room inside its meeting. If it has no meeting, only Room is set. It returns a cancelled
// meeting with ErrCancelled.
func (s *Service) FindRoom(ctx context.Context, id bridge.RoomID) (persist.Meeting, error) {
	e, err := s.env.Store.Meetings().OfRoom(ctx, id, persist.AccountID{})
	if bridge.CodeOf(err) == bridge.NotFound {
		e.Room, err = s.env.Store.Rooms().Get(ctx, id)
	}
	if e.Cancelled {
		err = ErrCancelled
	}
	return e.Meeting, err
}

// Find returns the meeting with an ID from a request. It returns a cancelled meeting with ErrCancelled.
func (s *Service) Find(ctx context.Context, text string, viewer persist.AccountID) (e persist.Entry, err error) {
	var id persist.MeetingID
	valid := id.UnmarshalText([]byte(text)) == nil
	if valid {
		e, err = s.env.Store.Meetings().Get(ctx, id, viewer)
	}
	if !valid || !e.Series.IsZero() {
		return persist.Entry{}, bridge.Errorf(bridge.NotFound, "there is no such meeting")
	}
	if e.Cancelled {
		err = ErrCancelled
	}
	return e, err
}

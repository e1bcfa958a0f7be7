package schedule

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// Waiting is the setting that decides which participants wait for a moderator. It is stored as Spec.WaitingRoom,
// Spec.OpenAddress and the expiry of the address, because other APIs and existing stored rooms use two of those.
type Waiting string

// The values of Waiting. The owner and the co-hosts never wait.
const (
	EveryoneWaits Waiting = "everyone"
	UninvitedWait Waiting = "uninvited" // the guests who have only the address
	NobodyWaits   Waiting = "nobody"
	// With these two, the address refuses uninvited guests.
	OnlyInviteesWait  Waiting = "invitees_wait"
	OnlyInviteesEnter Waiting = "invitees_enter"
)

// WaitingOf returns the setting of a room, provided that its address accepts guests.
func WaitingOf(room bridge.Info) Waiting {
	switch {
	case room.WaitingRoom:
		return EveryoneWaits
	case room.Invited && !room.OpenAddress:
		return UninvitedWait
	}
	return NobodyWaits
}

// RefusesUninvited reports whether the address admits no guest.
func (w Waiting) RefusesUninvited() bool { return w == OnlyInviteesWait || w == OnlyInviteesEnter }

// ApplyTo validates the setting and changes a room's definition. Call ApplyToAddress when that is stored.
func (w Waiting) ApplyTo(room *bridge.Spec) error {
	switch {
	case w == EveryoneWaits, w == NobodyWaits:
	case w != UninvitedWait && !w.RefusesUninvited():
		return bridge.Errorf(bridge.BadRequest, "invalid choice of who waits: expected everyone, uninvited, nobody, invitees_wait or invitees_enter")
	case !room.Invited:
		return bridge.Errorf(bridge.BadRequest, "invalid choice of who waits: the room needs no invitation, so choose everyone or nobody")
	}
	room.WaitingRoom, room.OpenAddress = w == EveryoneWaits || w == OnlyInviteesWait, w == NobodyWaits
	return nil
}

// FindWaiting returns the setting of a stored room.
func (s *Service) FindWaiting(ctx context.Context, room bridge.Spec) (Waiting, error) {
	address, err := s.Links.FindAddress(ctx, room.ID)
	switch {
	case !room.Invited || !address.Active || address.Good(time.Now()):
		return WaitingOf(room.Info()), err
	case room.WaitingRoom:
		return OnlyInviteesWait, err
	}
	return OnlyInviteesEnter, err
}

// ApplyToAddress makes the address of a result of FindRoom accept or refuse guests. An empty setting changes nothing.
func (s *Service) ApplyToAddress(ctx context.Context, a Actor, m persist.Meeting, w Waiting) error {
	if w == "" {
		return nil
	}
	was, err := s.FindWaiting(ctx, m.Room.Spec)
	if err == nil && was.RefusesUninvited() != w.RefusesUninvited() {
		_, err = s.SetKnocking(ctx, a, m, !w.RefusesUninvited())
	}
	return err
}

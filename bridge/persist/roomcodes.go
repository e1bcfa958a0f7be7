package persist

import (
	"context"
	"time"

	"dragoman/bridge"
)

// RoomCodes are invitation codes that the operator issues. Unlike Invites, they also work for rooms
// that are not stored, such as those of LiveKit tokens.
type RoomCodes struct{ Tickets Tickets }

func codeTicket(room bridge.RoomID, code bridge.UUID) bridge.Secret {
	return bridge.Secret("room code " + code.String() + " " + string(room))
}

func reservationTicket(room bridge.RoomID) bridge.Secret {
	return bridge.Secret("room reserved " + room)
}

// Issue creates a code, and reserves the room's name until the code expires.
func (c RoomCodes) Issue(ctx context.Context, room bridge.RoomID, expires time.Time) (bridge.UUID, error) {
	code := bridge.NewUUID()
	until, err := c.ReservedUntil(ctx, room)
	if err == nil && until.Before(expires) {
		err = c.Tickets.Put(ctx, reservationTicket(room), []byte(expires.Format(time.RFC3339Nano)), expires)
	}
	if err != nil {
		return code, err
	}
	return code, c.Tickets.Put(ctx, codeTicket(room, code), nil, expires)
}

// Revoke invalidates a code. It returns NotFound for an unknown or expired one.
func (c RoomCodes) Revoke(ctx context.Context, room bridge.RoomID, code bridge.UUID) error {
	_, err := c.Tickets.Take(ctx, codeTicket(room, code))
	return err
}

// Valid reports whether a code admits to a room. It has the form of bridge.LocalConfig.Invite.
func (c RoomCodes) Valid(ctx context.Context, room bridge.RoomID, code bridge.UUID) (bool, error) {
	_, err := c.Tickets.Get(ctx, codeTicket(room, code))
	if bridge.CodeOf(err) == bridge.NotFound {
		return false, nil
	}
	return err == nil, err
}

// ReservedUntil returns when the last code of a room expires, or the zero time. Until then, a room
// of that name requires an invitation, whichever client creates it.
func (c RoomCodes) ReservedUntil(ctx context.Context, room bridge.RoomID) (time.Time, error) {
	value, err := c.Tickets.Get(ctx, reservationTicket(room))
	if bridge.CodeOf(err) == bridge.NotFound {
		return time.Time{}, nil
	}
	if err != nil {
		return time.Time{}, err
	}
	return time.Parse(time.RFC3339Nano, string(value))
}

package persist

import (
	"context"
	"time"

	"dragoman/bridge"
)

// InviteCode names an invite and lets its holder in.
type InviteCode struct{ uuid }

// NewInviteCode returns a random code.
func NewInviteCode() InviteCode { return InviteCode{bridge.NewUUID()} }

// Invite lets everybody who knows its code into a room.
type Invite struct {
	Code      InviteCode
	Room      bridge.RoomID
	Creator   AccountID
	Created   time.Time
	UpdatedBy AccountID
	Updated   time.Time
	Expires   time.Time // zero: never
	Active    bool      // false: taken back
}

// Good reports whether the invite lets anybody in.
func (i Invite) Good(now time.Time) bool {
	return i.Active && (i.Expires.IsZero() || now.Before(i.Expires))
}

// Invites are the codes that let people into rooms.
type Invites interface {
	// Create stores an invite; NotFound if there is no such room.
	Create(ctx context.Context, i Invite) error
	// Get returns an invite, also one that is expired or not active.
	Get(ctx context.Context, code InviteCode) (Invite, error)
	// List returns invites of a room, oldest first, and how many there are in all; at
	// most limit, and 100.
	List(ctx context.Context, room bridge.RoomID, offset, limit int) (invites []Invite, all int, err error)
	// Change changes Expires, Active, Updated and UpdatedBy.
	Change(ctx context.Context, code InviteCode, change func(*Invite) error) (Invite, error)
}

// CheckInvite makes a bridge.LocalConfig.Invite from a lookup such as Invites.Get.
func CheckInvite(get func(context.Context, InviteCode) (Invite, error)) func(context.Context, bridge.RoomID, bridge.UUID) (bool, error) {
	return func(ctx context.Context, room bridge.RoomID, code bridge.UUID) (bool, error) {
		i, err := get(ctx, InviteCode{code})
		if bridge.CodeOf(err) == bridge.NotFound {
			return false, nil
		}
		return err == nil && i.Room == room && i.Good(time.Now()), err
	}
}

package persist

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"time"

	"dragoman/bridge"
)

// InviteCode identifies an invite and is the credential for using it.
type InviteCode struct{ uuid }

// NewInviteCode returns a random code.
func NewInviteCode() InviteCode { return InviteCode{bridge.NewUUID()} }

// InviteCodeOf converts a UUID to a code.
func InviteCodeOf(id bridge.UUID) InviteCode { return InviteCode{id} }

// DerivedInviteCode returns the code for a keyed hash of an invitee's identity.
func DerivedInviteCode(hash [16]byte) InviteCode {
	hash[6] = hash[6]&0x0f | 0x50 // version 5
	hash[8] = hash[8]&0x3f | 0x80 // variant of RFC 9562
	return InviteCode{hash}
}

// NewPersonalCode returns a random code for which Derived is true.
func NewPersonalCode() InviteCode { return DerivedInviteCode(bridge.NewUUID()) }

// Derived reports whether the code is marked as a name-based UUID (version 5). A stored code of that kind belongs to one
// invitee.
func (c InviteCode) Derived() bool { return c.uuid[6]>>4 == 5 }

// NewAddressCode returns a random code for which IsAddress is true.
func NewAddressCode() InviteCode {
	c := NewInviteCode()
	c.uuid[6] = c.uuid[6]&0x0f | 0x80
	return c
}

// IsAddress reports whether the code is that of a meeting's address (UUID version 8). Participants pass the address on,
// so it admits only to the waiting room, unless the room has Spec.OpenAddress. It is expired while knocking is off.
func (c InviteCode) IsAddress() bool { return c.uuid[6]>>4 == 8 }

// Invite admits any client that knows its code to a room.
type Invite struct {
	Code      InviteCode
	Room      bridge.RoomID
	Creator   AccountID
	Created   time.Time
	UpdatedBy AccountID
	Updated   time.Time
	Expires   time.Time // zero: never
	Active    bool      // false: revoked
	// Invitee is set in a personal link that replaces the invitee's first one, whose code determines the same value.
	Invitee bridge.UserID
}

// Good reports whether the invite is active and has not expired.
func (i Invite) Good(now time.Time) bool {
	return i.Active && (i.Expires.IsZero() || now.Before(i.Expires))
}

// InviteReader is the read-only part of Invites.
type InviteReader interface {
	// Get returns an invite, even if it is expired or inactive.
	Get(ctx context.Context, code InviteCode) (Invite, error)
	// List returns a room's invites, oldest first, and their total number. It returns at most limit invites, and
	// never more than 100.
	List(ctx context.Context, room bridge.RoomID, offset, limit int) (invites []Invite, all int, err error)
}

// Invites stores the invitation codes of rooms.
type Invites interface {
	InviteReader
	// Create stores an invite. It returns NotFound if the room is not stored.
	Create(ctx context.Context, i Invite) error
	// ListReplacements returns the invites of a room that have an Invitee, oldest first.
	ListReplacements(ctx context.Context, room bridge.RoomID, invitee bridge.UserID) ([]Invite, error)
	// Change changes Expires, Active, Updated and UpdatedBy.
	Change(ctx context.Context, code InviteCode, change func(*Invite) error) (Invite, error)
}

// Grant returns the grant that an active invite yields.
func (i Invite) Grant() bridge.Grant {
	g := bridge.Grant{
		ID: GrantIDOf(bridge.GrantInvitation, bridge.Secret(i.Code.String())), Kind: bridge.GrantInvitation,
		Room: i.Room, Issuer: i.Creator.Issuer(), Issued: i.Created, Expires: i.Expires,
	}
	if i.Code.Derived() {
		g.Invitee = cmp.Or(i.Invitee, g.InvitedGuest())
		g.Issued = i.Updated // restoring a revoked user renews the same code
	}
	if i.Code.IsAddress() {
		g.Holder, g.Waits = "meeting address", true
	}
	return g
}

// GrantIDOf derives the id of a grant from its secret, which must be too long to guess.
func GrantIDOf(kind bridge.GrantKind, secret bridge.Secret) bridge.GrantID {
	sum := sha256.Sum256([]byte("grant id " + secret))
	return bridge.GrantID(string(kind) + "-" + hex.EncodeToString(sum[:8]))
}

// CheckInvite builds a bridge.LocalConfig.Invite from a lookup such as Invites.Get.
func CheckInvite(get func(context.Context, InviteCode) (Invite, error)) func(context.Context, bridge.RoomID, bridge.UUID) (bridge.Grant, error) {
	return func(ctx context.Context, room bridge.RoomID, code bridge.UUID) (bridge.Grant, error) {
		i, err := get(ctx, InviteCode{code})
		if err == nil && (i.Room != room || !i.Active) {
			err = bridge.Errorf(bridge.NotFound, "there is no such invite")
		}
		return i.Grant(), err
	}
}

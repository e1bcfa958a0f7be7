package dialects

import (
	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/schedule"
)

// Policy holds the limits and the guest rights that a dialect is configured with.
type Policy struct {
	Creates bool // its own clients can create a room by name
	Guests  GuestPolicy
	Rank    int // among several dialects, the Guests of the highest rank take precedence
	// Limits and Room hold only the values that the operator has set. Room has Max, MaxBitrate and Limit.
	Limits schedule.Limits
	Room   bridge.Settings
	// RestrictRoom amends the spec of a room that a client of any dialect creates. It may be nil.
	RestrictRoom func(bridge.Spec) bridge.Spec
	// ClosedBy returns the configuration key because of which the dialect's clients need a credential for a room, or "".
	// The guests of other dialects then need one too, unless they may create rooms. It may be nil.
	ClosedBy func(bridge.RoomID) string
	// FoldName returns the one form of all spellings of a name. Unless it is nil, all dialects ignore the case of typed names.
	FoldName func(bridge.RoomID) bridge.RoomID
	// RoomNames holds the names of rooms in the dialect's configuration, in which * matches any text. They are not folded.
	RoomNames []string
	// LooksRandom reports whether the capitals that FoldName removes mark a name as generated. It may be nil.
	LooksRandom func(bridge.RoomID) bool
	// IsCommonRoom reports whether RestrictRoom sets bridge.AttrCommonRoom for a name. It may be nil.
	IsCommonRoom func(bridge.RoomID) bool
	// Accounts is nil if the protocol has no password login.
	Accounts *Accounts
}

// Accounts holds a dialect's sources of passwords, from its keys user_file and callback. Both may be unset.
type Accounts struct {
	UserFile string
	Callback gate.CallbackConfig
	Required bool // the protocol has no guests
}

// GuestPolicy holds the rights that dialects give to guests. With the zero value, only links, stored invitations
// and accounts admit.
type GuestPolicy struct {
	// ByName decides on a guest who has only a room's name, and possibly a password. It returns the highest role, or
	// NoRole to leave that to the room. If it is nil, such guests are refused.
	ByName func(room bridge.Info, hasPassword bool) bridge.Role
	// NameCode returns the invitation code that stands for the name of a listed room. It may be nil.
	NameCode func(bridge.RoomID) string
	// Create holds the settings of the rooms that guests create. If it is nil, they cannot create any.
	Create *bridge.Spec
	// AnyGroup lets participants enter breakout rooms that they were not assigned to.
	AnyGroup bool
}

// AnyRoom is the GuestPolicy.ByName that leaves all decisions to the room.
func AnyRoom(bridge.Info, bool) bridge.Role { return bridge.NoRole }

// OpenToGuests returns the policy that admits guests by a room's name, and lets them create rooms if create is set.
func OpenToGuests(create bool, spec bridge.Spec) GuestPolicy {
	if !create {
		return GuestPolicy{ByName: AnyRoom}
	}
	return GuestPolicy{ByName: AnyRoom, Create: &spec}
}

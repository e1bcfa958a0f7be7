package bridge

import (
	"cmp"
	"net/netip"
)

// Visitor identifies a participant who is not in the room, so that it is recognized when it rejoins.
type Visitor struct {
	ID      ParticipantID `json:"id,omitzero"`
	User    UserID        `json:"user,omitempty"`
	From    netip.Prefix  `json:"from,omitzero"` // as in Ban
	Name    string        `json:"name,omitempty"`
	Dialect string        `json:"dialect,omitempty"`
	// GuestUser replaces User for Participant.AsGuest. A stored visitor may lack it.
	GuestUser UserID `json:"guest_user,omitempty"`
}

func visitorOf(p Participant) Visitor {
	key, _ := guestKey(p.Remote)
	v := Visitor{ID: p.ID, User: p.EntitledUser(), From: key.from, Name: p.Name, Dialect: p.Dialect}
	if p.AsGuest {
		v.GuestUser = p.User
	}
	return v
}

// user returns Participant.User.
func (v Visitor) user() UserID { return cmp.Or(v.User, v.GuestUser) }

// hasOtherUser reports whether both visitors have a user, and not the same one.
func (v Visitor) hasOtherUser(o Visitor) bool {
	return v.user() != "" && o.user() != "" && v.user() != o.user()
}

// mayReturnAs compares a visitor whose attendance has no better evidence with a client that may have no name yet.
func (v Visitor) mayReturnAs(o Visitor) bool {
	if v.ID == o.ID || v.User != "" {
		return v.User == o.User
	}
	return v.sharesAddress(o) && v.Dialect == o.Dialect && (o.Name == "" || v.Name == o.Name)
}

// sharesAddress reports whether a guest connects from the visitor's address.
func (v Visitor) sharesAddress(guest Visitor) bool {
	return guest.User == "" && v.From.IsValid() && v.From == guest.From
}

// isNamesake reports whether a guest has the visitor's address and name. Without a name, the dialect must match.
func (v Visitor) isNamesake(guest Visitor) bool {
	return v.sharesAddress(guest) && v.Name == guest.Name && (v.Name != "" || v.Dialect == guest.Dialect)
}

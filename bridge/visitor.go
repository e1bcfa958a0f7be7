package bridge

import "net/netip"

// Visitor identifies a participant who is not in the room, so that it is recognized when it rejoins.
type Visitor struct {
	ID      ParticipantID `json:"id,omitzero"`
	User    UserID        `json:"user,omitempty"`
	From    netip.Prefix  `json:"from,omitzero"` // as in Ban
	Name    string        `json:"name,omitempty"`
	Dialect string        `json:"dialect,omitempty"`
}

func visitorOf(p Participant) Visitor {
	key, _ := guestKey(p.Remote)
	return Visitor{ID: p.ID, User: p.User, From: key.from, Name: p.Name, Dialect: p.Dialect}
}

func (v Visitor) sameAccount(o Visitor) bool { return v.ID == o.ID || v.User != "" && v.User == o.User }

// sharesAddress reports whether a guest connects from the visitor's address.
func (v Visitor) sharesAddress(guest Visitor) bool {
	return guest.User == "" && v.From.IsValid() && v.From == guest.From
}

func (v Visitor) sameNamedGuest(guest Visitor) bool {
	return v.sharesAddress(guest) && v.Name != "" && v.Name == guest.Name
}

func (v Visitor) sameNamelessGuest(guest Visitor) bool {
	return v.sharesAddress(guest) && v.Name == "" && guest.Name == "" && v.Dialect == guest.Dialect
}

package persist

import (
	"cmp"
	"crypto/rand"
	"strings"
	"time"

	"dragoman/bridge"
)

// An Invitation identifies an attendee's place on the list of a meeting. A person who is invited again gets a new one.
type Invitation struct {
	ID     bridge.GrantID
	Issued time.Time
}

// NewInvitation returns an invitation with a random id.
func NewInvitation() Invitation {
	return Invitation{GrantIDOf(bridge.GrantInvitation, bridge.Secret(rand.Text())), time.Now()}
}

// InvitationTo returns the attendee's invitation, or a substitute if it has none.
func (a Attendee) InvitationTo(m Meeting) Invitation {
	if a.Invitation.ID != "" {
		return a.Invitation
	}
	name := "invitee " + string(m.Room.Spec.ID) + " " + strings.ToLower(a.holder())
	return Invitation{GrantIDOf(bridge.GrantInvitation, bridge.Secret(name)), m.Created}
}

func (a Attendee) holder() string { return cmp.Or(a.Account.Issuer(), a.Mail, a.Name) }

// Grant returns the grant with which the attendee's account joins the meeting. It has no issuer, because it outlasts a
// revocation of the organizer.
func (a Attendee) Grant(m Meeting) bridge.Grant {
	i := a.InvitationTo(m)
	return bridge.Grant{
		ID: i.ID, Kind: bridge.GrantInvitation, Holder: a.holder(), Issued: i.Issued, Room: m.Room.Spec.ID,
	}
}

// A PersonalPIN stands for an attendee's own PIN for the dial-in number of a meeting. Its digits are derived and not
// stored. It is valid only while the number and the invitation are.
type PersonalPIN struct {
	Number    DialIn
	Invitee   bridge.Grant // see Attendee.Grant
	Organizer AccountID
	// ForGuests selects the PIN that the invitee passes on. It also ends with the invitation, but identifies no person.
	ForGuests bool
}

// Grant returns the grant that the PIN yields.
func (p PersonalPIN) Grant() bridge.Grant {
	g := p.Number.Grant()
	g.Holder, g.Issuer = p.Invitee.Holder, string(g.ID+bridge.IssuerSeparator+p.Invitee.ID)
	if !p.Organizer.IsZero() {
		g.Issuer += bridge.IssuerSeparator + p.Organizer.Issuer()
	}
	g.ID = GrantIDOf(bridge.GrantPIN, bridge.Secret(g.ID+" "+p.Invitee.ID))
	if p.ForGuests {
		g.ID, g.Holder = GrantIDOf(bridge.GrantPIN, bridge.Secret(g.ID+" guests")), ""
	}
	if p.Invitee.Issued.After(g.Issued) {
		g.Issued = p.Invitee.Issued
	}
	return g
}

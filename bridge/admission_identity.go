package bridge

import (
	"cmp"
	"net/netip"
	"strings"
)

// identity holds the evidence of who a client is, best first (DECISIONS.md 5). Any part may be missing.
type identity struct {
	account   UserID
	asGuest   bool   // see JoinRequest.AsGuest
	invitee   UserID // from a personal link or PIN; see Grant.Invitee
	secret    string // see Attendance.Key
	site      string // the federated server that has verified the secret
	temporary bool   // see JoinRequest.TemporaryKey
	address   banKey
	pinHolder UserID // the account whose personal PIN a caller has entered; its ban applies to the caller, but not the reverse
}

func (a *Attendance) identity() identity {
	user := a.Visitor.user()
	if guest, ok := parseGuestPseudonym(user); ok {
		return guest
	}
	who := identity{account: user, invitee: a.Invitee, secret: a.Key, temporary: a.TemporaryKey, address: banKey{from: a.Visitor.From}}
	who.asGuest = a.Visitor.GuestUser != ""
	if strings.HasPrefix(string(user), inviteePrefix) {
		who.account, who.invitee = "", user
	}
	if a.isCaller() && who.invitee != "" {
		who.account, who.pinHolder = "", who.account
	}
	return who
}

// isAnonymous reports whether only address and name can identify the client after a reload.
func (who identity) isAnonymous() bool {
	return who.account == "" && who.invitee == "" && (who.secret == "" || who.temporary)
}

func (who identity) sharesSecret(other identity) bool {
	return who.secret != "" && who.secret == other.secret && who.site == other.site
}

// A match is the result of comparing two attendances.
type match uint8

const (
	otherPerson    match = iota
	possiblePerson       // has the same link or PIN, which is enough for restrictions and the breakout group
	likelyPerson         // also enough for the vote
	samePerson           // also enough for privileges and consent
)

func possibleIf(condition bool) match {
	if condition {
		return possiblePerson
	}
	return otherPerson
}

func likelyIf(condition bool) match {
	if condition {
		return likelyPerson
	}
	return otherPerson
}

// compare decides whether two attendances belong to one person, by the best evidence that both have. succeeds means that
// a is disconnected and b is new to the room, so that b may be the person of a with another secret.
func (a *Attendance) compare(b *Attendance, succeeds bool) match {
	x, y := a.identity(), b.identity()
	switch {
	case a.Visitor.ID == b.Visitor.ID: // a client reuses an id only with a credential
		return a.compareRejoined(b)
	case a.isCaller() && b.isCaller():
		return a.compareCallers(b, succeeds)
	case a.isCaller() || b.isCaller():
		return a.compareCallerWithClient(b, succeeds)
	case x.account != "" && y.account != "":
		if x.account == y.account && !a.Shared {
			return samePerson
		}
		return likelyIf(x.account == y.account && succeeds)
	case x.invitee != "" && y.invitee != "":
		return a.compareInvitees(b, succeeds)
	case x.sharesSecret(y):
		return a.compareNames(b)
	}
	return likelyIf(a.isNamesake(b) && a.matchesByName(b, succeeds))
}

// compareInvitees allows for a personal link that was forwarded, or has gone to a mailing list.
func (a *Attendance) compareInvitees(b *Attendance, succeeds bool) match {
	x, y := a.identity(), b.identity()
	switch {
	case x.invitee != y.invitee:
		return otherPerson
	case x.sharesSecret(y):
		return a.compareNames(b)
	case a.hasOtherKey(b) && !succeeds:
		return otherPerson
	}
	mayBeOneDevice := succeeds || a.hasLeft() || b.hasLeft() || x.address == y.address
	if mayBeOneDevice && a.compareNames(b) == samePerson {
		return samePerson
	}
	return possiblePerson
}

func (a *Attendance) isNamesake(b *Attendance) bool {
	renamed := a.Visitor
	renamed.Name = cmp.Or(a.Name, renamed.Name)
	return a.Visitor.isNamesake(b.Visitor) || renamed.isNamesake(b.Visitor)
}

func (a *Attendance) hasOtherKey(b *Attendance) bool {
	return a.Key != "" && b.Key != "" && a.Key != b.Key
}

// compareRejoined ignores the name unless the admission has ended, because a moderator can rename a participant.
func (a *Attendance) compareRejoined(b *Attendance) match {
	if a.Visitor.hasOtherUser(b.Visitor) { // another tab has changed the browser's account
		return possiblePerson
	}
	continues := !a.hasLeft() || a.Admitted || a.Visitor.User != ""
	if continues && a.Visitor.User == b.Visitor.User {
		return samePerson
	}
	return a.compareNames(b)
}

// compareNames distinguishes the users of one browser or link. Some clients send their name only after joining.
func (a *Attendance) compareNames(b *Attendance) match {
	v, w := a.Visitor, b.Visitor
	isUnnamed := v.Name == "" || w.Name == ""
	sameName := isUnnamed || a.hasName(w.Name) || b.hasName(v.Name)
	if sameName && v.User == w.User {
		return samePerson
	}
	return likelyPerson
}

// matchesByName reports whether address and name count, because there is no better evidence.
func (a *Attendance) matchesByName(b *Attendance, succeeds bool) bool {
	if !b.identity().isAnonymous() {
		return false
	}
	distinct := a.Shared || a.Visitor.Name == "" || a.hasOtherKey(b)
	return succeeds || !distinct && a.identity().isAnonymous()
}

func (a *Attendance) isPerson(b *Attendance) bool { return a.compare(b, false) == samePerson }

func (a *Attendance) sharesRestrictions(b *Attendance) bool {
	return a.compare(b, false) != otherPerson
}

// sharesPrivileges reports whether the admission and the role of one attendance apply to the other. They end with the
// grant under which they were given.
func (a *Attendance) sharesPrivileges(b *Attendance) bool { return a.Grant == b.Grant && a.isPerson(b) }

// banKey is one piece of evidence as a map key. Invitees and secrets take the form of users, as in a stored Ban.
type banKey struct {
	user UserID
	from netip.Prefix
}

const secretPrefix = "secret:"

func (who identity) secretKey() banKey {
	if who.secret == "" {
		return banKey{}
	}
	return banKey{user: UserID(secretPrefix + who.site + who.secret)}
}

// keys returns the evidence that exists, best first.
func (who identity) keys() (all []banKey) {
	for _, key := range [...]banKey{{user: who.account}, {user: who.invitee}, who.secretKey(), who.address} {
		if key != (banKey{}) {
			all = append(all, key)
		}
	}
	return all
}

// allBanKeys returns the keys that a client cannot choose: its user and its address.
func allBanKeys(p Participant) []banKey {
	who := (&Attendance{Visitor: visitorOf(p)}).identity()
	who.secret = ""
	return who.keys()
}

// BanKeys returns the participant's user and then its address (the /64 of IPv6), as far as it has them.
func (p Participant) BanKeys() (all []string) {
	for _, key := range allBanKeys(p) {
		if key.user != "" {
			all = append(all, "user "+string(key.user))
		} else {
			all = append(all, "from "+key.from.String())
		}
	}
	return all
}

// guestKey returns the key of an address. For IPv6 that is the /64, which is one household.
func guestKey(remote netip.Addr) (banKey, bool) {
	remote = remote.Unmap().WithZone("")
	bits := 32
	if remote.Is6() {
		bits = 64
	}
	from, err := remote.Prefix(bits)
	return banKey{from: from}, err == nil && remote.IsValid()
}

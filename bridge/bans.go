package bridge

import (
	"cmp"
	"slices"
)

// This file decides which clients a room's bans refuse.

// banScope is the way in which an entry of a banList concerns a client.
type banScope uint8

const (
	notBanned    banScope = iota
	bannedPlace           // its address, or other evidence than its best
	bannedLink            // its personal link, but in another browser or from another telephone
	bannedPerson          // its best evidence
)

// find returns the way in which the bans concern a client. A ban without an account may be that of any signed-in guest, so
// the guest's account is no evidence against it.
func (l banList) find(who identity) (banScope, Stamp) {
	scope, at := l.findByBestEvidence(who)
	if !who.asGuest {
		return scope, at
	}
	who.account = ""
	if asGuest, guestAt := l.listWithoutAccount(who).findByBestEvidence(who); asGuest > scope {
		return asGuest, guestAt
	}
	return scope, at
}

// listWithoutAccount returns a client's evidence in the bans that have no account.
func (l banList) listWithoutAccount(who identity) (found banList) {
	keys := who.keys()
	isOwn := func(b Ban) bool { return slices.Contains(keys, banKey{b.User, b.From}) }
	for _, b := range l {
		isAccountOfBan := func(o Ban) bool {
			var rec BanRecord
			if o.At == b.At && o.At != 0 && !isOwn(o) {
				rec.addEvidence(o)
			}
			return rec.Account != ""
		}
		if isOwn(b) && !slices.ContainsFunc(l, isAccountOfBan) {
			found = append(found, b)
		}
	}
	return found
}

func (l banList) findByBestEvidence(who identity) (banScope, Stamp) {
	secretAt, bySecret := l.lookUp(who.secretKey())
	linkAt, byLink := l.lookUp(banKey{user: who.invitee})
	addressAt, byAddress := l.lookUp(who.address)
	accountAt, byAccount := l.lookUp(banKey{user: cmp.Or(who.account, who.pinHolder)})
	switch {
	case byAccount:
		return bannedPerson, accountAt
	case byLink && who.account != "" && !bySecret: // the invitee may have forwarded the link
		return bannedPlace, linkAt
	case byLink && (bySecret || who.secret == ""):
		return bannedPerson, linkAt
	case byLink:
		return bannedLink, linkAt
	case who.account != "":
	case bySecret && who.invitee == "":
		return bannedPerson, secretAt
	case bySecret:
		return bannedPlace, secretAt
	case byAddress && who.invitee == "":
		return bannedPlace, addressAt
	}
	return notBanned, 0
}

// BanCheck records how a person has joined although a ban covers its address or link. Its values are stored.
type BanCheck uint8

const (
	banSpared BanCheck = iota + 1 // has evidence of being another person
	banKnocks                     // has none, or was kicked, so a moderator decides
)

func (a *Attendance) mayBeBanned() bool {
	return a.BanCheck == banKnocks && !a.Admitted && a.Decided.Admitted <= a.Decided.Dropped
}

func errBanned() error {
	return Errorf(Banned, "you have been banned from this room").WithReason("refusal.banned")
}

// check applies the bans to a joining member (DECISIONS.md 11).
func (l banList) check(m *member, p admission, knocks bool, known *attendanceTable, d Decisions) error {
	a := &m.attendance
	scope, at := l.find(a.identity())
	switch {
	case scope == notBanned || p.trusted:
	case scope == bannedPerson || known.wasBanned(a, d):
		return errBanned()
	case known.attendsApart(m, at), scope == bannedPlace && p.isVerified():
		a.BanCheck = banSpared
	case scope == bannedLink || knocks: // a link may have gone to a mailing list
		a.BanCheck, m.NearBan = banKnocks, true
	default:
		return errBanned()
	}
	return nil
}

// wasBanned reports whether a ban has removed the client from this meeting. The banList lacks participant ids, and
// a stored ban of a guest may lack the secret.
func (t *attendanceTable) wasBanned(a *Attendance, d Decisions) bool {
	return slices.ContainsFunc(t.absent, func(o Attendance) bool {
		mayBeNextUser := o.Visitor.ID != a.Visitor.ID && o.identity().account != "" && a.identity().account == ""
		return !mayBeNextUser && o.isClient(a) && slices.ContainsFunc(d.Removals, func(k Removal) bool {
			return k.ID == o.Visitor.ID && d.isBanInForce(k)
		})
	})
}

func (d Decisions) isBanInForce(k Removal) bool {
	return k.Banned && k.At > d.Unbanned && !slices.Contains(d.Lifted, k.Ban)
}

// isClient reports whether two attendances have the same account or secret, and no other evidence that differs.
func (a *Attendance) isClient(b *Attendance) bool {
	x, y := a.identity(), b.identity()
	sameGuest := x.sharesSecret(y) && x.invitee == y.invitee
	switch {
	case a.Visitor.ID == b.Visitor.ID:
		return true
	case x.account != "" && y.account != "":
		return x.account == y.account
	}
	return sameGuest && (x.account == y.account || x.asGuest || y.asGuest)
}

// attendsApart reports whether a joining member already attends, and so is not the subject of a decision at the given
// time. An anonymous guest must have been present then, and return under its name within maxAbsence.
func (t *attendanceTable) attendsApart(m *member, decided Stamp) bool {
	a, found := &m.attendance, false
	t.each(func(o *Attendance, present *member) {
		disconnected := present == nil && o.Absence.Since >= decided || present != nil && present.Away
		found = found || o.isClient(a) && !o.mayBeBanned() || disconnected && o.returnsByName(m)
	})
	return found
}

// returnsByName reports whether m has the name of an admitted guest who has no better evidence.
func (a *Attendance) returnsByName(m *member) bool {
	hasCredential := a.Base == Moderator && a.Proven
	if hasCredential || !a.isAdmitted() || !a.identity().isAnonymous() {
		return false
	}
	if m.Kind.Hidden() && m.Name == "" { // a probe; the join that follows has a name
		return a.Visitor.sharesAddress(m.attendance.Visitor)
	}
	return a.compare(&m.attendance, true) != otherPerson
}

// findEvaded returns the ban that would have refused a member's join, if its copy of the room had known that ban.
func (l banList) findEvaded(m *member, known *attendanceTable) (Stamp, bool) {
	who := m.attendance.identity()
	scope, at := l.find(who)
	joinedLater := at != 0 && !m.since.IsZero() && !at.covers(m.since) && !at.covers(m.Joined)
	hasEvidence := who.secret != "" || who.account != "" || m.Proven
	exempt := m.isService() && !m.attends()
	sharesOnlyPlace := scope == bannedPlace && hasEvidence
	if !joinedLater || exempt || sharesOnlyPlace {
		return at, false
	}
	checked := false
	known.each(func(a *Attendance, _ *member) { checked = checked || a.Visitor.ID == m.ID && a.BanCheck != 0 })
	return at, scope == bannedPerson || !checked
}

// isBannedWith reports whether a member is another connection of t's person or account.
func (m *member) isBannedWith(t *member) bool {
	if t.attendance.isCaller() {
		return m.attends() && t.attendance.isPerson(&m.attendance)
	}
	return m.attends() && (m.User != "" && m.User == t.User || t.attendance.compare(&m.attendance, false) >= likelyPerson)
}

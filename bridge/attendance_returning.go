package bridge

import (
	"cmp"
	"net/netip"
	"slices"
)

// This file applies a person's attendance to a member that joins (DECISIONS.md 5).

// earlier is an attendance that may belong to the person of a joining member. It is valid until the table changes.
type earlier struct {
	*Attendance
	match     match
	absent    bool
	withholds bool // see Attendance.withholdsFrom
}

func (o earlier) passesPrivilegesTo(a *Attendance) bool {
	return o.match == samePerson && o.Grant == a.Grant
}

// withholdsFrom reports whether a is Exclusive, and b is neither the reconnection nor the reload of its client.
func (a *Attendance) withholdsFrom(b *Attendance, disconnected bool) bool {
	reloads := disconnected && (a.TemporaryKey || !a.hasOtherKey(b))
	return a.Exclusive && a.Visitor.ID != b.Visitor.ID && !reloads
}

// findEarlier returns the attendances from which a inherits, in the order of each.
func (t *attendanceTable) findEarlier(a *Attendance) (found []earlier) {
	if t.inGroup { // see recognizeInGroup
		return nil
	}
	isLikely := func(o earlier) bool { return o.match >= likelyPerson }
	for _, isNew := range [...]bool{false, true} {
		found = nil
		t.each(func(o *Attendance, m *member) {
			if o == a {
				return
			}
			disconnected := m == nil || m.Away
			if how := o.compare(a, isNew && disconnected); how != otherPerson {
				found = append(found, earlier{o, how, m == nil, o.withholdsFrom(a, disconnected)})
			}
		})
		if slices.ContainsFunc(found, isLikely) {
			break
		}
	}
	return found
}

// restorePrivileges gives a joining member the admission and the role that its person had under the same grant, and
// reports whether there is such a person.
func (m *member) restorePrivileges(past []earlier) (returns bool) {
	a := &m.attendance
	var was *Attendance
	for _, o := range past {
		if !o.passesPrivilegesTo(a) || o.withholds {
			continue
		}
		a.Admitted = a.Admitted || o.isAdmitted()
		if !a.Exclusive { // a later attendance is that of the removed connection
			was, a.Exclusive = o.Attendance, o.Exclusive
		}
	}
	if was == nil {
		return false
	}
	a.Origin = was.origin()
	a.Decided, a.Visitor.Name = was.Decided, cmp.Or(a.Visitor.Name, was.Visitor.Name)
	if !a.Admitted { // a merge must not take the inherited stamp for a new admission
		a.Decided.Left.advance(a.Decided.Admitted)
	}
	if was.Base == a.Base && m.attends() { // otherwise the new credential decides
		a.Role, a.Added, a.Removed = was.Role, was.Added, was.Removed
		a.Proven = a.Proven || was.Proven && was.Role == Moderator
		m.Role, m.Can = m.attendedRole()
		m.Proven = a.Proven && m.Role == Moderator
	}
	return true
}

// outlastsGrant reports whether an expired grant admits a returning person. A moderator's sign-in ends with the admission,
// because the next user of the browser would have it too.
func (m *member) outlastsGrant(past []earlier) bool {
	signedIn := m.EntitledUser() != "" && m.grant.PassesLock()
	return m.grant.ID != "" && (m.attendance.Admitted || !signedIn) && !m.isInviteeInNewBrowser(past)
}

// isInviteeInNewBrowser reports whether a member has an invitee's sign-in, in a browser in which that invitee has not
// attended. Only the owner's grant has another ID in each browser.
func (m *member) isInviteeInNewBrowser(past []earlier) bool {
	g, a := m.grant, &m.attendance
	isSignIn := g.Kind == GrantLink && g.Holder != "" && g.Holder == string(m.EntitledUser())
	isOwnBrowser := func(o earlier) bool { return o.match == samePerson && !o.hasOtherKey(a) }
	return isSignIn && !g.Owner && !slices.ContainsFunc(past, isOwnBrowser)
}

// attendedRole returns the role and the permissions that result from a member's grant and attendance.
func (m *member) attendedRole() (Role, Permissions) {
	a, role, most := &m.attendance, m.Role, m.roleLimit()
	if a.Role != NoRole {
		role = min(a.Role, most)
	}
	return role, (role.Permissions()|m.extra)&^m.grant.Without&^a.Removed | a.Added&(most.Permissions()|m.extra)
}

// roleLimit returns the highest role that a member can be given.
func (m *member) roleLimit() Role {
	switch {
	case m.maxRole != NoRole:
		return m.maxRole
	case m.Kind == Phone: // a calling number can be forged
		return max(Speaker, m.attendance.Base)
	}
	return Moderator
}

// inheritVoter lets a joining member share the vote of the best match. Two accounts never share one, even if a signed-out
// guest has used their browser in between.
func (a *Attendance) inheritVoter(past []earlier, known *attendanceTable, ballots *ballotBox) {
	if len(past) == 0 {
		return
	}
	best, account := possiblePerson, a.identity().account
	for _, o := range past {
		other := o.identity().account
		signsOutAfterVoting := account == "" && ballots.byVoter[o.voter()].Choices != 0
		switch {
		case o.match < likelyPerson:
		case other != "" && !o.Shared && (other == account || signsOutAfterVoting):
			a.Voter = o.voter()
			return
		case o.match > best && !known.isOtherVoter(o.voter(), account):
			a.Voter, best = o.voter(), o.match
		}
	}
}

// isOtherVoter reports whether another account has a voter. It is false without an account.
func (t *attendanceTable) isOtherVoter(voter ParticipantID, account UserID) (taken bool) {
	if account == "" {
		return false
	}
	t.each(func(o *Attendance, _ *member) {
		if o.voter() == voter {
			other := o.identity().account
			taken = taken || other != "" && other != account
		}
	})
	return taken
}

// inherit adds the restrictions and the consent of earlier attendances, and returns the breakout group of the client's
// own one, or else of the latest. A verified moderator inherits a demotion only from its own person, and not from a namesake.
func (a *Attendance) inherit(past []earlier, groups *Breakouts, verified bool) (group GroupID) {
	certain := false
	for _, o := range past {
		same := o.match == samePerson
		if same || !certain {
			group, certain = groups.GroupOf(o.Visitor.ID), same
		}
		a.inheritName(o)
		a.inheritCaptions(o)
		a.addRestrictions(o.Attendance, verified && !same)
		if same && a.Consent == ConsentUnknown && !a.isOtherCall(o.Attendance) {
			a.Consent, a.AgreedStream = o.Consent, laterAnswer(a.AgreedStream, o.AgreedStream)
			a.Decided.Consent.advance(o.Decided.Consent)
		}
	}
	if slices.ContainsFunc(past, func(o earlier) bool { return o.Visitor.ID == a.Visitor.ID }) {
		return groups.GroupOf(a.Visitor.ID) // the person's other device may be in another room
	}
	return group
}

func (a *Attendance) addRestrictions(o *Attendance, verified bool) {
	a.Mutes |= o.Mutes
	a.Decided.advanceMutes(&o.Decided)
	if o.Consent == ConsentNo {
		a.Decided.Consent.advance(o.Decided.Consent)
		a.Consent = ConsentNo
	}
	if verified || a.Base > o.Base {
		return
	}
	a.Removed |= o.Removed &^ a.Added
	if a.Role == NoRole && o.Role != NoRole && o.Role < min(a.Base, o.Base) {
		a.Role = o.Role
	}
}

// restoreRestrictions applies the rest of a person's attendance to a member that has passed all checks.
func (t *attendanceTable) restoreRestrictions(m *member, p admission, past []earlier, groups *Breakouts) (group GroupID) {
	a := &m.attendance
	if !m.attends() || t.inGroup {
		if old := t.members.byID[m.ID]; old != nil {
			a.Mutes, a.Consent, m.Consent = old.attendance.Mutes, old.Consent, old.Consent
			a.AgreedStream, m.Stream.Agreed = old.Stream.Agreed, old.Stream.Agreed
		}
		return GroupID{}
	}
	group = a.inherit(past, groups, p.isVerified())
	if a.isCaller() {
		t.inheritObjection(a)
	}
	if m.Name != "" { // otherwise Rename applies it
		m.Name = cmp.Or(a.Name, m.Name)
	}
	if a.Role != NoRole && a.Role < m.Role {
		m.Role, m.Can = m.attendedRole()
	}
	m.Can, m.Consent, m.Proven = m.Can&^a.Removed, a.Consent, a.Proven && m.Role == Moderator
	m.Stream.Agreed = a.AgreedStream
	if !m.Kind.Hidden() {
		a.Admitted = !m.waiting
	}
	return group
}

// takeOverAbsent deletes the absent attendances that a member continues. Any other stays for a client that can prove it,
// but no longer matches by address.
func (t *attendanceTable) takeOverAbsent(m *member, past []earlier) {
	if m.Kind.Hidden() {
		return
	}
	continued := map[ParticipantID]bool{}
	for _, o := range past {
		isOtherClient := m.returned && o.Visitor.ID != m.ID // such as a second tab, which may reconnect too
		if o.absent && !isOtherClient {
			o.Visitor.From = netip.Prefix{}
			continued[o.Visitor.ID] = o.passesPrivilegesTo(&m.attendance) && !o.hasEvidenceBeyond(&m.attendance)
		}
	}
	t.absent = slices.DeleteFunc(t.absent, func(o Attendance) bool { return continued[o.Visitor.ID] })
}

// hasEvidenceBeyond reports whether a connects an account with a browser, and b lacks one of them. Without a, the person
// could shed its restrictions by signing out and changing devices.
func (a *Attendance) hasEvidenceBeyond(b *Attendance) bool {
	x, y := a.identity(), b.identity()
	connects := x.account != "" && x.secret != "" && !x.temporary
	return connects && (x.account != y.account || x.secret != y.secret)
}

// recognizeByName applies a guest's attendance when the guest first gives a name. Clients of some dialects do that only
// after joining.
func (r *room) recognizeByName(m *member, name string, first bool) {
	a := &m.attendance
	isOther := a.Visitor.Name != "" && !a.hasName(name)
	a.Visitor.Name = name
	r.changes.markSoon()
	if !first || m.EntitledUser() != "" || !m.attends() {
		return
	}
	if isOther {
		r.treatAsNewcomer(m)
		return
	}
	r.inheritByName(m)
}

// inheritByName applies the restrictions and the breakout group of the attendances that match a guest's name.
func (r *room) inheritByName(m *member) {
	a := &m.attendance
	past := r.attendances.findEarlier(a)
	group, sentBack := a.inherit(past, r.breakouts, m.Proven), r.findSentBack(past)
	a.inheritVoter(past, &r.attendances, &r.ballots)
	r.carryReady(m, past)
	r.attendances.noteSuccessor(m, past)
	r.attendances.takeOverAbsent(m, past)
	r.applyGivenName(m)
	r.restoreCaptions(m)
	r.applyMutes(m, ParticipantID{})
	r.setConsent(m, a.Consent, ParticipantID{})
	role, can := m.attendedRole()
	if a.Role != NoRole || a.Removed != 0 {
		r.setPermissions(m, min(role, m.Role), can&m.granted(), ParticipantID{})
	}
	if r.breakouts.GroupOf(m.ID).IsZero() && m.checkMovable() == nil && !m.choosesGroup() {
		r.assign(m.ID, group, ParticipantID{})
	}
	if sentBack > a.Decided.Admitted && !m.Proven {
		a.Admitted, a.Decided.SentBack = false, sentBack
		r.sendToWaiting(m)
	}
}

// treatAsNewcomer withdraws the privileges and the consent that a guest has inherited from another user of its browser.
func (r *room) treatAsNewcomer(m *member) {
	a := &m.attendance
	if a.Role > a.Base {
		a.Role = NoRole
	}
	role := cmp.Or(a.Role, a.Base)
	a.Added, a.Origin = 0, ParticipantID{}
	r.setPermissions(m, role, m.granted()&(role.Permissions()|m.extra), ParticipantID{})
	if a.AgreedStream = min(a.AgreedStream, 0); m.Consent != ConsentNo {
		r.setConsent(m, ConsentUnknown, ParticipantID{})
	}
	if m.readmitted && (r.lock.on || r.needsAdmission(m)) {
		a.Admitted = false
		r.sendToWaiting(m)
	}
	a.ReadUntil = 0
	if a.Invitee != "" { // the link was forwarded
		a.Voter = ParticipantID{}
	}
}

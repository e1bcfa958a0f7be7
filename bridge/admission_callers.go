package bridge

// This file recognizes telephone callers. A PIN may have been passed on, so the evidence is the calling number, which is
// the caller's Attendance.Key. A caller who withholds the number has no key.

// isCaller is false for a telephone with a token, which names the person.
func (a *Attendance) isCaller() bool { return a.Kind == Phone && a.Shared }

// compareCallers is compare for two callers. Concurrent calls from one number may come from a switchboard, unless they
// have the same personal PIN.
func (a *Attendance) compareCallers(b *Attendance, succeeds bool) match {
	sameUser := a.Visitor.User == b.Visitor.User
	samePersonalPIN := sameUser && a.Visitor.User != ""
	sameNumber := a.Key != "" && a.Key == b.Key
	switch {
	case sameNumber && samePersonalPIN:
		return samePerson
	case !succeeds || a.hasOtherKey(b):
		return otherPerson
	case sameNumber && sameUser, samePersonalPIN && a.Key == b.Key:
		return samePerson
	}
	return possibleIf(sameNumber || samePersonalPIN || a.isNamesake(b))
}

// compareCallerWithClient is compare if only one of the two is a caller. An invitee may use the telephone for audio.
func (a *Attendance) compareCallerWithClient(b *Attendance, succeeds bool) match {
	x, y := a.identity(), b.identity()
	sameAccount := a.Visitor.user() != "" && a.Visitor.user() == b.Visitor.user()
	sameInvitation := x.invitee != "" && x.invitee == y.invitee
	return possibleIf(sameAccount || sameInvitation && succeeds)
}

// sharesConsent reports whether a yes to a recording applies to both attendances. It applies to only one call, because a
// household shares its number.
func (a *Attendance) sharesConsent(b *Attendance) bool {
	return a.isPerson(b) && !a.isOtherCall(b)
}

func (a *Attendance) isOtherCall(b *Attendance) bool {
	return a.isCaller() && a.Visitor.ID != b.Visitor.ID
}

// objectsFor reports whether the objection of a applies to b. That of an invitee's browser also covers the calls with the
// invitee's PIN, which may carry its audio.
func (a *Attendance) objectsFor(b *Attendance) bool {
	isOwnPIN := !a.isCaller() && b.isCaller() && a.Invitee != "" && a.Invitee == b.Invitee
	return isOwnPIN || a.sharesRestrictions(b)
}

// inheritObjection applies objectsFor to a joining caller.
func (t *attendanceTable) inheritObjection(caller *Attendance) {
	t.each(func(o *Attendance, _ *member) {
		if o.Consent == ConsentNo && o.objectsFor(caller) {
			caller.Consent = ConsentNo
		}
	})
}

package bridge

import "cmp"

// Debrief ends the meeting for the persons in its scope, in all breakout groups. It enables the waiting room, kicks those
// who are present, and ends the admission of the others. It requires Kicking and Managing.
type Debrief struct{ Scope DebriefScope }

// DebriefScope selects the persons that a Debrief removes.
type DebriefScope uint8

// The scopes. Each includes the previous one.
const (
	DebriefGuests DebriefScope = iota // guests and callers, unless they are moderators
	DebriefNonModerators
	DebriefAll // includes the sender
)

func (s DebriefScope) includes(a *Attendance, m *member) bool {
	role := cmp.Or(a.Role, a.Base)
	if m != nil {
		role = m.Role
	}
	isInScope := s == DebriefNonModerators || a.isGuest()
	return s == DebriefAll || role < Moderator && isInScope
}

func (c Debrief) apply(r *room, m *member) error {
	if err := m.checkPermission(Kicking | Managing); err != nil {
		return err
	}
	if c.Scope > DebriefAll {
		return Errorf(BadRequest, "there is no such scope of a debriefing")
	}
	if err := (SetWaitingRoom{On: true}).apply(r, m); err != nil {
		return err
	}
	var present []*member
	at := r.stamp()
	r.attendances.each(func(a *Attendance, o *member) {
		switch {
		case !c.Scope.includes(a, o):
		case o == nil:
			a.dropPrivileges(at)
			r.lock.cancelRejoin(a.Visitor.ID)
		case o != m:
			present = append(present, o)
		}
	})
	if m.isInside() && c.Scope.includes(&m.attendance, m) {
		present = append(present, m)
	}
	for _, t := range present {
		r.debriefMember(m, t, at)
	}
	return nil
}

func (r *room) debriefMember(m, t *member, at Stamp) {
	switch {
	case !r.members.has(t) || t.Kind.Hidden():
	case t.waiting:
		t.attendance.Admitted, t.attendance.Decided.SentBack = false, at
		r.sendToWaiting(t)
	default:
		r.kickMember(m, t, Kicked{Debriefed: true}, "")
		r.removeHidden(func(o *member) bool { return o.observesFor(t) })
	}
}

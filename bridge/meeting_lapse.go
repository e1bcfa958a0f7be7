package bridge

import (
	"slices"
	"time"
)

// In a room that a client has created by name, any visitor may moderate. Clients with PrivateCalls can lift neither a
// lock nor disabled microphones, and may keep their room open all day. A visitor's restriction therefore lapses for them.

// lapseTime is how long a restriction outlasts the last moderator who could lift it. It covers a reload and a reconnection.
const lapseTime = 30 * time.Second

// lapsingDialect returns the value for MeetingDecisions.LockedIn or DisabledIn after a restriction by m.
func (r *room) lapsingDialect(m *member) string {
	if m.Proven || m.isService() || !r.spec.realm().IsAdHoc() {
		return ""
	}
	return m.Dialect
}

// noteRestriction records the dialect in which m has set or lifted a restriction. It stores nothing in other rooms.
func (r *room) noteRestriction(d *Decision[string], m *member, on bool) {
	dialect := ""
	if on {
		dialect = r.lapsingDialect(m)
	}
	if dialect != "" || d.Value != "" {
		*d = decide(r, dialect)
		r.changes.mark()
	}
}

// isAbandoned reports whether a restriction burdens a client with PrivateCalls, and no participant inside could lift it.
// The room does not know the clients' controls, except that the dialect that has set the restriction has them.
func (r *room) isAbandoned(setIn Decision[string], setAt Stamp, needs Permissions) bool {
	isOutdated := setIn.At < setAt // a node of 0.10.0 has repeated the restriction
	if setIn.Value == "" || isOutdated {
		return false
	}
	couldLift := func(m *member) bool {
		hasControls := m.Dialect == setIn.Value || m.Proven && !m.Shows.Has(PrivateCalls)
		return hasControls && m.holdsMeeting() && m.Can.Has(needs)
	}
	isBurdened := func(m *member) bool { return m.isInside() && m.Shows.Has(PrivateCalls) }
	return !slices.ContainsFunc(r.members.order, couldLift) && slices.ContainsFunc(r.members.order, isBurdened)
}

// lapseRestrictions starts, cancels and applies the deadlines of abandoned restrictions. It runs before each commit.
func (r *room) lapseRestrictions() {
	d := &r.current
	isLockAbandoned := r.lock.on && r.isAbandoned(d.LockedIn, r.decided.Locked, Managing)
	if advanceLapse(&r.deadlines.lock, isLockAbandoned) {
		r.lock.on, r.lock.rejoining = false, nil
		r.decided.Unlocked = r.stamp()
		r.changes.mark()
		r.broadcast(RoomChanged{Room: r.info()})
	}
	// carryMicrophone advances the rule's stamp by single steps.
	disabledAt := d.Microphones.At - Stamp(time.Millisecond)
	isRuleAbandoned := d.Microphones.Value != nil && r.isAbandoned(d.DisabledIn, disabledAt, MutingOthers)
	if advanceLapse(&r.deadlines.microphones, isRuleAbandoned) {
		d.Microphones = decide[*MicrophoneRule](r, nil)
		r.applyMeetingDecisions(ParticipantID{})
	}
}

// advanceLapse updates the deadline of one restriction, and reports whether it has passed.
func advanceLapse(deadline *time.Time, isAbandoned bool) (lapses bool) {
	switch {
	case !isAbandoned:
		*deadline = time.Time{}
	case deadline.IsZero():
		*deadline = time.Now().Add(lapseTime)
	case !time.Now().Before(*deadline):
		*deadline = time.Time{}
		return true
	}
	return false
}

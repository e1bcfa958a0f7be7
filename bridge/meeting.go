package bridge

import (
	"slices"
	"time"
)

// meeting holds the state that ends with a meeting. It outlasts connections, a failover and a restart.
type meeting struct {
	current     MeetingDecisions
	ballots     ballotBox
	attendances attendanceTable
	unconfirmed unconfirmedChat
	breakouts   *Breakouts // replaced on every change; may be nil
	firstJoin   time.Time
	ends        time.Time // may be zero
	vacancy     vacancyCause
	heldOpen    bool // a waiting participant has postponed the end of the empty room beyond that of the meeting
}

func (r *room) newMeeting() meeting {
	return meeting{
		attendances: attendanceTable{members: &r.members, changes: &r.changes, inGroup: r.spec.Parent != ""},
		breakouts:   r.breakouts, // closed; clients rely on its counters
	}
}

// encode returns the rules and the meeting, as both the store and the other nodes receive them.
func (r *room) encode() Checkpoint {
	return Checkpoint{
		Spec: r.spec, Defined: new(r.defined), Created: r.created, Decided: r.decided, Banned: r.banned,
		Locked: r.lock.on, Rejoining: slices.Clone(r.lock.rejoining),
		Meeting: r.current, Joined: r.firstJoin, Attendances: r.encodeAttendances(), Ballots: r.ballots.list(), Vacancy: r.encodeVacancy(),
	}
}

// decode is the reverse of encode, for a room without members. The caller restores the settings and the times.
func (r *room) decode(c Checkpoint) {
	r.decided, r.banned, r.lock.on = c.Decided, banList{}.with(c.Banned...), c.Locked
	r.lock.allowRejoin(time.Now(), c.Rejoining...)
	r.current, r.breakouts = c.Meeting, c.Breakouts
	r.attendances.load(c.Attendances)
	r.loadActivities(c)
	r.decodeVacancy(c.Vacancy)
}

// endMeeting closes the room. A room with Spec.Keep is reset instead, unless its fixed end time has been reached.
func (r *room) endMeeting(why Reason) {
	now := time.Now()
	if ends := r.spec.Ends; !r.spec.Keep || !ends.IsZero() && !now.Before(ends) {
		r.end(why)
		return
	}
	r.resetMeeting(why, now)
}

// resetMeeting removes all members except internal services, and replaces the meeting.
func (r *room) resetMeeting(why Reason, now time.Time) {
	r.disconnectAll(why, func(m *member) bool { return !m.isService() })
	r.deleteDocs(UntilDisconnect)
	r.expireRejoining()
	r.replaceMeeting(now)
	r.gone = nil
	r.log.Info("meeting ended", "reason", why.String())
}

// disconnectAll removes the matching members at the end of a meeting, without announcing that to each other.
func (r *room) disconnectAll(why Reason, match func(*member) bool) {
	gone := slices.DeleteFunc(slices.Clone(r.members.order), func(m *member) bool { return !match(m) })
	r.members.order = slices.DeleteFunc(slices.Clone(r.members.order), match)
	for _, m := range gone {
		r.sendTo(m, Ended{Reason: why})
		m.out.End(Errorf(Closed, "the meeting has ended"))
	}
	for _, m := range gone {
		r.releaseMember(m)
		delete(r.members.byID, m.ID)
		r.addToGauge(m, -1)
		r.announceDeparture(m, m.waiting, why)
	}
}

// expireMeeting ends a meeting whose participants have not returned. Waiting participants keep their place, but nothing
// continues that would have ended without them.
func (r *room) expireMeeting(now time.Time) {
	hasWaiting := r.heldOpen || r.members.isOccupied()
	if hasWaiting && !r.firstJoin.IsZero() && !slices.ContainsFunc(r.members.order, (*member).isHiddenOccupant) {
		r.disconnectAll(Unused, func(m *member) bool { return m.Dependent && m.isInside() })
		if !r.spec.Keep {
			r.stopRecording(ParticipantID{})
			r.clearChat(ParticipantID{})
			r.resetSettings()
		}
	}
	r.replaceMeeting(now)
}

// replaceMeeting deletes all state of the meeting, and notifies the remaining members.
func (r *room) replaceMeeting(now time.Time) {
	r.closeBreakouts(false)
	r.deleteDocs(ForMeeting)
	r.setBans(r.banned.lasting(r.spec))
	if !r.firstJoin.IsZero() {
		r.decided.Replaced = stampOf(now)
		for _, m := range r.members.order {
			if m.waiting && !m.isPlayer() {
				r.resetAttendance(m)
			}
		}
	}
	was := r.meeting
	r.meeting, r.deadlines.absent = r.newMeeting(), time.Time{}
	r.setEnd(r.spec.Ends, now)
	if !r.ends.Equal(was.ends) {
		r.broadcast(Ending{At: r.ends})
	}
	if r.current != was.current {
		r.applyMeetingDecisions(ParticipantID{})
	}
}

// resetAttendance makes a member that has waited beyond the end of a meeting a newcomer to the next one.
func (r *room) resetAttendance(m *member) {
	was := m.attendance
	m.attendance = Attendance{Visitor: was.Visitor, Key: was.Key, TemporaryKey: was.TemporaryKey, Base: was.Base, BanCheck: was.BanCheck}
	m.attendance.Proven = was.Proven && was.Base == Moderator
	m.setGrant(m.grant)
	r.sendToWaiting(m)
	r.setPermissions(m, was.Base, (was.Base.Permissions()|m.extra)&^m.grant.Without, ParticipantID{})
	r.setConsent(m, ConsentUnknown, ParticipantID{})
	if was.Name != "" {
		r.setName(m, was.Visitor.Name, ParticipantID{})
	}
}

// awaitReturn continues the meeting of an empty room for at least the given time and the room's EmptyTimeout.
func (r *room) awaitReturn(d time.Duration) {
	r.deadlines.absent = time.Now().Add(max(d, r.spec.EmptyTimeout))
}

package bridge

import (
	"slices"
	"time"
)

// endMeeting closes the room. A room with Spec.Keep is reset instead, unless its fixed end time has been reached.
func (r *room) endMeeting(why Reason) {
	now := time.Now()
	if ends := r.spec.Ends; !r.spec.Keep || !ends.IsZero() && !now.Before(ends) {
		r.end(why)
		return
	}
	r.resetMeeting(why, now)
}

// resetMeeting removes all members except internal services. Settings, chat and bans remain.
func (r *room) resetMeeting(why Reason, now time.Time) {
	var gone []*member
	r.members.order = slices.DeleteFunc(slices.Clone(r.members.order), func(m *member) bool {
		if !m.isService() {
			gone = append(gone, m)
		}
		return !m.isService()
	})
	for _, m := range gone {
		r.events.sendTo(m, Ended{Reason: why})
		m.out.End(Errorf(Closed, "the meeting has ended"))
	}
	for _, m := range gone {
		r.releaseMember(m)
		delete(r.members.byID, m.ID)
		r.count.participants.Add(-1)
		r.announceDeparture(m, m.waiting, why)
	}
	for _, d := range r.docs.list() {
		deleted := Doc{Key: d.Key, Version: d.Version + 1, Owner: d.Owner}
		r.docs.put(deleted)
		r.events.broadcast(DocChanged{Doc: deleted})
	}
	clear(r.attendances.sentBack)
	r.expireRejoining()
	r.endAttendances()
	r.gone, r.firstJoin = nil, time.Time{}
	r.setEnd(r.spec.Ends, now)
	r.log.Info("meeting ended", "reason", why.String())
}

// isService reports whether a member is an internal service; see JoinRequest.isTrustedService.
func (m *member) isService() bool { return m.Kind.Hidden() && m.maxRole != NoRole && m.parent.IsZero() }

// endAttendances deletes the state of a meeting whose participants have not returned.
func (r *room) endAttendances() {
	r.attendances.absent, r.deadlines.absent = nil, time.Time{}
	r.closeBreakouts(false)
	r.changes.mark()
}

// awaitReturn keeps the attendances of an empty room for at least the given time and the room's EmptyTimeout.
func (r *room) awaitReturn(d time.Duration) {
	r.deadlines.absent = time.Now().Add(max(d, r.spec.EmptyTimeout))
}

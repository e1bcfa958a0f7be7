package bridge

import (
	"maps"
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
	r.order = slices.DeleteFunc(slices.Clone(r.order), func(m *member) bool {
		if !m.isService() {
			gone = append(gone, m)
		}
		return !m.isService()
	})
	for _, m := range gone {
		r.sendTo(m, Ended{Reason: why})
		m.out.End(Errorf(Closed, "the meeting has ended"))
	}
	for _, m := range gone {
		r.releaseMember(m)
		delete(r.members, m.ID)
		r.count.participants.Add(-1)
		r.announceDeparture(m, m.waiting, why)
	}
	for _, key := range slices.Sorted(maps.Keys(r.docs)) {
		d := r.docs[key]
		r.docBytes -= d.size()
		delete(r.docs, key)
		r.broadcast(DocChanged{Doc: Doc{Key: key, Version: d.Version + 1, Owner: d.Owner}})
	}
	clear(r.sentToWaiting)
	r.expireRejoining()
	r.endAttendances()
	r.gone, r.firstJoin = nil, time.Time{}
	r.setEnd(r.spec.Ends, now)
	r.log.Info("meeting ended", "reason", why.String())
}

// isService reports whether a member is an internal service; see JoinRequest.isTrustedService.
func (m *member) isService() bool { return m.Kind.Hidden() && m.maxRole != NoRole && m.parent.IsZero() }

package bridge

import (
	"log/slog"
	"math/rand/v2"
	"time"
)

func newRoom(s Spec, mailbox int, log *slog.Logger, count *counters) *room {
	r := &room{
		id:       s.ID,
		rules:    rules{spec: s, defined: s.Settings},
		creator:  s.chargedTo(),
		log:      log.With("room", string(s.ID)),
		count:    count,
		requests: make(chan request, mailbox),
		quit:     make(chan struct{}),
		members:  memberTable{byID: map[ParticipantID]*member{}},
		pubs:     map[PublicationID]*publication{},
		docs:     documents{byKey: map[string]Doc{}},
		chat:     chatLog{origin: rand.Uint64() | 1, started: time.Now()},
		created:  time.Now(),
	}
	r.meeting = r.newMeeting()
	if !s.Keep {
		r.deadlines.empty = r.created.Add(s.NeverJoined)
	}
	r.setEnd(s.Ends, r.created)
	r.idle.Store(true)
	return r
}

// loop runs the room until it ends. The caller then unregisters the room and closes quit.
func (r *room) loop(stop <-chan struct{}) {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	r.expireVacancy()
	for !r.over {
		r.lapseRestrictions()
		r.commitChanges()
		if r.version != r.indexedAt { // a restriction may have lapsed
			r.outdateIndex()
		}
		next := r.deadlines.next(r.ends, r.lock.rejoinEnds, r.attendances.nextExpiry, r.changes.due, r.breakouts.orZero().Ends,
			r.commits.due, r.ballots.due, r.outages.due, r.chat.unread.due, r.unconfirmed.nextExpiry(), r.current.Activities().NextEnd(),
			r.stream.until, r.stream.clearance, r.stream.report, r.playerCount.due)
		if next != r.deadlines.armed {
			r.deadlines.armed = next
			timer.Reset(time.Until(next))
		}
		select {
		case l := <-r.requests:
			r.onlyRead = false
			a := r.serve(l)
			if !r.onlyRead {
				r.outdateIndex()
			}
			r.noteUsage() // before responding, because the caller may create its next room immediately
			l.done <- a
		case <-timer.C:
			r.outdateIndex()
			r.deadlines.armed = time.Time{}
			r.expire(time.Now())
			r.announceAgents()
			r.commitChanges()
		case <-stop:
			r.end(ByShutdown)
		}
		r.announceOutage()
		r.dropSlow()
		r.noteUsage()
	}
	r.finish()
}

// noteUsage updates what the room counts against its creator's limits.
func (r *room) noteUsage() {
	r.idle.Store(r.members.inside+r.members.waiting == 0)
	r.chargeMemory()
}

// serve executes one request.
func (r *room) serve(l request) response {
	if l.call != nil {
		defer r.commitChanges()
		defer r.announceAgents()
		return response{err: l.call(r)}
	}
	r.count.commands.Add(1)
	if !r.members.has(l.from) {
		return response{err: Errorf(Closed, "you are not in the room any more").WithReason("refusal.notInRoom")}
	}
	r.followUp = nil
	settings := r.spec.Settings
	err := r.applyCommand(l.cmd, l.from)
	if r.spec.Settings != settings {
		r.stampSettings(settings)
		r.noteRestrictingSettings(settings, l.from)
	}
	if err != nil {
		r.count.refused.Add(1)
	}
	r.announceAgents()
	rest, saved := r.followUp, r.commitCommand(l.cmd, l.from)
	if rest == nil {
		rest = saved
	}
	return response{err, rest}
}

// finish notifies all members that the room has ended.
func (r *room) finish() {
	if r.commits.next != nil {
		r.replicateSettings()
	}
	for _, m := range r.members.byID {
		r.addToGauge(m, -1)
	}
	r.notifyObserver(Ended{Reason: r.why})
	if r.handedOver {
		return
	}
	r.version++
	for _, m := range r.members.order {
		m.out.Push(Ended{Reason: r.why})
		m.out.End(Errorf(Closed, "the room has ended"))
	}
}

// dropSlow removes the members whose outbox has overflowed. The resulting events may overflow further outboxes.
func (r *room) dropSlow() {
	for len(r.slow) > 0 {
		m := r.slow[0]
		r.slow = r.slow[1:]
		if r.members.has(m) {
			r.remove(m, TooSlow, Errorf(Lagged, "the connection is too slow for this room"))
			r.announceAgents()
		}
	}
	r.slow = nil
}

// expire handles the deadlines that have passed.
func (r *room) expire(now time.Time) {
	past := func(t time.Time) bool { return !t.IsZero() && !now.Before(t) }
	for _, m := range append([]*member(nil), r.members.order...) { // in a deterministic order
		if t, ok := r.deadlines.away[m]; ok && past(t) {
			r.remove(m, ByLoss, Errorf(Closed, "the connection was lost for too long"))
		}
	}
	if past(r.deadlines.recorders) {
		r.stopRecording(ParticipantID{})
	}
	if past(r.breakouts.orZero().Ends) {
		r.closeBreakouts(true)
	}
	if past(r.playerCount.due) {
		r.announcePlayerCounts()
	}
	r.expireStream(now, past)
	r.advanceActivities(past)
	r.expireAttendances(past)
	r.expireRoom(now, past)
}

// expireRoom handles the first deadline of the room or its meeting that has passed.
func (r *room) expireRoom(now time.Time, past func(time.Time) bool) {
	switch {
	case past(r.ends):
		r.endMeeting(ByTimeLimit)
	case past(r.deadlines.empty) && takeCensus(r.members.order).Hidden > 0:
		r.deadlines.empty = time.Time{} // the departure of such a client restarts the timeout
	case past(r.deadlines.empty) && r.spec.Keep && r.members.hasDependents():
		r.resetMeeting(Unused, now)
	case past(r.deadlines.empty):
		if past(r.deadlines.absent) {
			r.attendances.absent = nil // RoomRecord.Retired must not admit them to another copy
		}
		r.end(Unused)
	case past(r.deadlines.absent):
		r.expireMeeting(now)
	case past(r.deadlines.warn):
		r.deadlines.scheduleWarning(r.ends, now)
		r.broadcast(Ending{At: r.ends})
	}
}

func (r *room) expireAttendances(past func(time.Time) bool) {
	for past(r.unconfirmed.nextExpiry()) {
		r.unconfirmed.deleteAt(0)
	}
	if past(r.chat.unread.due) && r.reviewUnread() {
		r.changes.unsaved = true
	}
	if past(r.lock.rejoinEnds) {
		r.expireRejoining()
	}
	if past(r.attendances.nextExpiry) {
		r.attendances.expireAdmissions()
	}
	if past(r.changes.due) || past(r.commits.due) {
		r.changes.due = time.Time{}
		r.changes.mark()
	}
}

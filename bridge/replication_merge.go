package bridge

import (
	"slices"
	"time"
)

// This file merges the decisions of another copy of a room. They arrive with a handover, with a claim or from the store.

// checkpoint returns the part of a state that a checkpoint has too.
func (s State) checkpoint() Checkpoint {
	c := s.Settings.checkpoint()
	for _, m := range s.Members {
		if c.Locked && !m.Waiting && !m.Participant.Kind.Hidden() {
			c.Rejoining = append(c.Rejoining, visitorOf(m.Participant))
		}
	}
	return c
}

// applyClosing ends the room if it was closed elsewhere, and reports whether the room is over.
func (r *room) applyClosing(at Stamp) bool {
	r.decided.Latest.advance(at)
	if r.decided.Closed.advance(at); at.covers(r.created) {
		r.end(ByEnd)
	}
	return r.over
}

// mergeCheckpoint applies the later decisions of another copy. It reports false if the room or the meeting of that copy is over.
func (r *room) mergeCheckpoint(c Checkpoint) bool {
	if r.applyClosing(c.Decided.Closed) || r.decided.Closed.covers(c.Created) {
		return false
	}
	before := r.decided
	if c.Decided.Ended > before.Ended && c.Decided.Ended.covers(r.firstJoin) {
		r.endMeeting(ByEnd)
	}
	merged, removes := mergeRules(r.rules, c)
	r.applyRules(merged)
	current := !r.decided.Ended.covers(c.Joined)
	if current {
		r.mergeMeeting(c, before)
	}
	if len(r.attendances.absent) > 0 && r.deadlines.absent.IsZero() && !r.members.holdsMeeting() {
		r.awaitReturn(rejoinTime)
	}
	if removes {
		r.applyRemovals()
	}
	r.restoreLapsedLock()
	return current
}

// applyRules replaces the room's rules, and applies the changed settings to the members.
func (r *room) applyRules(next rules) {
	was := r.rules
	r.rules = next
	r.changes.mark()
	changed := next.spec.Settings != was.spec.Settings || next.spec.OpenAddress != was.spec.OpenAddress || next.secretsVersion != was.secretsVersion
	changed = changed || next.chatSparesModerators() != was.chatSparesModerators()
	if changed || next.banned.hasRemote() != was.banned.hasRemote() {
		r.broadcast(RoomChanged{Room: r.info()})
	}
	if next.spec.NoHands && !was.spec.NoHands {
		r.lowerHands(r.members.order, ParticipantID{})
	}
	if next.spec.WaitingRoom != was.spec.WaitingRoom {
		r.applyWaitingRoom()
	}
}

// mergeMeeting merges the state that ends with a meeting. The lock follows the attendances, because it lapses if they
// move the last member to the waiting room.
func (r *room) mergeMeeting(c Checkpoint, before Decisions) {
	if merged := r.current.merge(c.Meeting); merged != r.current {
		r.current = merged
		r.applyMeetingDecisions(ParticipantID{})
	}
	r.ballots.put(c.Ballots...)
	applied := r.attendances.merge(r.mergeRecording(c))
	for _, m := range slices.Clone(r.members.order) {
		if m.attends() && r.members.has(m) {
			r.applyDecisions(m, applied[m.ID])
		}
	}
	wasLocked := r.lock.on
	isPresent := func(v Visitor) bool { return r.members.byID[v.ID] != nil }
	r.lock = mergeLock(r.lock, before, c, isPresent, time.Now())
	if r.lock.on != wasLocked {
		r.broadcast(RoomChanged{Room: r.info()})
	}
	left := r.attendances.mergeAbsences(c.Attendances)
	r.lock.cancelRejoin(left...)
	r.lock.pruneRejoining(r.attendances.absent)
	r.mergeBreakouts(c.Breakouts) // a node with only waiting participants has not seen the latest assignments
}

// restoreLapsedLock locks the room if a participant has been inside since it was locked. The lock has then lapsed only
// because another copy was empty.
func (r *room) restoreLapsedLock() {
	stayed := func(m *member) bool {
		return m.isInside() && !m.Dependent && !m.expected && r.decided.Locked.covers(m.Joined)
	}
	if !r.lock.on && r.decided.Locked > r.decided.Unlocked && slices.ContainsFunc(r.members.order, stayed) {
		r.lock.on = true
		r.changes.mark()
		r.broadcast(RoomChanged{Room: r.info()})
	}
}

// applyRemovals removes the members that were kicked or banned in another copy.
func (r *room) applyRemovals() {
	find := r.decided.removalFinder(r.banned, &r.attendances)
	for _, m := range slices.Clone(r.members.order) {
		if k, ok := find(m); ok && r.members.has(m) {
			r.applyRemoval(m, k)
		}
	}
	for _, k := range r.decided.Removals {
		r.lock.cancelRejoin(k.ID)
	}
}

func (r *room) applyRemoval(m *member, k Removal) {
	last, err := k.Notice()
	m.attendance.dropPrivileges(k.At)
	r.sendTo(m, last)
	r.remove(m, ByModerator, err)
}

// removalFinder returns a function that finds the decision that has ended a membership.
func (d *Decisions) removalFinder(bans banList, known *attendanceTable) func(*member) (Removal, bool) {
	byID := map[ParticipantID]Removal{}
	for _, k := range d.Removals {
		byID[k.ID] = k
	}
	var banned []*member
	known.each(func(a *Attendance, _ *member) {
		if byID[a.Visitor.ID].Banned {
			banned = append(banned, &member{Participant: Participant{ID: a.Visitor.ID, User: a.Visitor.user()}, attendance: *a})
		}
	})
	return func(m *member) (Removal, bool) {
		switch k := byID[m.ID]; {
		case k.At.covers(m.Joined):
			return k, true
		case d.Recording.hasStopped(m):
			return Removal{ID: m.ID}, true
		case d.Closed.covers(m.Joined), d.Ended.covers(m.Joined) && !m.isService():
			return Removal{ID: m.ID, Ended: true}, true
		}
		for _, t := range banned {
			if at := byID[t.ID].At; at.covers(m.Joined) && m.isBannedWith(t) {
				return Removal{ID: m.ID, At: at, Banned: true, Local: m.IsRemote()}, true
			}
		}
		at, ok := bans.findEvaded(m, known)
		return Removal{ID: m.ID, At: at, Banned: true, Local: m.IsRemote()}, ok
	}
}

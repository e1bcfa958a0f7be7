package bridge

import (
	"maps"
	"reflect"
	"slices"
)

// This file merges the decisions of another copy of a room. They arrive with a handover, with a claim or from the store.

// rules returns the part of a state that a checkpoint has too.
func (s State) rules() Checkpoint {
	e := s.Settings
	c := Checkpoint{
		Spec: e.Spec, Created: e.Created, Joined: e.Joined, Decided: e.Decided,
		Locked: e.Locked, Rejoining: slices.Clone(e.Rejoining), Banned: e.Banned, Attendances: e.Attendances,
	}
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

// mergeRules applies the later decisions of another copy. It reports false if the room or the meeting of that copy is over.
func (r *room) mergeRules(c Checkpoint) bool {
	d := &r.decided
	if r.applyClosing(c.Decided.Closed) || d.Closed.covers(c.Created) {
		return false
	}
	d.Latest.advance(c.Decided.Latest)
	if d.Ended.advance(c.Decided.Ended) && d.Ended.covers(r.firstJoin) {
		r.endMeeting(ByEnd)
	}
	r.markDirty()
	r.mergeSettings(c)
	banned, removed, current := r.mergeBans(c), d.addRemovals(c.Decided.Removals...), !d.Ended.covers(c.Joined)
	if current {
		r.mergeAttendances(c.Attendances)
		r.mergeLock(c)
		r.mergeAbsences(c.Attendances)
		r.pruneRejoining()
		r.mergeBreakouts(c.Breakouts) // a node with only waiting participants has not seen the latest assignments
	}
	if len(r.absent) > 0 && r.deadlines.absent.IsZero() && !r.isOccupied() {
		r.awaitReturn(rejoinTime)
	}
	if banned || removed {
		r.applyRemovals()
	}
	r.restoreLapsedLock()
	return current
}

// restoreLapsedLock locks the room if a participant has been inside since it was locked. The lock has then lapsed only
// because another copy was empty.
func (r *room) restoreLapsedLock() {
	stayed := func(m *member) bool {
		return m.isInside() && !m.Dependent && !m.expected && r.decided.Locked.covers(m.Joined)
	}
	if !r.locked && r.decided.Locked > r.decided.Unlocked && slices.ContainsFunc(r.order, stayed) {
		r.locked = true
		r.markDirty()
		r.broadcast(RoomChanged{Room: r.info()})
	}
}

// mergeBans reports whether the other copy has a new ban. The result can exceed MaxBans, because no ban may be lost.
func (r *room) mergeBans(c Checkpoint) (added bool) {
	defer r.announceRemoteBans(r.hasRemoteBans())
	r.decided.Unbanned.advance(c.Decided.Unbanned)
	for key, at := range setOfKeys(c.Banned) {
		if known, ok := r.banned[key]; !ok || at > known {
			r.banned[key], added = at, true
		}
	}
	maps.DeleteFunc(r.banned, func(_ banKey, at Stamp) bool { return at < r.decided.Unbanned })
	return added
}

// mergeLock applies the later of locking and unlocking. A lock that has lapsed because one copy was empty still holds
// for the participants of the other.
func (r *room) mergeLock(c Checkpoint) {
	d, was := &r.decided, r.locked
	locks, unlocks := d.Locked.advance(c.Decided.Locked), d.Unlocked.advance(c.Decided.Unlocked)
	if unlocks { // the permissions to rejoin have ended with the earlier lock
		r.rejoining = nil
	} else if c.Decided.Unlocked < d.Unlocked {
		c.Rejoining = nil
	}
	switch {
	case d.Unlocked > d.Locked && unlocks:
		r.locked = false
	case d.Unlocked > d.Locked, r.locked, !c.Locked:
	case locks || len(c.Rejoining) > 0:
		r.locked = true
		r.allowRejoin(slices.DeleteFunc(slices.Clone(c.Rejoining), func(v Visitor) bool { return r.members[v.ID] != nil })...)
	}
	if r.locked != was {
		r.broadcast(RoomChanged{Room: r.info()})
	}
}

// mergeSettings applies the later changes of settings and passwords, unless another party has created the other copy.
func (r *room) mergeSettings(c Checkpoint) {
	if c.Spec.realm() != r.spec.realm() {
		return
	}
	was := r.spec.Settings
	for f, v := range reflect.ValueOf(&r.spec.Settings).Elem().Fields() {
		if key := settingKey(f); c.Decided.Settings[key] > r.decided.Settings[key] {
			v.Set(reflect.ValueOf(c.Spec.Settings).FieldByIndex(f.Index))
			r.decided.setSetting(key, c.Decided.Settings[key])
		}
	}
	r.spec.LongAbout = r.spec.LongAbout || len(r.spec.About) > MaxAbout
	secrets := r.decided.Secrets.advance(c.Decided.Secrets)
	if secrets {
		r.spec.Secrets, r.spec.DefinedSecrets = c.Spec.Secrets, c.Spec.DefinedSecrets
		r.secretsVersion++
	}
	if secrets || r.spec.Settings != was {
		r.broadcast(RoomChanged{Room: r.info()})
	}
	if r.spec.NoHands && !was.NoHands {
		r.lowerHands(r.order, ParticipantID{})
	}
	if r.spec.WaitingRoom != was.WaitingRoom {
		r.applyWaitingRoom()
	}
}

// applyRemovals removes the members that were kicked or banned in another copy.
func (r *room) applyRemovals() {
	find := r.removalFinder()
	for _, m := range slices.Clone(r.order) {
		if k, ok := find(m); ok && r.members[m.ID] == m {
			r.applyRemoval(m, k)
		}
	}
	r.rejoining = slices.DeleteFunc(r.rejoining, func(v Visitor) bool {
		return slices.ContainsFunc(r.decided.Removals, func(k Removal) bool { return k.ID == v.ID })
	})
}

func (r *room) applyRemoval(m *member, k Removal) {
	last, err := k.Notice()
	m.attendance.dropPrivileges(k.At)
	r.sendTo(m, last)
	r.remove(m, ByModerator, err)
}

// removalFinder returns a function that finds the decision that has ended a membership.
func (r *room) removalFinder() func(*member) (Removal, bool) {
	byID := map[ParticipantID]Removal{}
	for _, k := range r.decided.Removals {
		byID[k.ID] = k
	}
	var banned []*member
	r.eachAttendance(func(a *Attendance, _ *member) {
		if byID[a.Visitor.ID].Banned {
			banned = append(banned, &member{Participant: Participant{ID: a.Visitor.ID, User: a.Visitor.User}, attendance: *a})
		}
	})
	return func(m *member) (Removal, bool) {
		switch k := byID[m.ID]; {
		case k.At.covers(m.Joined):
			return k, true
		case r.decided.Closed.covers(m.Joined), r.decided.Ended.covers(m.Joined) && !m.isService():
			return Removal{ID: m.ID, Ended: true}, true
		}
		for _, t := range banned {
			if at := byID[t.ID].At; at.covers(m.Joined) && m.isBannedWith(t) {
				return Removal{ID: m.ID, At: at, Banned: true, Local: m.IsRemote()}, true
			}
		}
		at, ok := r.findEvadedBan(m)
		return Removal{ID: m.ID, At: at, Banned: true, Local: m.IsRemote()}, ok
	}
}

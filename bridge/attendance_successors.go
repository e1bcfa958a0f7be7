package bridge

import (
	"slices"
	"time"
)

// This file lets a moderator's command reach a person whose connection has ended; see Kick.Follow. Its state is not
// replicated: after a failover, a client finds the person by Participant.PersonID.

// missedActionTime is how long a removal or a mute waits for an absent person. A page that reloads shows its form first.
const missedActionTime = 2 * time.Minute

// A succession records that the room has recognized the person of an ended connection in a new one.
type succession struct {
	from, to ParticipantID
	match    match
}

// A missedAction is a removal or a mute whose target was disconnected.
type missedAction struct {
	target ParticipantID
	kick   bool
	mutes  Devices
	at     time.Time
}

// noteSuccessor records a new member as the successor of the absent attendances that it matches. Only a better match
// replaces a successor, so that a command never reaches all users of a link.
func (t *attendanceTable) noteSuccessor(m *member, past []earlier) {
	if t.inGroup {
		return
	}
	t.successions = slices.DeleteFunc(t.successions, func(s succession) bool { return s.from == m.ID })
	for _, o := range past {
		if !o.absent || o.Visitor.ID == m.ID || m.Proven && o.match != samePerson {
			continue
		}
		next := succession{o.Visitor.ID, m.ID, o.match}
		if i := t.indexSuccession(next.from); i < 0 {
			t.successions = append(t.successions, next)
		} else if next.match > t.successions[i].match {
			t.successions[i] = next
		}
	}
	t.successions = slices.Delete(t.successions, 0, max(0, len(t.successions)-maxGone))
}

func (t *attendanceTable) indexSuccession(from ParticipantID) int {
	return slices.IndexFunc(t.successions, func(s succession) bool { return s.from == from })
}

// follow returns the latest connection of a participant's person, which may have ended too. It may be id itself.
func (t *attendanceTable) follow(id ParticipantID) ParticipantID {
	return t.followUntil(id, func(ParticipantID) bool { return false })
}

// followUntil is like follow, but stops at the first connection that suffices.
func (t *attendanceTable) followUntil(id ParticipantID, suffices func(ParticipantID) bool) ParticipantID {
	for range t.successions {
		i := t.indexSuccession(id)
		if i < 0 || t.members.byID[id] != nil || suffices(id) {
			break
		}
		id = t.successions[i].to
	}
	return id
}

// findPerson returns the member with an ID, or else a stand-in for a participant who has left. It may return nil.
func (t *attendanceTable) findPerson(id ParticipantID) *member {
	if m := t.members.byID[id]; m != nil {
		return m
	}
	return t.recall(id)
}

// findFollowed is findPerson for the result of follow.
func (t *attendanceTable) findFollowed(id ParticipantID) (*member, error) {
	if m := t.findPerson(t.follow(id)); m != nil {
		return m, nil
	}
	return t.members.find(id)
}

// findBanEvidence returns the first connection of a person whose evidence the room still has, or nil. The address of an
// anonymous guest has passed to its successor.
func (t *attendanceTable) findBanEvidence(id ParticipantID) *member {
	return t.findPerson(t.followUntil(id, func(id ParticipantID) bool {
		was := t.recall(id)
		return was != nil && !was.attendance.identity().isAnonymous()
	}))
}

// addMissed stores an action for the next join of a disconnected person. It does nothing if the person has another
// connection, because the moderator has then chosen between them.
func (t *attendanceTable) addMissed(target *member, action missedAction) {
	isConnected := func(o *member) bool { return !o.Away && !o.Kind.Hidden() && target.attendance.isPerson(&o.attendance) }
	if slices.ContainsFunc(t.members.order, isConnected) {
		return
	}
	action.target, action.at = target.ID, time.Now()
	t.missed = slices.DeleteFunc(t.missed, func(o missedAction) bool {
		repeats := o.target == action.target && o.kick == action.kick && o.mutes == action.mutes
		return repeats || time.Since(o.at) > missedActionTime
	})
	t.missed = append(t.missed, action)
}

// dropMissedKick allows the next join of a person whose client has learned of its removal.
func (t *attendanceTable) dropMissedKick(id ParticipantID) {
	t.missed = slices.DeleteFunc(t.missed, func(o missedAction) bool { return o.kick && o.target == id })
}

// takeMissed removes and combines the actions that wait for the person of a new member.
func (t *attendanceTable) takeMissed(m *member, past []earlier) (all missedAction) {
	t.missed = slices.DeleteFunc(t.missed, func(action missedAction) bool {
		if time.Since(action.at) > missedActionTime {
			return true
		}
		applies := slices.ContainsFunc(past, func(o earlier) bool {
			return o.absent && o.Visitor.ID == action.target && (!m.Proven || o.match == samePerson)
		})
		if applies {
			all.kick, all.mutes = all.kick || action.kick, all.mutes|action.mutes
		}
		return applies
	})
	return all
}

// continuePerson applies the actions that the person of a joining member has missed, and makes the member its successor.
// A removal refuses only this join, because a removed participant may join again.
func (t *attendanceTable) continuePerson(m *member, past []earlier, req JoinRequest) error {
	reconnects := t.members.byID[m.ID] != nil || !req.Reconnects.IsZero()
	if m.Kind.Hidden() {
		return nil
	}
	if reconnects { // it is the successor of no other connection, and has only missed what concerns its own ID
		past = slices.DeleteFunc(slices.Clone(past), func(o earlier) bool { return o.Visitor.ID != m.ID })
	}
	missed := t.takeMissed(m, past)
	if missed.kick {
		return errKicked()
	}
	if m.Shows.reconnects() {
		m.attendance.Stay.TurnedOff |= missed.mutes
	}
	t.noteSuccessor(m, past)
	return nil
}

// noteUnmutable records whether a mute can wait for the return of a leaving member.
func (t *attendanceTable) noteUnmutable(m *member) {
	if !m.Shows.reconnects() {
		t.unmutable = append(slices.Delete(t.unmutable, 0, max(0, len(t.unmutable)+1-maxGone)), m.ID)
	}
}

// followTargets returns the present connections of the targets. For an absent person, it stores the mute, or fails if
// the person's client would not get it.
func (c Mute) followTargets(t *attendanceTable) (present []ParticipantID, err error) {
	for _, id := range c.Targets {
		target, err := t.findFollowed(id)
		switch {
		case err != nil:
			return nil, err
		case t.members.has(target):
			present = append(present, target.ID)
		case slices.Contains(t.unmutable, target.ID):
			return nil, errNoMember()
		default:
			t.addMissed(target, missedAction{mutes: DeviceOf(c.Source, c.Track)})
		}
	}
	return present, nil
}

package bridge

import (
	"context"
	"slices"
)

// This file spares a session the participants of the meeting's other rooms. They are most of the work when a lecture moves.

// OtherRooms selects when a session receives Elsewhere, ChangedElsewhere and Snapshot.Elsewhere.
type OtherRooms uint8

// The values of OtherRooms.
const (
	OtherRoomsAlways OtherRooms = iota
	// OtherRoomsIfManaging also applies to Session.At. Gaining or losing Managing causes an Elsewhere for each entry of the list.
	OtherRoomsIfManaging
	// OtherRoomsNever does not change Session.At, from which a dialect may learn the departures that its client has missed.
	OtherRoomsNever
)

// SelectOtherRooms declares when the client shows the participants of other rooms. A new or resumed session starts with
// OtherRoomsAlways. After the first Drain, only OtherRoomsNever may be selected.
func (s *Session) SelectOtherRooms(when OtherRooms) {
	st := s.state
	st.otherRooms = when
	st.hidesElsewhere = !st.needsElsewhere()
	if when == OtherRoomsIfManaging && st.hidesElsewhere {
		s.At.Elsewhere = nil
	}
}

func (st *sessionState) needsElsewhere() bool {
	if st.otherRooms == OtherRoomsIfManaging {
		return st.route.self.Can.Has(Managing)
	}
	return st.otherRooms == OtherRoomsAlways
}

// resetOtherRooms undoes SelectOtherRooms. A new snapshot must follow.
func (st *sessionState) resetOtherRooms() {
	st.otherRooms, st.hidesElsewhere = OtherRoomsAlways, false
	st.out.setElsewhereFilter(elsewhereFilter{})
}

// currentElsewhereFilter returns the filter for the events of the main room.
func (st *sessionState) currentElsewhereFilter() elsewhereFilter {
	if !st.hidesElsewhere {
		return elsewhereFilter{}
	}
	return elsewhereFilter{self: st.self, on: true, inGroup: st.group != nil}
}

// syncElsewhere follows a promotion or a demotion, and updates the outbox's filter. Without breakout groups, that filter
// stays off, so that a change of role needs no snapshot.
func (st *sessionState) syncElsewhere(ctx context.Context, detached bool) {
	if st.otherRooms == OtherRoomsAlways || st.route.ending {
		return
	}
	hasNoGroups := st.route.info.Breakouts == nil && st.group == nil && !st.out.skipsElsewhere()
	if st.waiting || hasNoGroups {
		st.hidesElsewhere = !st.needsElsewhere()
		return
	}
	if st.hidesElsewhere == st.needsElsewhere() && !detached {
		st.toggleElsewhere(ctx)
		st.wake() // for the filter, and for the work that the events before the snapshot have left
		return
	}
	st.out.setElsewhereFilter(st.currentElsewhereFilter())
}

// toggleElsewhere queues the events that fill or empty the client's list. If the room does not respond, events may be
// lost, so the session ends and the client reconnects.
func (st *sessionState) toggleElsewhere(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, moveTimeout)
	defer cancel()
	st.out.setElsewhereFilter(elsewhereFilter{})
	var main Snapshot
	err := retryUnavailable(ctx, func() (err error) {
		main, err = st.retake(ctx, st.home, st.out, st.fromHome)
		return err
	})
	if err != nil {
		st.abort()
		return
	}
	st.hidesElsewhere = !st.hidesElsewhere
	for _, p := range listElsewhere(&main, st.groupID()) {
		st.pending = append(st.pending, Elsewhere{P: p, Gone: st.hidesElsewhere})
	}
}

// listElsewhere returns the participants outside a group, or outside the main room for the zero group.
func listElsewhere(main *Snapshot, group GroupID) []Participant {
	return slices.DeleteFunc(slices.Concat(main.Participants, main.Elsewhere), func(p Participant) bool { return p.In == group })
}

// diffElsewhere returns Snapshot.Elsewhere of both views without their common entries. A participant that is moving too can
// also be in a view's room. Its entries stay, because a client may hold each ID only once.
func diffElsewhere(was, is Snapshot) (removed, added []Participant) {
	known, isCommon := make(map[ParticipantID]*Participant, len(was.Elsewhere)), map[ParticipantID]bool{}
	for i := range was.Elsewhere {
		known[was.Elsewhere[i].ID] = &was.Elsewhere[i]
	}
	for _, inRoom := range [][]Participant{was.Participants, is.Participants} {
		for i := range inRoom {
			delete(known, inRoom[i].ID)
		}
	}
	for _, p := range is.Elsewhere {
		if o := known[p.ID]; o != nil && ParticipantChanges(*o, p) == 0 {
			isCommon[p.ID] = true
		} else {
			added = append(added, p)
		}
	}
	for _, p := range was.Elsewhere {
		if !isCommon[p.ID] {
			removed = append(removed, p)
		}
	}
	return removed, added
}

// elsewhereFilter selects the main room's events that would reach the dialect as Elsewhere or ChangedElsewhere. The zero
// value selects none. An outbox does not queue them, and the session drops those that were queued earlier.
type elsewhereFilter struct {
	self    ParticipantID
	on      bool
	inGroup bool // the main room is one of the other rooms
}

func (f elsewhereFilter) skips(e Event) bool {
	switch e := e.(type) {
	case Elsewhere, ChangedElsewhere:
		return f.on
	case Joined, Left:
		return f.inGroup
	case Changed:
		return f.inGroup && e.P.ID != f.self
	}
	return false
}

// isEndedBy reports whether an event sends the reader to the waiting room. It can be back in the main room before it reads that.
func (f elsewhereFilter) isEndedBy(e Event) bool {
	if _, ok := e.(Knocked); !ok { // without a copy of the participant
		return false
	}
	return e.(Knocked).P.ID == f.self
}

func (o *Outbox) setElsewhereFilter(f elsewhereFilter) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if f != o.elsewhere && !slices.ContainsFunc(o.events, f.isEndedBy) {
		o.elsewhere = f
	}
}

// includeMainRoom makes the outbox queue the main room's participants again, before its reader returns there.
func (o *Outbox) includeMainRoom() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.elsewhere.inGroup = false
}

func (o *Outbox) skipsElsewhere() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.elsewhere.on
}

// skips reports whether the reader has no use for an event. The caller holds the mutex.
func (o *Outbox) skips(e Event) bool {
	if o.elsewhere.isEndedBy(e) {
		o.elsewhere = elsewhereFilter{}
	}
	return o.elsewhere.skips(e) || o.roster.skips(e)
}

package bridge

import (
	"slices"
	"time"
)

// This file notifies participants whose node is cut off from a part of their meeting.

// The kinds of the notices that SetCutOff sends.
const (
	NoticeCutOff      NoticeKind = "notice.cutOff"
	NoticeCutOffEnded NoticeKind = "notice.cutOff.ended"
)

// noteSplit records that the room has lost participants together with their node.
func (r *room) noteSplit() {
	if isDialectRoom := r.id.Internal() && r.spec.Unlisted; !isDialectRoom {
		r.splitAt.Store(new(time.Now()))
	}
}

// omitsParticipants reports whether the state comes from a node that had only waiting clients of a running meeting.
func (s *State) omitsParticipants() bool {
	isInside := func(a Attendance) bool { return a.Admitted && !a.hasLeft() }
	return len(s.Members) == 0 && slices.ContainsFunc(s.Settings.Attendances, isInside)
}

// ListSplitRooms returns the rooms that have lost participants together with their node within the given time.
func (l *Local) ListSplitRooms(within time.Duration) (ids []RoomID) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, r := range l.rooms {
		if at := r.splitAt.Load(); at != nil && time.Since(*at) < within {
			ids = append(ids, id)
		}
	}
	return ids
}

// SetCutOff notifies the session that its node is cut off, or no longer is, unless the session already knows that.
func (s LocalSession) SetCutOff(on bool) {
	if s.state.cutOff.Swap(on) == on {
		return
	}
	kind := NoticeCutOffEnded
	if on {
		kind = NoticeCutOff
	}
	s.state.push(NewNotice(kind).Event(s.Self))
}

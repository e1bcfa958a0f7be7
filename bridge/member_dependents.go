package bridge

import (
	"cmp"
	"slices"
	"time"
)

// occupies reports whether a member, inside or waiting, keeps the room open.
func (m *member) occupies() bool { return !m.Kind.Hidden() && !m.Dependent }

func (t *memberTable) isOccupied() bool { return slices.ContainsFunc(t.order, (*member).occupies) }

// holdsMeeting reports whether a member prolongs the meeting.
func (m *member) holdsMeeting() bool { return m.occupies() && !m.waiting }

func (t *memberTable) holdsMeeting() bool {
	return slices.ContainsFunc(t.order, (*member).holdsMeeting)
}

func (t *memberTable) hasDependents() bool {
	return slices.ContainsFunc(t.order, func(m *member) bool { return m.Dependent && !m.Kind.Hidden() })
}

// countIndependent returns the number of participants inside that are not dependents.
func (t *memberTable) countIndependent() int {
	n := t.inside
	for _, m := range t.order {
		if m.Dependent && m.isInside() {
			n--
		}
	}
	return n
}

// fullFor reports whether the room has no place for m. Dependents are bound only by DefaultMax, or by a higher
// maximum of the room. A puppet takes the place of a member that it supersedes.
func (t *memberTable) fullFor(m *member, limit int) bool {
	yieldsPlace := func(o *member) bool { return o.isInside() && m.supersedes(o) }
	if m.IsRemote() && slices.ContainsFunc(t.order, yieldsPlace) {
		return false
	}
	if m.Dependent {
		return t.inside >= max(limit, DefaultMax)
	}
	most := cmp.Or(limit, DefaultMax)
	return t.inside >= most && t.countIndependent() >= most
}

// noteArrival updates the empty-room timeout for a visible member that joins or starts to wait. An empty room
// with Spec.Keep has no timeout, so a dependent starts one.
func (r *room) noteArrival(m *member) {
	if r.encodeVacancy() != (Vacancy{}) {
		r.changes.mark()
	}
	switch {
	case m.waiting && !m.Dependent:
		r.deadlines.empty = time.Time{}
	case !m.Dependent:
		r.deadlines.empty, r.deadlines.absent = time.Time{}, time.Time{}
	case r.deadlines.empty.IsZero() && !r.members.isOccupied():
		r.deadlines.empty = time.Now().Add(r.spec.NeverJoined)
	}
}

// isHiddenOccupant reports whether a member is a hidden user of an application. It keeps the room open, but does not
// prolong the meeting: the lock and the attendances end without regard to it.
func (m *member) isHiddenOccupant() bool {
	return m.Kind == Service && m.grant.Kind == GrantToken && m.isHiddenClient() && !m.Dependent && !m.IsRemote()
}

// Census holds the counts of a room that no event announces.
type Census struct {
	Dependents int // among Info.Members
	Publishers int // among Info.Members, except those in breakout groups
	Hidden     int // hidden clients that keep the room open
}

func takeCensus(members []*member) (c Census) {
	for _, m := range members {
		if m.isInside() && m.Dependent {
			c.Dependents++
		}
		if m.isInside() && m.pubs > 0 {
			c.Publishers++
		}
		if m.isHiddenOccupant() {
			c.Hidden++
		}
	}
	return c
}

package bridge

import (
	"slices"
	"time"
)

// Limits of a room's list of departed participants.
const (
	maxGone      = 250
	maxGoneAttrs = 1 << 10 // attribute bytes per participant
)

// AddDeparted appends a participant to the list of departed participants. Existing elements are not changed,
// because snapshots share them.
func AddDeparted(gone []Departed, p Participant, at time.Time) []Departed {
	if checkAttrs(p.Attrs, maxGoneAttrs) != nil {
		p.Attrs = sessionAttrs(p.Attrs)
	}
	p.Hand, p.Talking, p.Away = time.Time{}, false, false
	gone = append(gone, Departed{p, at})
	return gone[max(0, len(gone)-maxGone):]
}

// RemoveDeparted returns the list without a participant that has rejoined.
func RemoveDeparted(gone []Departed, id ParticipantID) []Departed {
	back := func(d Departed) bool { return d.P.ID == id }
	if !slices.ContainsFunc(gone, back) {
		return gone
	}
	return slices.DeleteFunc(slices.Clone(gone), back)
}

// meetingGap is how long a room must have been empty for the next join to start a new meeting.
const meetingGap = 20 * time.Second

// FindMeetingEnd returns when the last participant other than a dependent left. The result is zero if that meeting
// continues: less than 20 s have passed, or one of the present participants had joined by then.
func FindMeetingEnd(gone []Departed, present []Participant) (end time.Time) {
	for _, g := range gone {
		if !g.P.Dependent && g.At.After(end) {
			end = g.At
		}
	}
	continues := func(p Participant) bool { return p.Joined.Before(end.Add(meetingGap)) }
	if time.Since(end) < meetingGap || slices.ContainsFunc(present, continues) {
		return time.Time{}
	}
	return end
}

// noteMeetingStart sets Info.PreviousEnd if m starts a new meeting. It runs before m is inside, because a returning
// participant is then removed from r.gone.
func (r *room) noteMeetingStart(m *member) {
	if m.Dependent {
		return
	}
	var present []Participant
	for _, o := range r.members.order {
		switch {
		case !o.isInside():
		case !o.Dependent:
			return
		default:
			present = append(present, o.Participant)
		}
	}
	if end := FindMeetingEnd(r.gone, present); end.After(r.priorEnd) {
		r.priorEnd = end
		r.broadcast(RoomChanged{Room: r.info()})
	}
}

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
		p.Attrs = nil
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

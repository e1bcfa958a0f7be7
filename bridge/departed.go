package bridge

import (
	"slices"
	"time"
)

// Bounds of what a room remembers of those who have left.
const (
	maxGone      = 250
	maxGoneAttrs = 1 << 10 // bytes of the attributes of each
)

// AddDeparted appends a participant to the list of those who have left. Existing elements
// are not changed, because snapshots share them.
func AddDeparted(gone []Departed, p Participant, at time.Time) []Departed {
	if checkAttrs(p.Attrs, maxGoneAttrs) != nil {
		p.Attrs = nil
	}
	p.Hand, p.Talking, p.Away = time.Time{}, false, false
	gone = append(gone, Departed{p, at})
	return gone[max(0, len(gone)-maxGone):]
}

// RemoveDeparted returns the list without a participant who has come back.
func RemoveDeparted(gone []Departed, id ParticipantID) []Departed {
	back := func(d Departed) bool { return d.P.ID == id }
	if !slices.ContainsFunc(gone, back) {
		return gone
	}
	return slices.DeleteFunc(slices.Clone(gone), back)
}

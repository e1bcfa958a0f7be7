package recording

import (
	"cmp"
	"slices"
	"time"

	"dragoman/bridge"
)

// Loss is a period in which a live track has yielded no media. The JSON form is the stored form.
type Loss struct {
	Participant bridge.ParticipantID `json:"participant,omitzero"`
	Screen      bool                 `json:"screen,omitempty"`
	Track       string               `json:"track"` // TrackAudio or TrackVideo
	Start       time.Time            `json:"start"`
	Length      time.Duration        `json:"length"` // so far, while the capture runs
	Cause       Cause                `json:"cause"`
	Detail      string               `json:"detail,omitempty"` // an English error message, without personal data

	// Name is the participant's display name. Only a NameNote stores it, so that an erasure removes it.
	Name string `json:"-"`
}

// The values of Loss.Track.
const (
	TrackAudio = "audio"
	TrackVideo = "video"
)

// Cause is the reason for a Loss. Its values are stored and must not change.
type Cause string

// The causes.
const (
	NoPackets   Cause = "no_packets"
	NoKeyFrame  Cause = "no_key_frame"
	PacketLoss  Cause = "packet_loss"
	Undecodable Cause = "undecodable"
	Encrypted   Cause = "encrypted"
	Overload    Cause = "overload"
	Unreadable  Cause = "unreadable" // found after the capture
)

var causeTexts = map[Cause]string{
	NoPackets:   "no packets reached the recording node",
	NoKeyFrame:  "no complete key frame arrived",
	PacketLoss:  "packets were lost",
	Undecodable: "the stream cannot be decoded",
	Encrypted:   "the track is end-to-end encrypted",
	Overload:    "the server could not write fast enough",
	Unreadable:  "the captured file cannot be read",
}

// DescribeCause returns the cause and the detail in English.
func (l Loss) DescribeCause() string {
	text := cmp.Or(causeTexts[l.Cause], string(l.Cause))
	if l.Detail != "" {
		text += ": " + l.Detail
	}
	return text
}

// End returns the end of the period.
func (l Loss) End() time.Time { return l.Start.Add(l.Length) }

// HasTrackOf reports whether two losses concern the same track of a participant.
func (l Loss) HasTrackOf(o Loss) bool {
	return l.Participant == o.Participant && l.Screen == o.Screen && l.Track == o.Track
}

const (
	// MaxLosses is the number of losses that a recording lists.
	MaxLosses = 50
	// lossDistance is the distance up to which the losses of a track count as one.
	lossDistance = 2 * time.Second
)

// MergeLosses joins the adjacent losses that have one track and cause. It returns the MaxLosses longest, oldest first.
func MergeLosses(losses []Loss) (merged []Loss) {
	byStart := func(a, b Loss) int { return a.Start.Compare(b.Start) }
	latest := map[Loss]int{} // by track and cause
	for _, l := range slices.SortedStableFunc(slices.Values(losses), byStart) {
		key := Loss{Participant: l.Participant, Screen: l.Screen, Track: l.Track, Cause: l.Cause}
		if i, found := latest[key]; found && l.Start.Sub(merged[i].End()) <= lossDistance {
			merged[i].Length = max(merged[i].Length, l.End().Sub(merged[i].Start))
		} else {
			latest[key], merged = len(merged), append(merged, l)
		}
	}
	if len(merged) > MaxLosses {
		slices.SortStableFunc(merged, func(a, b Loss) int { return cmp.Compare(b.Length, a.Length) })
		merged = merged[:MaxLosses]
		slices.SortStableFunc(merged, byStart)
	}
	return merged
}

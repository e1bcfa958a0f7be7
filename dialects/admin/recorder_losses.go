package admin

import (
	"time"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// RecordingLoss is a period in which a live track has yielded no media; see recording.Loss.
type RecordingLoss struct {
	Participant bridge.ParticipantID `json:"participant,omitzero"`
	Name        string               `json:"name,omitempty"`
	Track       string               `json:"track"`
	Screen      bool                 `json:"screen,omitempty"`
	Start       time.Time            `json:"start"`
	Seconds     float64              `json:"seconds"`
	Cause       recording.Cause      `json:"cause"`
	Reason      string               `json:"reason"` // the cause in English, with details
}

func describeLosses(losses []recording.Loss) (all []RecordingLoss) {
	for _, l := range losses {
		all = append(all, RecordingLoss{
			Participant: l.Participant, Name: l.Name, Track: l.Track, Screen: l.Screen, Start: l.Start,
			Seconds: l.Length.Round(time.Millisecond).Seconds(), Cause: l.Cause, Reason: l.DescribeCause(),
		})
	}
	return all
}

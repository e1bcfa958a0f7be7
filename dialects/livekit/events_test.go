package livekit

import (
	"testing"

	"dragoman/e2e/dialecttest"
)

func TestEveryEvent(t *testing.T) {
	dialecttest.EveryEvent(t, dialecttest.Rendered(renderers), map[string]string{
		"DocChanged":       "the dialect has no documents",
		"ChangedElsewhere": "clients see only their own room",
		"Elsewhere":        "clients see only their own room",
		"Ending":           "the protocol has no equivalent",
		"TypingNow":        "the protocol has no equivalent",
		"SeenBy":           "the protocol has no equivalent",
		"ChatCleared":      "the protocol has no equivalent",
		"HandsLowered":     "a Changed event follows for each participant",
		"PeerTrack":        "a track is published by its m-line",
		"PeerHeard":        "the session converts it to Talking",
		"PeerSilence":      "clients signal their mute state",
	})
}

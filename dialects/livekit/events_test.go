package livekit

import (
	"testing"

	"dragoman/e2e/dialecttest"
)

func TestEveryEvent(t *testing.T) {
	dialecttest.EveryEvent(t, renderers.Events(), map[string]string{
		"Ending":        "no message",
		"Restarting":    "no message; clients reconnect by themselves",
		"Invited":       "a token is for one room",
		"TypingNow":     "no message",
		"SeenBy":        "no message",
		"ChatCleared":   "no message",
		"DocChanged":    "no message",
		"HandsLowered":  "Changed follows for each",
		"Wanted":        "dynacast asks the engine, which knows all subscribers",
		"PeerCandidate": "candidates are in the descriptions",
		"PeerTrack":     "a track is published by its m-line",
		"PeerHeard":     "the session turns it into Talking",
		"PeerSilence":   "clients say when they mute",
	})
}

package k3k

import (
	"testing"

	"dragoman/e2e/dialecttest"
)

func TestEveryEvent(t *testing.T) {
	dialecttest.EveryEvent(t, renderers.Events(), map[string]string{
		"Admitted":      "answered in the waiting room (join.go)",
		"Entered":       "answered in the waiting room (join.go)",
		"Ending":        "closes_at is told at the join; the end itself is Ended",
		"Recording":     "the module is off",
		"Quality":       "no message",
		"Wanted":        "no message to pause a layer",
		"SeenBy":        "clients know their own marks only",
		"TypingNow":     "no message",
		"Invited":       "no message",
		"PeerCandidate": "candidates are in the descriptions",
		"PeerNegotiate": "there is no renegotiation",
		"PeerChannel":   "no data channels",
		"PeerMessage":   "no data channels",
		"PeerHeard":     "the session makes Talking of it",
		"PeerSilence":   "the session makes PublicationChanged of it",
	})
}

package ahoy

import (
	"testing"

	"dragoman/e2e/dialecttest"
)

func TestEveryEvent(t *testing.T) {
	dialecttest.EveryEvent(t, renderers.Events(), map[string]string{
		"Ending":        "remainingSeconds is told at the join; the end itself is Ended",
		"Admitted":      "answered in the waiting room (join.go)",
		"Entered":       "answered in the waiting room (join.go)",
		"HandsLowered":  "Changed follows for each",
		"Quality":       "no message",
		"Wanted":        "no message to pause a layer",
		"ChatCleared":   "no message",
		"SeenBy":        "no message",
		"TypingNow":     "no message",
		"DocChanged":    "no message",
		"PeerCandidate": "candidates are in the descriptions",
		"PeerNegotiate": "there is no renegotiation",
		"PeerChannel":   "no data channels",
		"PeerMessage":   "no data channels",
		"PeerHeard":     "the session makes Talking of it",
		"PeerStarved":   "no message",
		"PeerSilence":   "the session makes PublicationChanged of it",
	})
}

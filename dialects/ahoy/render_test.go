package ahoy

import (
	"testing"

	"dragoman/e2e/dialecttest"
)

func TestEveryEvent(t *testing.T) {
	dialecttest.EveryEvent(t, dialecttest.Rendered(renderers), map[string]string{
		"DocChanged":       "the dialect has no documents",
		"ChangedElsewhere": "clients see only their own room",
		"Elsewhere":        "clients see only their own room",
		"Ending":           "remainingSeconds is sent in the join response; the end itself is Ended",
		"Admitted":         "handled in the waiting room (join.go)",
		"Entered":          "handled in the waiting room (join.go)",
		"HandsLowered":     "a Changed follows for each participant",
		"Quality":          "no message",
		"Wanted":           "no message to pause a layer",
		"ChatCleared":      "no message",
		"SeenBy":           "no message",
		"TypingNow":        "no message",
		"PeerCandidate":    "candidates are in the SDP",
		"PeerNegotiate":    "there is no renegotiation",
		"PeerChannel":      "no data channels",
		"PeerMessage":      "no data channels",
		"PeerHeard":        "the session converts it to Talking",
		"PeerPath":         "no message makes a client replace its peer connections",
		"PeerStarved":      "no message",
		"PeerSilence":      "the session converts it to PublicationChanged",
	})
}

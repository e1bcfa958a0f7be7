package k3k

import (
	"testing"

	"dragoman/e2e/dialecttest"
)

func TestEveryEvent(t *testing.T) {
	dialecttest.EveryEvent(t, dialecttest.Rendered(renderers), map[string]string{
		"Admitted":      "handled in the waiting room (join.go)",
		"Entered":       "handled in the waiting room (join.go)",
		"Ending":        "join_success has closes_at; Ended reports the end itself",
		"Quality":       "no message",
		"Wanted":        "no message to pause a layer",
		"SeenBy":        "clients know their own marks only",
		"TypingNow":     "no message",
		"PeerNegotiate": "there is no renegotiation",
		"PeerChannel":   "no data channels",
		"PeerMessage":   "no data channels",
		"PeerHeard":     "the session converts it to Talking",
		"PeerSilence":   "the session converts it to PublicationChanged",
	})
}

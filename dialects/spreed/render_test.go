package spreed

import (
	"testing"

	"dragoman/e2e/dialecttest"
)

func TestEveryEvent(t *testing.T) {
	dialecttest.EveryEvent(t, dialecttest.Rendered(renderers), map[string]string{
		"DocChanged":       "the dialect has no documents",
		"ChangedElsewhere": "clients see only their own room",
		"Elsewhere":        "clients see only their own room",
		"Admitted":         "handled in the waiting room (waiting.go)",
		"Entered":          "handled in the waiting room (waiting.go)",
		"Quality":          "the protocol has no equivalent",
		"Wanted":           "the protocol has no equivalent",
		"ChatCleared":      "the protocol has no equivalent",
		"HandsLowered":     "a Changed event follows for each participant",
		"PeerHeard":        "the session converts it to Talking",
		"PeerStarved":      "the protocol has no equivalent",
		"PeerSilence":      "the session converts it to PublicationChanged",
	})
}

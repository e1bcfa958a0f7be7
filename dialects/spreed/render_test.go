package spreed

import (
	"testing"

	"dragoman/e2e/dialecttest"
)

func TestEveryEvent(t *testing.T) {
	dialecttest.EveryEvent(t, renderers.Events(), map[string]string{
		"Admitted":      "answered in the waiting room (hello.go)",
		"Entered":       "answered in the waiting room (hello.go)",
		"Knocked":       "no message",
		"Quality":       "no message",
		"Wanted":        "no message",
		"ChatCleared":   "no message",
		"DocChanged":    "no message",
		"Invited":       "no message",
		"HandsLowered":  "Changed follows for each",
		"PeerCandidate": "candidates are in the descriptions",
		"PeerHeard":     "the session makes Talking of it",
		"PeerStarved":   "no message",
		"PeerSilence":   "the session makes PublicationChanged of it",
	})
}

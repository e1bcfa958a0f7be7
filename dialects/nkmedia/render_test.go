package nkmedia

import (
	"slices"
	"testing"

	"dragoman/e2e/dialecttest"
)

func TestEveryEvent(t *testing.T) {
	// Data travels between connections, through the hidden room that they share.
	rendered := slices.Concat(seatRenderers.Events(), watchRenderers.Events(), []string{"Data"})
	dialecttest.EveryEvent(t, rendered, map[string]string{
		"Ending":        "no message; the end itself is Ended",
		"Recording":     "no message",
		"Relocated":     "the seat is lost, and with it its sessions",
		"HandsLowered":  "no hands",
		"Talking":       "no message",
		"Quality":       "no message",
		"Wanted":        "the server chooses",
		"ChatCleared":   "the log that is asked for later is empty",
		"SeenBy":        "no message",
		"TypingNow":     "no message",
		"MuteAsked":     "no message",
		"Invited":       "no message",
		"PeerCandidate": "candidates are in the descriptions",
		"PeerTrack":     "what is published is known from its description",
		"PeerChannel":   "data channels carry nothing",
		"PeerMessage":   "data channels carry nothing",
		"PeerHeard":     "the session makes Talking of it",
		"PeerStarved":   "no message",
		"PeerSilence":   "the session makes PublicationChanged of it",
	})
}

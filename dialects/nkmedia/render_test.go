package nkmedia

import (
	"slices"
	"testing"

	"dragoman/e2e/dialecttest"
)

func TestEveryEvent(t *testing.T) {
	// Data events carry the messages between connections on the buses.
	rendered := slices.Concat(dialecttest.Rendered(membershipRenderers), dialecttest.Rendered(watchRenderers), []string{"Data"})
	dialecttest.EveryEvent(t, rendered, map[string]string{
		"ChangedElsewhere": "clients see only their own room",
		"Elsewhere":        "clients see only their own room",
		"Ending":           "no message; Ended reports the end itself",
		"Relocated":        "the membership is lost, and its sessions end",
		"HandsLowered":     "no hands",
		"Talking":          "no message",
		"Quality":          "no message",
		"Wanted":           "the server chooses",
		"ChatCleared":      "a later msglog_get returns an empty log",
		"SeenBy":           "no message",
		"TypingNow":        "no message",
		"PeerCandidate":    "candidates are in the SDP",
		"PeerTrack":        "the published tracks are known from the SDP",
		"PeerChannel":      "data channels carry nothing",
		"PeerMessage":      "data channels carry nothing",
		"PeerHeard":        "the session converts it to Talking",
		"PeerPath":         "no message makes a client replace its peer connections",
		"PeerStarved":      "no message",
		"PeerSilence":      "the session converts it to PublicationChanged",
	})
}

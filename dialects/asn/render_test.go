package asn

import (
	"testing"

	"dragoman/e2e/dialecttest"
)

func TestEveryEvent(t *testing.T) {
	dialecttest.EveryEvent(t, dialecttest.Rendered(renderers), map[string]string{
		"DocChanged":       "the dialect has no documents",
		"ChangedElsewhere": "clients see only their own room",
		"Elsewhere":        "clients see only their own room",
		"Ending":           "no message",
		"HandsLowered":     "no message",
		"Quality":          "no message",
		"Wanted":           "no message",
		"Relocated":        "the session is lost next",
		"Said":             "no chat",
		"ChatCleared":      "no chat",
		"SeenBy":           "no chat",
		"TypingNow":        "no chat",
		"PeerTrack":        "published tracks are read from the SDP",
		"PeerChannel":      "no data channels",
		"PeerMessage":      "no data channels",
		"PeerHeard":        "the session converts it to Talking",
		"PeerPath":         "no message makes a client replace its peer connections",
		"PeerStarved":      "no message",
		"PeerSilence":      "the session converts it to PublicationChanged",
	})
}

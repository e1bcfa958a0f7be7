//go:build !race || long

package media_test

import (
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/media/synth"
)

// Clients never list audio NACK. The server lists it in offers and answers, once, and only for Opus.
func TestAudioNACKIsNegotiated(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	check := func(what, text string, want int) {
		t.Helper()
		sound, _, _ := strings.Cut(text, "\r\nm=video")
		if n := strings.Count(sound, "\r\na=rtcp-fb:111 nack\r\n"); n != want || strings.Count(sound, " nack") != want {
			t.Errorf("%s lists audio NACK %d times:\n%s", what, n, sound)
		}
	}
	s, p := newSpreedConn(t, e, newClient(t, synth.Config{}), bridge.NewParticipantID(), bridge.PeerOptions{})
	offer, answer := clientOffers(ctx, t, s, p)
	check("the client's offer", offer, 0)
	check("our answer", answer, 1)

	s = newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{})
	must(t, s.Send(bridge.PublicationID{}, bridge.SendOptions{Stream: "member"}))
	offer, answer = serverOffers(ctx, t, s, newPeer(t, newClient(t, synth.Config{})))
	check("our offer", offer, 1)
	check("the client's answer", answer, 0)

	s = newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{Codecs: []string{"PCMU", "VP8"}})
	must(t, s.Send(bridge.PublicationID{}, bridge.SendOptions{Stream: "member"}))
	offer, _ = serverOffers(ctx, t, s, newPeer(t, newClient(t, synth.Config{})))
	check("an offer without Opus", offer, 0)
}

//go:build !race || long

package media_test

import (
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/media/mediatest"
	"dragoman/media/sdp"
	"dragoman/media/synth"
)

// RED (RFC 2198) precedes Opus on m-lines where the client sends, so that browsers use it. It follows Opus
// elsewhere, and is omitted for clients that do not support it.
func TestREDIsNegotiated(t *testing.T) {
	ctx, e := limited(t), newEngine(t)
	known := oldOffer("111 opus/48000/2", "96 VP8/90000")
	known = strings.Replace(known, "SAVPF 111\r\n", "SAVPF 111 63\r\n", 1)
	known = strings.Replace(known, "a=rtpmap:111 ", "a=rtpmap:63 red/48000/2\r\na=fmtp:63 111/111\r\na=rtpmap:111 ", 1)
	for offer, want := range map[string]bool{known: true, oldOffer("111 opus/48000/2", "96 VP8/90000"): false} {
		s := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{Codecs: []string{"opus", "VP8"}})
		must(t, s.Send(bridge.NewPublicationID(), bridge.SendOptions{}))
		answer, err := s.Answer(ctx, bridge.SDP(offer))
		must(t, err)
		d, err := sdp.Describe(string(answer))
		must(t, err)
		if _, got := d.Media[0].Codec("red"); got != want {
			t.Errorf("RED negotiated: %v, want %v:\n%s", got, want, answer)
		}
	}
	for _, sends := range []bool{true, false} {
		s := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{})
		if sends {
			must(t, s.Receive(bridge.NewPublicationID(), bridge.Camera))
		} else {
			must(t, s.Send(bridge.NewPublicationID(), bridge.SendOptions{}))
		}
		offer, err := s.Offer(ctx)
		must(t, err)
		if strings.Contains(string(offer), "SAVPF 63 111") != sends || !strings.Contains(string(offer), "a=rtpmap:63 red/48000/2") ||
			!strings.Contains(string(offer), "a=fmtp:63 111/111") {
			t.Errorf("the client sends: %v\n%s", sends, offer)
		}
	}
}

// A client that supports RED gets intact RED audio over a path with 10 % loss.
func TestREDUnderLoss(t *testing.T) {
	ctx := testContext(t)
	e, proxy := lossyEngine(t)
	cfg := synth.Config{NoCandidates: true, Redundant: true}
	p := publish(ctx, t, e, cfg, bridge.PeerOptions{})
	_, c := subscribe(ctx, t, e, p.id, cfg, bridge.PeerOptions{})
	must(t, c.WaitAudio(ctx, ""))
	proxy.Set(mediatest.Loss{Down: 0.1})
	awaitRedundant(ctx, t, c, 50)
	proxy.Set(mediatest.Loss{})
	if a := c.Stats()[p.id.String()+"/audio"]; a.Wrong+a.Backward > 0 {
		t.Errorf("audio: %+v", a)
	}
}

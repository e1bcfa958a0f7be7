//go:build !race || long

package media_test

import (
	"fmt"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/media/sdp"
	"dragoman/media/synth"
)

// oldOffer returns a browser offer with one audio and one video codec, each like "96 H264/90000".
func oldOffer(sound, picture string) string {
	line := func(mid int, kind, codec string) string {
		pt, _, _ := strings.Cut(codec, " ")
		return fmt.Sprintf("m=%s 9 UDP/TLS/RTP/SAVPF %s\r\nc=IN IP4 0.0.0.0\r\na=ice-ufrag:d1c0f40f\r\na=ice-pwd:69ea673791e78ae060ea56627578c02f\r\n"+
			"a=rtcp-mux\r\na=fingerprint:sha-256 7A:AD:4D:ED:69:D3:37:24:6A:21:96:44:82:04:BE:33:56:56:1B:17:43:A7:67:98:42:E2:D4:09:90:9D:DA:FB\r\n"+
			"a=setup:actpass\r\na=sendrecv\r\na=mid:%d\r\na=rtpmap:%s\r\na=ssrc:%d cname:a\r\n", kind, pt, mid, codec, mid+1)
	}
	return "v=0\r\no=- 6642283912995850893 2 IN IP4 127.0.0.1\r\ns=-\r\nt=0 0\r\na=group:BUNDLE 0 1\r\na=msid-semantic: WMS x\r\n" +
		line(0, "audio", sound) + line(1, "video", picture)
}

// An m-line without a common codec is rejected, and the other one works (RFC 3264, 6).
func TestLineWithoutCommonCodec(t *testing.T) {
	const opus, vp8 = "111 opus/48000/2", "96 VP8/90000"
	for name, c := range map[string]struct {
		sound, picture string
		works          int // m-line
	}{
		"H.264 only": {opus, "96 H264/90000", 0},
		"H.265 only": {opus, "96 H265/90000", 0},
		"AV1 only":   {opus, "96 AV1/90000", 0},
		"G.711 only": {"0 PCMU/8000", vp8, 1},
	} {
		t.Run(name, func(t *testing.T) {
			ctx := limited(t)
			s := newSide(t, newEngine(t), bridge.NewParticipantID(), bridge.PeerOptions{Codecs: []string{"opus", "VP8"}})
			must(t, s.Receive(bridge.NewPublicationID(), bridge.Camera))
			must(t, s.Send(bridge.NewPublicationID(), bridge.SendOptions{Stream: "member"}))
			answer, err := s.Answer(ctx, bridge.SDP(oldOffer(c.sound, c.picture)))
			must(t, err)
			d, err := sdp.Describe(string(answer))
			must(t, err)
			if len(d.Media) != 2 || d.Media[c.works].Rejected || !d.Media[1-c.works].Rejected ||
				len(d.Bundle) != 1 || d.Bundle[0] != d.Media[c.works].MID {
				t.Fatalf("m-line %d should work, and nothing else:\n%s", c.works, answer)
			}
			if m := d.Media[c.works]; !m.Direction.Sends() || !m.Direction.Receives() {
				t.Errorf("it goes one way only:\n%s", answer)
			}
			if !strings.Contains(string(answer), "a=candidate:") {
				t.Errorf("the answer has no candidates:\n%s", answer)
			}
		})
	}
}

// Two participants without a common video codec still hear each other.
func TestAudioWithoutCommonVideoCodec(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	o := bridge.PeerOptions{Codecs: []string{"opus", "VP8"}}
	ids := [2]bridge.PublicationID{bridge.NewPublicationID(), bridge.NewPublicationID()}
	var peers [2]*synth.Peer
	other := synth.Config{Munge: func(text string) string { return strings.ReplaceAll(text, " VP8/", " VP7/") }}
	for i, cfg := range []synth.Config{{}, other} {
		s, p := newSide(t, e, bridge.NewParticipantID(), o), newPeer(t, newClient(t, cfg))
		peers[i] = p
		must(t, p.Publish(true, false))
		must(t, p.Subscribe(0, 1))
		must(t, s.Receive(ids[i], bridge.Camera))
		must(t, s.Send(ids[1-i], bridge.SendOptions{Stream: "member"}))
		clientOffers(ctx, t, s, p)
	}
	for _, p := range peers {
		must(t, p.WaitAudio(ctx, "member"))
	}
}

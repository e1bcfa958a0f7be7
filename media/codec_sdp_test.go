//go:build !race || long

package media_test

import (
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/media/sdp"
)

func describeSDP(t *testing.T, text bridge.SDP, err error) sdp.Summary {
	t.Helper()
	must(t, err)
	d, err := sdp.Describe(string(text))
	must(t, err)
	return d
}

// clientOffer returns an offer with video before audio, and without a BUNDLE group unless group is one.
func clientOffer(group, opusParams string) bridge.SDP {
	transport := "a=ice-ufrag:u4Xa\na=ice-pwd:0123456789abcdefghijklmn\na=setup:actpass\na=fingerprint:sha-256 3C" + strings.Repeat(":3C", 31) + "\n"
	return bridge.SDP("v=0\no=- 1 0 IN IP4 0.0.0.0\ns=-\nt=0 0\n" + group +
		"m=video 9 UDP/TLS/RTP/SAVPF 96\na=mid:v\na=rtpmap:96 H264/90000\na=fmtp:96 packetization-mode=1;profile-level-id=640028\n" + transport +
		"m=audio 9 UDP/TLS/RTP/SAVPF 111 63\na=mid:a\na=rtpmap:111 opus/48000/2\na=fmtp:111 " + opusParams +
		"\na=rtpmap:63 red/48000/2\na=fmtp:63 111/111\n" + transport)
}

func TestOpusParametersInTheAnswer(t *testing.T) {
	ctx, e := testContext(t), newEngine(t)
	for _, c := range []struct {
		o                    bridge.AudioOptions
		offered, want, first string
	}{
		{bridge.AudioOptions{}, "minptime=10", "minptime=10;usedtx=1", "red"},
		{bridge.AudioOptions{}, "usedtx=0;sprop-stereo=1", "sprop-stereo=1;stereo=1", "red"},
		{bridge.AudioOptions{Stereo: true, NoDTX: true, NoRED: true}, "minptime=10", "minptime=10;stereo=1", "opus"},
	} {
		s := newSide(t, e, bridge.NewParticipantID(), bridge.PeerOptions{})
		must(t, s.TuneAudio(map[string]bridge.AudioOptions{"a": c.o}))
		answer, err := s.Answer(ctx, clientOffer("a=group:BUNDLE v a\n", c.offered))
		d := describeSDP(t, answer, err)
		if opus, _ := d.Media[1].Codec("opus"); opus.Params != c.want || d.Media[1].Codecs[0].Name != c.first || d.Media[0].Rejected {
			t.Errorf("%+v:\n%s", c, answer)
		}
	}
}

func TestAnswerHasReducedRTCPOnlyIfOffered(t *testing.T) {
	s := newSide(t, newEngine(t), bridge.NewParticipantID(), bridge.PeerOptions{})
	answer, err := s.Answer(testContext(t), clientOffer("a=group:BUNDLE v a\n", "minptime=10\na=rtcp-rsize"))
	if d := describeSDP(t, answer, err); d.Media[0].ReducedRTCP || !d.Media[1].ReducedRTCP {
		t.Errorf("only the audio should have a=rtcp-rsize:\n%s", answer)
	}
}

func TestClientWithoutBundleKeepsAudio(t *testing.T) {
	ctx := testContext(t)
	s := newSide(t, newEngine(t), bridge.NewParticipantID(), bridge.PeerOptions{})
	answer, err := s.Answer(ctx, clientOffer("", "minptime=10"))
	if d := describeSDP(t, answer, err); !d.Media[0].Rejected || d.Media[1].Rejected || len(d.Media[1].Candidates) == 0 {
		t.Errorf("answer:\n%s", answer)
	}
}

// The offer names the room's codecs before any packet has reached the node, and a rejection is reported.
func TestOfferOfARemotePublication(t *testing.T) {
	ctx, id := testContext(t), bridge.NewPublicationID()
	s := newSide(t, newEngine(t), bridge.NewParticipantID(), bridge.PeerOptions{})
	must(t, s.Send(id, bridge.SendOptions{Codecs: [2]bridge.Codec{{Name: "opus", Stereo: true}, {Name: "AV1"}}}))
	offer, err := s.Offer(ctx)
	d := describeSDP(t, offer, err)
	if !strings.Contains(d.Media[0].Codecs[0].Params, "sprop-stereo=1") || d.Media[1].Codecs[0].Name != "AV1" {
		t.Fatalf("offer:\n%s", offer)
	}
	answer := strings.NewReplacer("actpass", "active", "sendonly", "recvonly", "m=video 9", "m=video 0", "a=candidate:", "a=x:").Replace(string(offer))
	must(t, s.Accept(ctx, bridge.SDP(answer)))
	s.awaitEvent(ctx, bridge.PeerUndecodable{Pub: id, Track: bridge.Video, Codec: "AV1"})
}

// A reused m-line does not keep the codec of its previous track.
func TestReusedLineOffersAllCodecs(t *testing.T) {
	ctx := testContext(t)
	s := newSide(t, newEngine(t), bridge.NewParticipantID(), bridge.PeerOptions{})
	negotiate := func() sdp.Summary {
		offer, err := s.Offer(ctx)
		d := describeSDP(t, offer, err)
		answer := strings.NewReplacer("actpass", "active", "sendonly", "recvonly", "a=candidate:", "a=x:").Replace(string(offer))
		must(t, s.Accept(ctx, bridge.SDP(answer)))
		return d
	}
	first := bridge.NewPublicationID()
	must(t, s.Send(first, bridge.SendOptions{NoAudio: true, Streams: [2]string{bridge.Video: "a"}, Codecs: [2]bridge.Codec{bridge.Video: {Name: "VP8"}}}))
	negotiate()
	must(t, s.Drop(first))
	negotiate()
	must(t, s.Send(bridge.NewPublicationID(), bridge.SendOptions{NoAudio: true, Streams: [2]string{bridge.Video: "b"}}))
	d := negotiate()
	if _, offered := d.Media[0].Codec("H264"); !offered || len(d.Media) != 1 {
		t.Errorf("offer: %+v", d.Media)
	}
}

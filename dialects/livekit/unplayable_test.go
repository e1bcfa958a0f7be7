package livekit_test

import (
	"strings"
	"testing"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/e2e/dialecttest"
)

func TestUnplayableNotice(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, bob := w.join("ann"), w.join("bob")
		ann.do(addTrack("cam", livekit.TrackSource_CAMERA))
		ann.do(offer("video 0 cam"))
		downlink := w.PeerOf(lastReceived(bob, (*livekit.SignalResponse).GetOffer).GetSdp())
		if err := dialecttest.Report(downlink, "undecodable"); err != nil {
			t.Fatal(err)
		}
		settle()
		for p, want := range map[*testClient]string{
			bob: "You cannot play the video of ANN: your client does not support the codec AV1.",
			ann: "BOB cannot play your video: their client does not support the codec AV1. Other participants may be affected too.",
		} {
			if got := p.chatLines(); len(got) != 1 || !strings.HasSuffix(got[0], "server alone: "+want) {
				t.Errorf("%s reads %q, want %q", p.name, got, want)
			}
		}
		failure := lastReceived(bob, (*livekit.SignalResponse).GetSubscriptionResponse)
		if sid := bob.participantNamed("ANN").GetTracks()[0].GetSid(); failure.GetTrackSid() != sid || failure.GetErr() != livekit.SubscriptionError_SE_CODEC_UNSUPPORTED {
			t.Errorf("the subscription error for %s is %v", sid, failure)
		}
		if got := lastReceived(ann, (*livekit.SignalResponse).GetSubscriptionResponse); got != nil {
			t.Errorf("the publisher gets the subscription error %v", got)
		}
	})
}

func TestUnplayableTrackLeavesSDP(t *testing.T) {
	inBubble(t, func(w *world) {
		gus, bob := w.guest("Gus"), w.join("bob")
		id := gus.publish(bridge.Camera)
		expect := func(when string, tracks int) {
			if got := lastReceived(bob, (*livekit.SignalResponse).GetOffer).GetMidToTrackId(); len(got) != tracks {
				w.T.Errorf("%s, the offer has the tracks %v, want %d", when, got, tracks)
			}
		}
		if err := dialecttest.Report(w.PeerOf(lastReceived(bob, (*livekit.SignalResponse).GetOffer).GetSdp()), "undecodable"); err != nil {
			w.T.Fatal(err)
		}
		settle()
		expect("after the error", 1)
		gus.do(bridge.ReportCodec{ID: id, Track: bridge.Video, Codec: bridge.Codec{Name: "AV1"}})
		expect("with the same codec", 1)
		gus.do(bridge.ReportCodec{ID: id, Track: bridge.Video, Codec: bridge.Codec{Name: "VP8"}})
		expect("with another codec", 2)
	})
}

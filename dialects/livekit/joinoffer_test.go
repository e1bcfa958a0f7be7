package livekit_test

import (
	"encoding/base64"
	"net/url"
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"
)

// TestGoSDKAnswerIsDelayed checks that the Go SDK gets no answer before it has applied its own offer.
func TestGoSDKAnswerIsDelayed(t *testing.T) {
	raw, err := proto.Marshal(&livekit.JoinRequest{
		ClientInfo: &livekit.ClientInfo{Sdk: livekit.ClientInfo_GO}, PublisherOffer: offer("audio 0 -").Offer,
	})
	if err == nil {
		raw, err = proto.Marshal(&livekit.WrappedJoinRequest{JoinRequest: raw})
	}
	if err != nil {
		t.Fatal(err)
	}
	path := "/rtc/v1?join_request=" + url.QueryEscape(base64.URLEncoding.EncodeToString(raw))
	inBubble(t, func(w *world) {
		answered := func(p *testClient) bool { return lastReceived(p, (*livekit.SignalResponse).GetAnswer) != nil }
		ann, ben := w.connect("ann", path, token(t, "ann")), w.connect("ben", path, token(t, "ben"))
		if answered(ann) {
			t.Error("the offer was answered before the first candidate")
		}
		ann.do(&livekit.SignalRequest_Trickle{Trickle: &livekit.TrickleRequest{
			CandidateInit: `{"candidate":"candidate:1 1 udp 1 192.0.2.1 9 typ host","sdpMid":"0"}`,
		}})
		if !answered(ann) {
			t.Error("the offer was not answered after the first candidate")
		}
		ann.clearReceived()
		time.Sleep(2 * time.Second) // virtual time
		settle()
		if answered(ann) || !answered(ben) {
			t.Errorf("answered twice: %t; answered without a candidate: %t", answered(ann), answered(ben))
		}
	})
}

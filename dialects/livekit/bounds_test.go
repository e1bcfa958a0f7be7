package livekit_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
)

func fakeTrackSID(n int) string { return fmt.Sprintf("TR_%016d", n) }

// sendFrame sends a raw frame, for requests that send does not support, and returns the request_response to it.
func (p *testClient) sendFrame(kind int, data []byte) *livekit.RequestResponse {
	p.clearReceived()
	if err := p.ws.WriteMessage(kind, data); err != nil {
		p.w.T.Fatal(err)
	}
	settle()
	return lastReceived(p, (*livekit.SignalResponse).GetRequestResponse)
}

func TestRequestsAreRefusedWithAReason(t *testing.T) {
	layers := func(n int) *livekit.SignalRequest {
		return &livekit.SignalRequest{Message: addTrack("v", livekit.TrackSource_CAMERA, slices.Repeat([]*livekit.VideoLayer{{}}, n)...)}
	}
	inBubble(t, func(w *world) {
		ann := w.join("ann")
		for name, c := range map[string]struct {
			q      *livekit.SignalRequest
			reason livekit.RequestResponse_Reason
			text   string
		}{
			"400000 layers": {layers(400_000), livekit.RequestResponse_LIMIT_EXCEEDED, "dialects.livekit.max_request_elements"},
			"9 layers":      {layers(9), livekit.RequestResponse_LIMIT_EXCEEDED, "8 layers"},
			"long name": {
				&livekit.SignalRequest{Message: addTrack(strings.Repeat("x", 10_000), livekit.TrackSource_CAMERA)},
				livekit.RequestResponse_LIMIT_EXCEEDED, "dialects.livekit.max_track_info_bytes",
			},
			"unknown video track": {
				&livekit.SignalRequest{Message: &livekit.SignalRequest_UpdateVideoTrack{UpdateVideoTrack: &livekit.UpdateLocalVideoTrack{}}},
				livekit.RequestResponse_NOT_FOUND, "",
			},
			"data blob": {
				&livekit.SignalRequest{Message: &livekit.SignalRequest_StoreDataBlobRequest{StoreDataBlobRequest: &livekit.StoreDataBlobRequest{}}},
				livekit.RequestResponse_INVALID_REQUEST, "key",
			},
			"reading a data blob": {
				&livekit.SignalRequest{Message: &livekit.SignalRequest_GetDataBlobRequest{GetDataBlobRequest: &livekit.GetDataBlobRequest{}}},
				livekit.RequestResponse_INVALID_REQUEST, "key",
			},
		} {
			data, err := proto.Marshal(c.q)
			if err != nil {
				t.Fatal(err)
			}
			before := w.Env.Counts.Refused.Load()
			r := ann.sendFrame(websocket.BinaryMessage, data)
			if r.GetReason() != c.reason || !strings.Contains(r.GetMessage(), c.text) || w.Env.Counts.Refused.Load() != before+1 {
				t.Errorf("%s: %s %q, counted %d times", name, r.GetReason(), r.GetMessage(), w.Env.Counts.Refused.Load()-before)
			}
		}
		before := w.Env.Counts.Refused.Load()
		ann.sendFrame(websocket.TextMessage, []byte(`{"subscription":{"participantTracks":[`+strings.Repeat("{},", 100_000)+`{}]}}`))
		if w.Env.Counts.Refused.Load() != before+1 {
			t.Error("a JSON request with 100000 elements is not refused")
		}
	})
}

// Preferences for tracks that do not exist must not block those for tracks that do.
func TestUnsubscribeAfterManyPreferences(t *testing.T) {
	inBubble(t, func(w *world) {
		mo := w.guest("Mo")
		camera := mo.publish(bridge.Camera)
		ann := w.join("ann")
		var absent, present []string
		for n := range 10_000 {
			absent = append(absent, fakeTrackSID(n))
		}
		for _, track := range ann.participantNamed("Mo").GetTracks() {
			present = append(present, track.GetSid())
		}
		for _, sids := range [][]string{absent, present} {
			ann.do(&livekit.SignalRequest_Subscription{Subscription: &livekit.UpdateSubscription{TrackSids: sids}})
		}
		if len(w.Engine.Sending(camera)) != 0 {
			t.Error("the unsubscription was ignored")
		}
	})
}

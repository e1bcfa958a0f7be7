package livekit_test

import (
	"maps"
	"slices"
	"testing"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// resumeAfter closes the client's WebSocket, calls gap, and resumes.
func (p *testClient) resumeAfter(gap func()) *testClient {
	p.ws.Close()
	settle()
	gap()
	return p.w.connect(p.name, "/rtc?reconnect=1", token(p.w.T, p.name))
}

// A subscriber may miss the state between a track and its successor.
func TestTrackIsReplacedInOneEvent(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann := w.guest("Mo"), w.join("ann")
		pub := bridge.Publication{ID: mo.publish(bridge.Camera), Audio: bridge.Live, Video: bridge.Live}
		replace := func() {
			pub.VideoSerial++
			mo.do(bridge.Publish{Publication: pub})
		}
		for _, away := range []bool{false, true} {
			ann.do(`{"trackSetting":{"disabled":true,"trackSids":["` + api.TrackSID(pub, bridge.Video) + `"]}}`)
			if away {
				ann = ann.resumeAfter(replace)
			} else {
				replace()
			}
			offered := slices.Collect(maps.Values(ann.offeredTracks()))
			wish, _ := w.Engine.Sending(pub.ID)[0].Wish(pub.ID)
			if len(offered) != 2 || !slices.Contains(offered, api.TrackSID(pub, bridge.Video)) || wish.NoMore {
				t.Errorf("away=%t: offered %v with %+v, want the new camera", away, offered, wish)
			}
		}
	})
}

func TestModerationDuringGap(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann := w.guest("Mo"), w.join("ann")
		ann.do(addTrack("screen", livekit.TrackSource_SCREEN_SHARE))
		ann.do(offer("video 0 screen"))
		e, _ := last[bridge.Published](mo)
		ann = ann.resumeAfter(func() { mo.do(bridge.Unpublish{ID: e.Pub.ID}) })
		if lastReceived(ann, (*livekit.SignalResponse).GetTrackUnpublished) == nil {
			t.Error("the client was not notified that its screen has ended")
		}
		mo.do(bridge.SetWaitingRoom{On: true})
		ann = ann.resumeAfter(func() { mo.do(bridge.SendToWaiting{Target: e.Pub.Owner}) })
		if got := ann.leaveStatus(); got != "STATE_MISMATCH RECONNECT" {
			t.Errorf("after a move to the waiting room: got %q, want a full reconnect", got)
		}
		ann = w.join("ann").resumeAfter(func() {})
		if ann.participantNamed("Mo") != nil || ann.leaveStatus() != "" {
			t.Fatal("the client must still wait after a resume")
		}
		ann = ann.resumeAfter(func() { mo.do(bridge.Admit{Target: e.Pub.Owner, OK: true}) })
		if ann.participantNamed("Mo") == nil {
			t.Error("the admitted client has not entered")
		}
	})
}

// The client may return before the server has noticed the loss and stored the session.
func TestResumeDuringDatabaseOutage(t *testing.T) {
	inBubble(t, func(w *world) {
		w.Env.Store.(*ticketStore).outage = true
		w.join("ann")
		ann := w.connect("ann", "/rtc?reconnect=1", token(t, "ann"))
		if lastReceived(ann, (*livekit.SignalResponse).GetReconnect) == nil {
			t.Errorf("the client has not resumed: %s", ann.leaveStatus())
		}
	})
}

// The engine gives an m-line to the first publication that claims it, and the Go SDK reuses the m-lines of ended tracks.
func TestEndedTrackFreesItsLine(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann := w.guest("Mo"), w.join("ann")
		ann.do(addTrack("mic", livekit.TrackSource_MICROPHONE))
		ann.do(addTrack("cam", livekit.TrackSource_CAMERA))
		ann.do(offer("audio 0 mic", "video 1 cam"))
		e, _ := last[bridge.Published](mo)
		peer := w.Engine.Receiving(e.Pub.ID)
		ann.do(offer("audio 0 mic", "video 1 -"))
		if got := peer.ReceivedMids(); !slices.Equal(got, []string{"0"}) {
			t.Errorf("after the client has ended its camera, the m-lines %q are claimed", got)
		}
		mo.do(bridge.Unpublish{ID: e.Pub.ID})
		if got := peer.ReceivedMids(); len(got) > 0 {
			t.Errorf("after a moderator has ended the stream, the m-lines %q are claimed", got)
		}
	})
}

package livekit_test

import (
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// uses has the engine report u on all connections, and lets time pass.
func (w *world) uses(u bridge.Usage, d time.Duration) {
	for _, p := range w.Engine.Peers() {
		p.SetUsage(u)
	}
	time.Sleep(d) // of synctest: it takes no time
	calm()
}

// TestDynacast: layers go on at once and off after five seconds; the lowest stays on.
func TestDynacast(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann := w.guest("Mo"), w.join("ann")
		ann.does(addTrack("cam", livekit.TrackSource_CAMERA, layers()...))
		ann.does(offer("video 0 cam f h q")) // as the Rust core orders them
		e, _ := last[bridge.Published](mo)
		subscribed := false
		for i, step := range []struct {
			asked []string
			after time.Duration
			on    string
		}{
			{nil, time.Second, "LMH"},
			{nil, 5 * time.Second, "L"},
			{[]string{"h", "q"}, 250 * time.Millisecond, "LM"},
			{[]string{"q", ""}, 250 * time.Millisecond, "LMH"},
			{[]string{"q"}, 4 * time.Second, "LMH"},
			{[]string{"f"}, time.Second, "LMH"},
			{[]string{"q"}, 4 * time.Second, "LMH"},
			{[]string{"q"}, 2 * time.Second, "L"},
		} {
			subscribed = subscribed || step.asked != nil
			w.uses(bridge.Usage{Demand: map[bridge.PublicationID][2]bridge.Demand{e.Pub.ID: {bridge.Video: {Subscribed: subscribed, RIDs: step.asked}}}}, step.after)
			on := ""
			for _, q := range heard(ann, (*livekit.SignalResponse).GetSubscribedQualityUpdate).GetSubscribedCodecs()[0].GetQualities() {
				if q.Enabled {
					on += q.Quality.String()[:1]
				}
			}
			if told := heard(ann, (*livekit.SignalResponse).GetTrackSubscribed) != nil; on != step.on || told != subscribed {
				t.Errorf("step %d: layers %s, want %s; told of a subscriber: %t", i, on, step.on, told)
			}
		}
	})
}

// TestConnectionQuality: it follows the loss of the last five seconds, and silence changes nothing.
func TestConnectionQuality(t *testing.T) {
	inBubble(t, func(w *world) {
		ann := w.join("ann")
		for _, step := range []struct {
			packets, lost uint64
			want          string
		}{{1000, 0, "EXCELLENT"}, {2000, 50, "GOOD"}, {3000, 1050, "POOR"}, {4000, 1051, "EXCELLENT"}, {4000, 1051, "EXCELLENT"}} {
			w.uses(bridge.Usage{Packets: step.packets, Lost: step.lost}, 5*time.Second)
			got := heard(ann, (*livekit.SignalResponse).GetConnectionQuality).GetUpdates()
			if len(got) != 1 || got[0].Quality.String() != step.want || got[0].ParticipantSid != ann.sees("ANN").GetSid() {
				t.Errorf("%+v: told %v", step, got)
			}
		}
	})
}

// TestStreamState: a picture that is paused for want of bandwidth is told, and so is its return.
func TestStreamState(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, ben := w.join("ann"), w.join("ben")
		ann.does(addTrack("cam", livekit.TrackSource_CAMERA))
		ann.does(offer("video 0 cam"))
		for _, want := range []livekit.StreamState{livekit.StreamState_PAUSED, livekit.StreamState_ACTIVE} {
			for _, p := range w.Engine.Peers() {
				for _, pub := range p.Sends() {
					p.Fire(bridge.PeerStarved{Pub: pub, Paused: want == livekit.StreamState_PAUSED})
				}
			}
			calm()
			got, of := heard(ben, (*livekit.SignalResponse).GetStreamStateUpdate).GetStreamStates(), ben.sees("ANN")
			if len(got) != 1 || got[0].State != want || got[0].ParticipantSid != of.GetSid() || got[0].TrackSid != of.GetTracks()[0].GetSid() {
				t.Errorf("told %v, want %v of %v", got, want, of)
			}
		}
	})
}

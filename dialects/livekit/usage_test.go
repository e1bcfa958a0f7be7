package livekit_test

import (
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// reportUsage makes the engine report u on all peer connections, and advances the time by d.
func (w *world) reportUsage(u bridge.Usage, d time.Duration) {
	for _, p := range w.Engine.Peers() {
		p.SetUsage(u)
	}
	time.Sleep(d) // virtual time
	settle()
}

// reportLoss makes the engine measure c on all peer connections, and advances the time by d.
func (w *world) reportLoss(c bridge.PacketCounts, d time.Duration) {
	for _, p := range w.Engine.Peers() {
		p.SetTraffic(bridge.Traffic{Down: c})
	}
	time.Sleep(d) // virtual time
	settle()
}

// TestDynacast checks that layers are enabled immediately and disabled after five seconds, and that the lowest
// stays enabled.
func TestDynacast(t *testing.T) {
	inBubble(t, func(w *world) {
		mo, ann := w.guest("Mo"), w.join("ann")
		ann.do(addTrack("cam", livekit.TrackSource_CAMERA, layers()...))
		ann.do(offer("video 0 cam f h q")) // in the order of the Rust SDK core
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
			w.reportUsage(bridge.Usage{Demand: map[bridge.PublicationID][2]bridge.Demand{e.Pub.ID: {bridge.Video: {Subscribed: subscribed, RIDs: step.asked}}}}, step.after)
			on := ""
			for _, q := range lastReceived(ann, (*livekit.SignalResponse).GetSubscribedQualityUpdate).GetSubscribedCodecs()[0].GetQualities() {
				if q.Enabled {
					on += q.Quality.String()[:1]
				}
			}
			if told := lastReceived(ann, (*livekit.SignalResponse).GetTrackSubscribed) != nil; on != step.on || told != subscribed {
				t.Errorf("step %d: layers %s, want %s; track_subscribed received: %t", i, on, step.on, told)
			}
		}
	})
}

// TestConnectionQuality checks that the quality follows the loss of the last five seconds, and does not change
// without traffic.
func TestConnectionQuality(t *testing.T) {
	inBubble(t, func(w *world) {
		ann := w.join("ann")
		for _, step := range []struct {
			packets, lost uint64
			want          string
		}{{1000, 0, "EXCELLENT"}, {1000, 50, "GOOD"}, {1000, 1000, "POOR"}, {1000, 1, "EXCELLENT"}, {0, 0, "EXCELLENT"}} {
			w.reportLoss(bridge.PacketCounts{Packets: step.packets, Lost: step.lost}, 5*time.Second)
			got := lastReceived(ann, (*livekit.SignalResponse).GetConnectionQuality).GetUpdates()
			if len(got) != 1 || got[0].Quality.String() != step.want || got[0].ParticipantSid != ann.participantNamed("ANN").GetSid() {
				t.Errorf("%+v: got %v", step, got)
			}
		}
	})
}

// TestStreamState checks that the client is notified when video is paused for lack of bandwidth, and when it
// resumes.
func TestStreamState(t *testing.T) {
	inBubble(t, func(w *world) {
		ann, ben := w.join("ann"), w.join("ben")
		ann.do(addTrack("cam", livekit.TrackSource_CAMERA))
		ann.do(offer("video 0 cam"))
		for _, want := range []livekit.StreamState{livekit.StreamState_PAUSED, livekit.StreamState_ACTIVE} {
			for _, p := range w.Engine.Peers() {
				for _, pub := range p.Sends() {
					p.Fire(bridge.PeerStarved{Pub: pub, Paused: want == livekit.StreamState_PAUSED})
				}
			}
			settle()
			got, of := lastReceived(ben, (*livekit.SignalResponse).GetStreamStateUpdate).GetStreamStates(), ben.participantNamed("ANN")
			if len(got) != 1 || got[0].State != want || got[0].ParticipantSid != of.GetSid() || got[0].TrackSid != of.GetTracks()[0].GetSid() {
				t.Errorf("stream states = %v, want %v for %v", got, want, of)
			}
		}
	})
}

// TestRoomCodec checks that a client is asked to publish in the room's video codec.
func TestRoomCodec(t *testing.T) {
	inBubble(t, func(w *world) {
		w.guest("Gil", func(r *bridge.JoinRequest) {
			r.Create = &bridge.Spec{Attrs: map[string]string{bridge.AttrCodecs: "PCMA,H264"}}
		})
		ann := w.join("ann")
		if got := lastReceived(ann, (*livekit.SignalResponse).GetJoin).GetEnabledPublishCodecs(); len(got) < 2 || got[0].GetMime() != "video/H264" || got[1].GetMime() != "audio/opus" {
			t.Errorf("enabled_publish_codecs is %v, want H264 as the only video codec", got)
		}
		ann.do(addTrack("v", livekit.TrackSource_CAMERA))
		if got := lastReceived(ann, (*livekit.SignalResponse).GetTrackPublished).GetTrack().GetMimeType(); got != "video/H264" {
			t.Errorf("the track is %q, want video/H264", got)
		}
	})
}

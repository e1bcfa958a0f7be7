package livekit

import (
	"testing"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// A track keeps its identity while others come and go.
func TestTracksKeepTheirPlaces(t *testing.T) {
	video := func(sid string) *livekit.TrackInfo {
		return &livekit.TrackInfo{Sid: sid, Source: livekit.TrackSource_CAMERA, Type: livekit.TrackType_VIDEO}
	}
	voice := &livekit.TrackInfo{Sid: "TR_m", Source: livekit.TrackSource_MICROPHONE}
	was, seen := placement{}, map[place]string{}
	for step, tracks := range [][]*livekit.TrackInfo{
		{voice, video("TR_x")},
		{video("TR_a"), voice, video("TR_x")},
		{video("TR_a"), video("TR_b"), voice, video("TR_x")},
		{video("TR_a"), video("TR_b"), voice},
		{video("TR_b"), video("TR_c"), voice},
	} {
		p := participantInfo{identity: "lucy", tracks: tracks}
		p.placeTracks("s", "r", was)
		for _, info := range tracks {
			at := p.places[info.Sid]
			if before, known := was[info.Sid]; known && before != at || !known && seen[at] != "" {
				t.Errorf("step %d: %s has moved, or has the identity of another track", step, info.Sid)
			}
			seen[at] = info.Sid
		}
		was = p.places
	}
}

func TestMicrophoneIsPairedBeforeOtherAudio(t *testing.T) {
	p := participantInfo{identity: "lucy", tracks: []*livekit.TrackInfo{{Sid: "TR_a"}, {Sid: "TR_b", Source: livekit.TrackSource_MICROPHONE}}}
	p.placeTracks("s", "r", nil)
	if len(p.publications()) != 2 || p.places["TR_b"].pub != publicationID("s", "r", "lucy", bridge.Camera) {
		t.Errorf("the places are %v", p.places)
	}
}

func TestReplacedCameraKeepsItsPublication(t *testing.T) {
	var was participantInfo
	now := time.Now()
	list := func(sids ...string) placement {
		p := participantInfo{identity: "lucy"}
		for _, sid := range sids {
			p.tracks = append(p.tracks, &livekit.TrackInfo{Sid: sid, Source: livekit.TrackSource_CAMERA, Type: livekit.TrackType_VIDEO})
		}
		p.deferReplacements(was, now)
		p.placeTracks("s", "r", was.places)
		was = p
		return p.places
	}
	first := list("TR_a")["TR_a"]
	list("TR_a", "TR_b")
	if next := list("TR_b")["TR_b"]; next.pub != first.pub {
		t.Errorf("the new camera is in %v, want %v", next.pub, first.pub)
	}
	list("TR_b", "TR_c")
	now = now.Add(replaceTime)
	if both := list("TR_b", "TR_c"); len(both) != 2 {
		t.Errorf("two cameras have the places %v", both)
	}
}

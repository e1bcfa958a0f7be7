package livekit

import (
	"testing"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// A track keeps its identity while others come and go, and a node of an older version finds each camera.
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
		p.placeTracks("s", "r", was, true)
		old := trackIndex{server: "s", room: "r", cameras: map[string]string{"lucy": p.localAttrs("s", "r")[attrCamera]}}
		for _, info := range tracks {
			at := p.places[info.Sid]
			if before, known := was[info.Sid]; known && before != at || !known && seen[at] != "" {
				t.Errorf("step %d: %s has moved, or has the identity of another track", step, info.Sid)
			}
			if seen[at] = info.Sid; old.find("lucy", info) != at.pub {
				t.Errorf("step %d: an older node looks for %s in another publication", step, info.Sid)
			}
		}
		was = p.places
	}
}

func TestMicrophoneIsPairedBeforeOtherAudio(t *testing.T) {
	p := participantInfo{identity: "lucy", tracks: []*livekit.TrackInfo{{Sid: "TR_a"}, {Sid: "TR_b", Source: livekit.TrackSource_MICROPHONE}}}
	p.placeTracks("s", "r", nil, true)
	if len(p.publications()) != 2 || p.places["TR_b"].pub != publicationID("s", "r", "lucy", bridge.Camera) {
		t.Errorf("the places are %v", p.places)
	}
}

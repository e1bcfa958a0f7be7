package livekit

import (
	"testing"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// A participant's first camera stays its main camera, regardless of the track IDs. Each further camera is a
// separate publication.
func TestFirstCameraStaysMain(t *testing.T) {
	video := func(sid string) *livekit.TrackInfo {
		return &livekit.TrackInfo{Sid: sid, Source: livekit.TrackSource_CAMERA, Type: livekit.TrackType_VIDEO}
	}
	sound := &livekit.TrackInfo{Sid: "TR_m", Source: livekit.TrackSource_MICROPHONE, Type: livekit.TrackType_AUDIO}
	main := publicationID("s", "r", "lucy", bridge.Camera)
	was := participantInfo{identity: "lucy", tracks: []*livekit.TrackInfo{video("TR_x"), sound}}
	for _, c := range []struct {
		name   string
		tracks []*livekit.TrackInfo
		first  string // empty if there is only one camera
		more   int
	}{
		{"a second one whose id sorts before", []*livekit.TrackInfo{video("TR_a"), sound, video("TR_x")}, "TR_x", 1},
		{"a third one", []*livekit.TrackInfo{video("TR_a"), video("TR_b"), sound, video("TR_x")}, "TR_x", 2},
		{"the first one ends", []*livekit.TrackInfo{video("TR_a"), video("TR_b"), sound}, "TR_a", 1},
		{"and one is left", []*livekit.TrackInfo{sound, video("TR_b")}, "", 0},
	} {
		is := participantInfo{identity: "lucy", tracks: c.tracks}
		is.keepFirstCamera(was)
		pubs := is.publications("s", "r")
		if is.camera != c.first || len(pubs) != 1+c.more || pubs[0].ID != main || pubs[0].Audio != bridge.Live || pubs[0].Video != bridge.Live {
			t.Errorf("%s: first %q, streams %+v", c.name, is.camera, pubs)
		}
		if is.localAttrs("s")[attrCamera] != c.first {
			t.Errorf("%s: the camera attribute is %q", c.name, is.localAttrs("s")[attrCamera])
		}
		for _, info := range c.tracks {
			id := streamID("s", "r", "lucy", is.camera, info)
			if isFirst := c.first == "" || info.Sid == c.first || info == sound; (id == main) != isFirst {
				t.Errorf("%s: %s is a track of %s", c.name, info.Sid, id)
			}
		}
		was = is
	}
}

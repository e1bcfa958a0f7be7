package livekit

import (
	"testing"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

func TestImportedCodecs(t *testing.T) {
	var was bridge.Publication
	for _, c := range [][2]string{{"", ""}, {"video/H264", "H264"}, {"video/vp9", "VP9"}, {"video/H265", ""}, {"video/AV1", "AV1"}} {
		p := participantInfo{identity: "lucy", tracks: []*livekit.TrackInfo{
			{Sid: "TR_v", Type: livekit.TrackType_VIDEO, MimeType: c[0]},
			{MimeType: "audio/red", AudioFeatures: []livekit.AudioTrackFeature{livekit.AudioTrackFeature_TF_STEREO}},
		}}
		p.placeTracks("s", "r", nil)
		pub := p.publications()[0]
		if pub.VideoCodec.Name != c[1] || pub.AudioCodec != (bridge.Codec{Name: "opus", Stereo: true}) || bridge.SamePublication(was, pub) {
			t.Errorf("%q: %+v after %+v", c[0], pub, was)
		}
		was = pub
	}
}

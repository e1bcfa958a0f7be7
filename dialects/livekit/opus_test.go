package livekit

import (
	"maps"
	"testing"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

func TestAudioOptions(t *testing.T) {
	u := uplink{tracks: []*track{
		{cid: "voice", info: &livekit.TrackInfo{}},
		{cid: "music", info: &livekit.TrackInfo{
			DisableRed: true, AudioFeatures: []livekit.AudioTrackFeature{livekit.AudioTrackFeature_TF_STEREO, livekit.AudioTrackFeature_TF_NO_DTX},
		}},
	}}
	const line = "m=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=sendonly\r\n"
	got := u.audioOptions("v=0\r\n" + line + "a=mid:0\r\na=msid:- music\r\n" + line + "a=mid:1\r\na=msid:- voice\r\n")
	if want := (map[string]bridge.AudioOptions{"0": {Stereo: true, NoDTX: true, NoRED: true}, "1": {}}); !maps.Equal(got, want) {
		t.Errorf("options are %+v, want %+v", got, want)
	}
}

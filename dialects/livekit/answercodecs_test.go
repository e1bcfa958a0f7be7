package livekit

import (
	"strings"
	"testing"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// An answer starts with the announced video codec, and an encrypted track's with Opus instead of RED.
func TestPreferAnnouncedCodecs(t *testing.T) {
	const sdp = "v=0\r\nm=audio 9 UDP/TLS/RTP/SAVPF 63 111\r\na=mid:0\r\na=msid:- mic\r\na=rtpmap:63 red/48000/2\r\na=rtpmap:111 opus/48000/2\r\n" +
		"m=video 9 UDP/TLS/RTP/SAVPF 96 98 100\r\na=mid:1\r\na=msid:- cam\r\na=rtpmap:96 VP8/90000\r\na=rtpmap:98 VP9/90000\r\na=rtpmap:100 VP9/90000\r\n"
	u := uplink{membership: &membership{handler: &connHandler{}}, tracks: []*track{
		{cid: "mic", info: &livekit.TrackInfo{Encryption: livekit.Encryption_GCM}}, {cid: "cam", kind: bridge.Video, requested: "VP9"},
	}}
	want := strings.NewReplacer("63 111", "111 63", "96 98 100", "98 100 96").Replace(sdp)
	if got := u.preferAnnouncedCodecs(sdp, sdp); string(got) != want {
		t.Errorf("the answer is\n%s", got)
	}
}

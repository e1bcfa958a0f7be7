package livekit

import (
	"encoding/base64"
	"testing"

	"github.com/livekit/protocol/auth"

	"dragoman/bridge"
)

// FuzzDecode covers the dialect's own parsers: SDP, ICE candidates and join requests.
func FuzzDecode(f *testing.F) {
	f.Add("v=0\r\nm=video 9 UDP/TLS/RTP/SAVPF 96\r\na=mid:0\r\na=msid:PA_1|TR_1 t\r\na=simulcast:send f;~h;q\r\nm=audio 9 x\r\na=recvonly\r\n")
	f.Add(`{"candidate":"candidate:1 1 udp 1 127.0.0.1 9 typ host","sdpMid":"0","sdpMLineIndex":0}`)
	f.Add("\x12\x03\x1a\x01m")
	f.Add("\x08\x01\x12\x14\x1f\x8b\x08\x00\x00\x00\x00\x00\x00\x03\x03\x00\x00\x00\x00\x00\x00\x00\x00\x00")
	f.Fuzz(func(t *testing.T, text string) {
		s := bridge.SDP(text)
		if n := freeSections(s, s); n[0]+n[1]+len(tracksByMid(s)) > len(mediaSections(s)) {
			t.Errorf("%v free and %v used of %d m-lines", n, tracksByMid(s), len(mediaSections(s)))
		}
		if c, err := parseCandidate(text); err != nil && c != (bridge.Candidate{}) {
			t.Errorf("%+v with %v", c, err)
		}
		var p connectParams
		p.ClaimGrants = &auth.ClaimGrants{Video: &auth.VideoGrant{}}
		if err := p.readJoin(base64.URLEncoding.EncodeToString([]byte(text)), DefaultConfig().MaxRequestElements); p.Metadata != "" || len(p.Attributes) > 0 {
			t.Errorf("a client set metadata or attributes without the grant: %v", err)
		}
	})
}

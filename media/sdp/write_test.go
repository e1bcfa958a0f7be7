package sdp

import (
	"strings"
	"testing"
)

func own() Own {
	return Own{
		ID: 7, Version: 2, Ufrag: "name", Password: "secret", Fingerprint: "sha-256 AB:CD", Setup: "passive",
		Candidates: []string{"1 1 udp 1 192.0.2.1 7000 typ host"},
		Summary: Summary{Bundle: []string{"v", "d"}, Mixed: true, Lite: true, Media: []Media{
			{Kind: "audio", MID: "a", Rejected: true},
			{
				Kind: "video", MID: "v", Direction: SendRecv, Bitrate: 500_900, Streams: []string{"s"}, SSRCs: []uint32{1, 2}, ReducedRTCP: true,
				Codecs:     []Codec{{Type: 96, Name: "VP8", Rate: 90000, Feedback: []string{"nack pli"}}, {Type: 97, Name: "rtx", Rate: 90000, Params: "apt=96"}},
				Extensions: map[string]uint16{"urn:b": 3, "urn:a": 10}, RIDs: []RID{{ID: "q", Initial: true}, {ID: "f"}},
			},
			{Kind: "application", MID: "d", Direction: SendRecv, MaxMessage: 65535},
		}},
	}
}

// The candidates are in the first bundled m-line, which need not be the first m-line.
func TestWrite(t *testing.T) {
	const want = `v=0
o=- 7 2 IN IP4 0.0.0.0
s=-
t=0 0
a=msid-semantic:WMS *
a=fingerprint:sha-256 AB:CD
a=ice-lite
a=extmap-allow-mixed
a=group:BUNDLE v d
m=audio 0 UDP/TLS/RTP/SAVPF 0
c=IN IP4 0.0.0.0
a=mid:a
a=inactive
m=video 9 UDP/TLS/RTP/SAVPF 96 97
c=IN IP4 0.0.0.0
b=AS:500
b=TIAS:500900
a=setup:passive
a=mid:v
a=ice-ufrag:name
a=ice-pwd:secret
a=rtcp-mux
a=rtcp-rsize
a=rtpmap:96 VP8/90000
a=rtcp-fb:96 nack pli
a=rtpmap:97 rtx/90000
a=fmtp:97 apt=96
a=extmap:3 urn:b
a=extmap:10 urn:a
a=rid:q recv
a=rid:f recv
a=simulcast:recv q;~f
a=ssrc-group:FID 1 2
a=ssrc:1 cname:s
a=ssrc:1 msid:s s-video
a=ssrc:1 mslabel:s
a=ssrc:1 label:s-video
a=ssrc:2 cname:s
a=ssrc:2 msid:s s-video
a=ssrc:2 mslabel:s
a=ssrc:2 label:s-video
a=msid:s s-video
a=sendrecv
a=candidate:1 1 udp 1 192.0.2.1 7000 typ host
a=end-of-candidates
m=application 9 UDP/DTLS/SCTP webrtc-datachannel
c=IN IP4 0.0.0.0
a=setup:passive
a=mid:d
a=ice-ufrag:name
a=ice-pwd:secret
a=sctp-port:5000
a=max-message-size:65535
a=sendrecv
`
	if got := own().String(); got != strings.ReplaceAll(want, "\n", "\r\n") {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestWriteTrickledAndTiny(t *testing.T) {
	o := own()
	o.Candidates, o.Media[1].Bitrate = nil, 10
	if got := o.String(); strings.Contains(got, "candidate") || !strings.Contains(got, "b=AS:1\r\nb=TIAS:10\r\n") {
		t.Errorf("want no candidates and a limit of at least 1 kbit/s:\n%s", got)
	}
}

// Transport attributes are read from both session and media level.
func TestDescribeTransport(t *testing.T) {
	s, err := Describe(own().String())
	if err != nil {
		t.Fatal(err)
	}
	if m := s.Media[2]; !s.Mixed || m.Ufrag != "name" || m.Password != "secret" || m.Fingerprint != "sha-256 AB:CD" || m.MaxMessage != 65535 {
		t.Errorf("%+v", s)
	}
}

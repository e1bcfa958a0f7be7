package codec

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"dragoman/media/sdp"
)

// media parses an m-line with the given codecs, each as "TYPE ENCODING [PARAMS]".
func media(t *testing.T, kind string, codecs []string, more ...string) sdp.Media {
	t.Helper()
	head, rest := "v=0\nm="+kind+" 9 UDP/TLS/RTP/SAVPF", "\n"
	for _, c := range codecs {
		f := strings.Fields(c)
		head, rest = head+" "+f[0], rest+"a=rtpmap:"+f[0]+" "+f[1]+"\n"
		if len(f) > 2 {
			rest += "a=fmtp:" + f[0] + " " + f[2] + "\n"
		}
	}
	s, err := sdp.Describe(head + rest + strings.Join(more, "\n"))
	if err != nil {
		t.Fatal(err)
	}
	return s.Media[0]
}

func list(codecs []sdp.Codec, _ map[string]uint16) string {
	var all []string
	for _, c := range codecs {
		text := fmt.Sprintf("%d %s", c.Type, c.Name)
		if c.Name == "rtx" || c.Name == "red" {
			text += " " + c.Params
		}
		all = append(all, text)
	}
	return strings.Join(all, ", ")
}

func TestAnswer(t *testing.T) {
	sound := []string{"0 PCMU/8000", "109 opus/48000/2", "63 red/48000/2 109/109", "101 telephone-event/8000"}
	picture := []string{
		"126 H264/90000 profile-level-id=42e01f;packetization-mode=1", "127 rtx/90000 apt=126", "120 VP8/90000", "124 rtx/90000 apt=120",
		"49 H265/90000", "50 rtx/90000 apt=49", "47 AV1/90000 profile=1", "122 red/90000",
	}
	for _, tt := range []struct {
		name, kind    string
		codecs, names []string
		sends         bool
		want          string
	}{
		{"incoming audio", "audio", sound, nil, true, "63 red 109/109, 109 opus, 0 PCMU"},
		{"outgoing audio", "audio", sound, nil, false, "109 opus, 0 PCMU, 63 red 109/109"},
		{"no redundancy without Opus", "audio", sound, []string{"PCMU"}, true, "0 PCMU"},
		{"video", "video", picture, nil, true, "120 VP8, 126 H264, 127 rtx apt=126, 124 rtx apt=120"},
		{"limited", "video", picture, []string{"h264"}, true, "126 H264, 127 rtx apt=126"},
		{"nothing in common", "video", picture[4:], nil, true, ""},
		{"of another kind", "video", sound, nil, true, ""},
	} {
		if got := list(NewCatalog(tt.names).Answer(media(t, tt.kind, tt.codecs), tt.sends)); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestPreferredCodecs(t *testing.T) {
	audio := []string{"109 opus/48000/2", "63 red/48000/2 109/109", "8 PCMA/8000"}
	video := []string{
		"96 VP8/90000", "98 H264/90000 profile-level-id=640c1f;packetization-mode=1",
		"100 H264/90000 profile-level-id=42e01f;packetization-mode=1", "102 VP9/90000",
	}
	for _, tt := range []struct {
		name, kind                 string
		codecs, allowed, preferred []string
		want                       string
	}{
		{"video", "video", video, nil, []string{"opus", "VP9"}, "102 VP9, 96 VP8, 100 H264, 98 H264"},
		{"added to the allowed codecs", "video", video, []string{"VP8"}, []string{"H264"}, "100 H264, 98 H264, 96 VP8"},
		{"a client without the codec", "video", video[:1], []string{"VP8"}, []string{"H264"}, "96 VP8"},
		{"audio", "audio", audio, []string{"opus"}, []string{"PCMA"}, "8 PCMA, 63 red 109/109, 109 opus"},
		{"RED stays before Opus", "audio", audio, nil, []string{"opus"}, "63 red 109/109, 109 opus, 8 PCMA"},
		{"no new kind", "audio", audio, []string{"VP8"}, []string{"PCMA"}, ""},
		{"unknown", "video", video, []string{"VP8"}, []string{"H266"}, "96 VP8"},
	} {
		c := NewCatalog(tt.allowed)
		c.Prefer(tt.preferred)
		if got := list(c.Answer(media(t, tt.kind, tt.codecs), true)); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
	c := NewCatalog([]string{"opus"})
	c.Prefer([]string{"PCMU"})
	if got, want := list(c.Offer("audio", 0, true)), "0 PCMU, 63 red 111/111, 111 opus"; got != want {
		t.Errorf("offer: %q, want %q", got, want)
	}
}

// An answer has no feedback type or header extension that was not offered, except audio NACK.
func TestAnswerAddsNothing(t *testing.T) {
	c := NewCatalog(nil)
	codecs, ids := c.Answer(media(t, "video", []string{"100 VP8/90000"},
		"a=rtcp-fb:100 nack", "a=rtcp-fb:100 rrtr", "a=extmap:9 "+URIMid, "a=extmap:2 "+URILevel, "a=extmap:4 urn:3gpp:video-orientation"), true)
	if got := strings.Join(codecs[0].Feedback, ","); got != "nack" || !maps.Equal(ids, map[string]uint16{URIMid: 9}) {
		t.Errorf("feedback %q, extensions %v", got, ids)
	}
	if codecs, _ = c.Answer(media(t, "audio", []string{"111 opus/48000/2"}), true); strings.Join(codecs[0].Feedback, ",") != "nack" {
		t.Errorf("audio feedback is %q", codecs[0].Feedback)
	}
}

// A server offer after a client offer keeps the client's numbers, and assigns none twice.
func TestOfferAfterTheClients(t *testing.T) {
	c := NewCatalog([]string{"VP8", "VP9", "opus"})
	c.Learn(media(t, "video", []string{"98 VP8/90000", "96 rtx/90000 apt=98", "111 H265/90000"},
		"a=extmap:1 urn:3gpp:video-orientation", "a=extmap:7 "+URIMid))
	codecs, ids := c.Offer("video", 0, false)
	if got, want := list(codecs, ids), "98 VP8, 97 VP9, 100 VP9, 96 rtx apt=98, 99 rtx apt=97, 101 rtx apt=100"; got != want {
		t.Errorf("video: %q, want %q", got, want)
	}
	if want := map[string]uint16{URIMid: 7, URITime: 2, URITransport: 3, URIRID: 4, URIRepaired: 5}; !maps.Equal(ids, want) {
		t.Errorf("extensions %v", ids)
	}
	if got, want := list(c.Offer("audio", 0, true)), "63 red 102/102, 102 opus"; got != want {
		t.Errorf("audio: %q, want %q", got, want)
	}
}

// A codec that the client has declined is offered again only if the track has no other.
func TestOfferAfterAnAnswer(t *testing.T) {
	c := NewCatalog(nil)
	offered, _ := c.Offer("video", 0, false)
	answer := media(t, "video", []string{"96 VP8/90000"})
	c.Learn(answer)
	c.Declined(sdp.Media{Codecs: offered}, answer)
	if got := list(c.Offer("video", 0, false)); got != "96 VP8" {
		t.Errorf("for anything: %q", got)
	}
	if got := list(c.Offer("video", Named([]string{"AV1"}), false)); got != "45 AV1" {
		t.Errorf("for AV1: %q", got)
	}
}

func TestOfferWithoutNumbersLeft(t *testing.T) {
	c, all := NewCatalog(nil), []string{"96 VP8/90000"}
	for pt := range 128 {
		if pt != 96 {
			all = append(all, fmt.Sprintf("%d H265/90000", pt))
		}
	}
	c.Learn(media(t, "video", all))
	if got := list(c.Offer("video", 0, false)); got != "96 VP8" {
		t.Errorf("%q", got)
	}
}

// A client may reuse a payload type that it has declined.
func TestClientReusesPayloadTypes(t *testing.T) {
	c := NewCatalog([]string{"VP8", "H264"})
	c.Offer("video", Named([]string{"VP8"}), false) // 96 and 97; the rid has the id 4
	theirs := media(t, "video", []string{"96 VP8/90000", "120 rtx/90000 apt=96", "97 H264/90000"},
		"a=extmap:4 urn:ietf:params:rtp-hdrext:toffset", "a=extmap:8 "+URIMid)
	c.Learn(theirs)
	codecs, ids := c.Offer("video", SetOf(theirs.Codecs), false)
	if got, want := list(codecs, ids), "96 VP8, 97 H264, 120 rtx apt=96, 109 rtx apt=97"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if ids[URIMid] != 8 || ids[URIRID] != 6 {
		t.Errorf("extensions %v", ids)
	}
}

package asn

import (
	"maps"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/dialects/asn/rose"
)

const testSDP = "v=0\r\no=- 1 1 IN IP4 127.0.0.1\r\na=recvonly\r\nm=audio 9 UDP/TLS/RTP/SAVPF 111\r\na=mid:0\r\na=sendonly\r\n" +
	"a=msid:s t\r\na=ssrc:5 cname:x\r\na=ssrc:5 msid:s t\r\nm=video 9 UDP/TLS/RTP/SAVPF 96\r\na=mid:1\r\na=sendrecv\r\na=rid:f send\r\na=rid:h recv\r\na=rid:q send max-width=1\r\na=simulcast:send f;q\r\n" +
	"m=video 0 UDP/TLS/RTP/SAVPF 96\r\na=mid:2\r\na=sendonly\r\nm=video 9 UDP/TLS/RTP/SAVPF 96\r\na=mid:3\r\nm=audio\r\na=mid:4\r\na=sendonly\r\n"

func TestSections(t *testing.T) {
	all := parseSections(testSDP)
	var got []string
	for _, s := range all {
		word := s.Kind + s.Mid
		if s.Sends() {
			word += ">"
		}
		if s.Receives() {
			word += "<"
		}
		got = append(got, word)
	}
	if s := strings.Join(got, " "); s != "audio0> video1>< video2 video3< 4" {
		t.Errorf("%s", s)
	}
	if layers := simulcastLayers(all[1]); len(layers) != 2 || layers[0].RID != "q" || layers[1].RID != "f" {
		t.Errorf("layers %v", layers)
	}
	if simulcastLayers(all[0]) != nil || streamOf(all[0]) != "s" || streamOf(all[1]) != "" {
		t.Error("wrong simulcast layers or stream IDs")
	}
}

func TestMediaTypesByMid(t *testing.T) {
	all := parseSections(testSDP)
	m := func(mid string, media rose.ConferenceMediaType) rose.MediaSection {
		return rose.MediaSection{SDPMid: mid, MediaType: media}
	}
	for name, c := range map[string]struct {
		declared []rose.MediaSection
		want     map[string]rose.ConferenceMediaType
	}{
		"no sections given":  {nil, map[string]rose.ConferenceMediaType{"0": 1, "1": 2}},
		"empty section list": {[]rose.MediaSection{}, map[string]rose.ConferenceMediaType{}},
		"a screen":           {[]rose.MediaSection{m("1", 3), m("0", 3)}, map[string]rose.ConferenceMediaType{"0": 3, "1": 3}},
		"wrong kind":         {[]rose.MediaSection{m("0", 2), m("1", 1), m("1", 4)}, map[string]rose.ConferenceMediaType{}},
		"not sent":           {[]rose.MediaSection{m("3", 2), m("2", 2), m("9", 2)}, map[string]rose.ConferenceMediaType{}},
	} {
		if got := mediaTypesByMid(all, c.declared); !maps.Equal(got, c.want) {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestRewriteOffer(t *testing.T) {
	media := map[string]rose.ConferenceMediaType{"0": 1, "1": 2}
	got := string(rewriteOffer(testSDP, "p", media, func(m rose.ConferenceMediaType) bool { return m == 1 }))
	for _, want := range []string{"a=sendonly\r\na=msid:p p-1\r\na=ssrc:5 cname:x\r\na=ssrc:5 msid:p p-1\r\nm=video", "a=mid:1\r\na=inactive\r\n", "a=mid:2\r\na=sendonly\r\n"} {
		if !strings.Contains(got, want) {
			t.Errorf("missing %q in\n%s", want, got)
		}
	}
	none := string(rewriteOffer(testSDP, "p", media, func(rose.ConferenceMediaType) bool { return false }))
	if strings.Contains(none, "msid") || strings.Count(none, "a=inactive") != 2 || strings.Count(none, "\r\nm=") != 5 {
		t.Errorf("wrong offer with no active media:\n%s", none)
	}
}

// TestSelectLayer checks the choice of the layer by quality and bitrate (PROTOCOL.md 3507).
func TestSelectLayer(t *testing.T) {
	p := bridge.Publication{Layers: []bridge.Layer{{RID: "q"}, {RID: "h"}, {RID: "f"}}}
	for _, c := range []struct {
		w    receiveSettings
		want string
	}{
		{receiveSettings{}, ""},
		{receiveSettings{quality: rose.QualityLow}, "q"},
		{receiveSettings{quality: rose.QualityMedium}, "h"},
		{receiveSettings{quality: rose.QualityHigh}, ""},
		{receiveSettings{bitrate: 2_000_000}, ""},
		{receiveSettings{bitrate: 500_000}, "h"},
		{receiveSettings{bitrate: 100_000}, "q"},
		{receiveSettings{bitrate: 1}, "q"},
		{receiveSettings{quality: rose.QualityLow, bitrate: 2_000_000}, "q"},
	} {
		if got := selectLayer(p, c.w); got != c.want {
			t.Errorf("%+v: %q, want %q", c.w, got, c.want)
		}
	}
	if got := selectLayer(bridge.Publication{Layers: p.Layers[:1]}, receiveSettings{quality: rose.QualityLow}); got != "" {
		t.Errorf("got layer %q for a single-layer stream, want none", got)
	}
}

func FuzzSections(f *testing.F) {
	f.Add(testSDP)
	f.Fuzz(func(t *testing.T, text string) {
		all := parseSections(bridge.SDP(text))
		media := mediaTypesByMid(all, nil)
		for _, s := range all {
			_ = simulcastLayers(s)
			_ = streamOf(s)
		}
		on := rewriteOffer(bridge.SDP(text), "p", media, func(rose.ConferenceMediaType) bool { return true })
		if got := parseSections(on); len(got) > len(all) {
			t.Errorf("%d sections became %d", len(all), len(got))
		}
	})
}

func TestTracksOfAScreenHaveDifferentIDs(t *testing.T) {
	const offer = "v=0\r\nm=audio 9 RTP/AVP 0\r\na=mid:0\r\na=msid:s a\r\nm=video 9 RTP/AVP 96\r\na=mid:1\r\na=msid:s v\r\n"
	media := map[string]rose.ConferenceMediaType{"0": rose.MediaScreen, "1": rose.MediaScreen}
	got := parseSections(rewriteOffer(offer, "p", media, func(rose.ConferenceMediaType) bool { return true }))
	if audio, video := got[0].Value("msid"), got[1].Value("msid"); audio != "p p-3-audio" || video != "p p-3" {
		t.Errorf("the msids are %q and %q", audio, video)
	}
}

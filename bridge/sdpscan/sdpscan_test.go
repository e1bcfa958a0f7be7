package sdpscan_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"dragoman/bridge/sdpscan"
)

const offer = "v=0\r\na=group:BUNDLE 0 1\r\na=recvonly\r\n" +
	"m=audio 9 UDP/TLS/RTP/SAVPF 111 0\r\na=mid:0\r\na=sendonly\r\na=rtcp-mux\r\na=rtpmap:111 opus/48000/2\r\na=rtpmap:0 PCMU/8000\r\n" +
	"m=video 9 UDP/TLS/RTP/SAVPF 96\r\na=mid:1\r\na=ssrc:5 cname:x\r\n"

// summarize returns a line for each section; ">" means that it sends, "<" that it receives.
func summarize(sdp string) (all []string) {
	for s := range sdpscan.Media(sdp) {
		text := fmt.Sprintf("%s,%s,%s,%v,%s,%s", s.Kind, s.Port, s.Proto, s.Formats, s.Mid, s.Direction)
		if s.Sends() {
			text += ">"
		}
		if s.Receives() {
			text += "<"
		}
		all = append(all, text)
	}
	return all
}

func TestMedia(t *testing.T) {
	both := []string{"audio,9,UDP/TLS/RTP/SAVPF,[111 0],0,sendonly>", "video,9,UDP/TLS/RTP/SAVPF,[96],1,recvonly<"}
	for name, c := range map[string]struct {
		sdp  string
		want []string
	}{
		"CRLF":                 {offer, both},
		"LF":                   {strings.ReplaceAll(offer, "\r", ""), both},
		"empty":                {"", nil},
		"no m-line":            {"v=0\r\ns=m=audio 9 x 0\r\n", nil},
		"only an m-line":       {"m=audio 9 x 0", []string{"audio,9,x,[0],,sendrecv><"}},
		"port 0":               {"m=audio 0 x 0\n", []string{"audio,0,x,[0],,sendrecv"}},
		"bundle-only":          {"m=audio 0 x 0\na=bundle-only\n", []string{"audio,0,x,[0],,sendrecv><"}},
		"inactive":             {"m=audio 9 x 0\na=inactive", []string{"audio,9,x,[0],,inactive"}},
		"short m-lines":        {"m=\nm=audio\na=mid:1\nm=video 9\n", []string{",,,[],,sendrecv", ",,,[],1,sendrecv", "video,9,,[],,sendrecv><"}},
		"repeated attributes":  {"m=audio 9 x\na=mid:1\na=inactive\na=mid:2\na=sendonly\n", []string{"audio,9,x,[],2,sendonly>"}},
		"lines without a=":     {"m=audio 9 x\nmid:1\ninactive\n\n", []string{"audio,9,x,[],,sendrecv><"}},
		"mid at session level": {"a=mid:1\nm=audio 9 x\n", []string{"audio,9,x,[],,sendrecv><"}},
	} {
		if got := summarize(c.sdp); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestAttributes(t *testing.T) {
	session, media := sdpscan.Session(offer), slices.Collect(sdpscan.Media(offer))
	if got := media[0].Values("rtpmap"); !slices.Equal(got, []string{"111 opus/48000/2", "0 PCMU/8000"}) {
		t.Errorf("rtpmap = %q", got)
	}
	if got := []string{session.Value("group"), session.Value("mid"), sdpscan.Lines(offer).Value("mid"), media[1].Value("ssrc")}; !slices.Equal(got, []string{"BUNDLE 0 1", "", "0", "5 cname:x"}) {
		t.Errorf("values = %q", got)
	}
	if !media[0].Has("rtcp-mux") || media[0].Has("rtcp") || media[1].Has("rtcp-mux") {
		t.Error("a flag must match by its whole name, and only in its own section")
	}
}

func TestKinds(t *testing.T) {
	if audio, video := sdpscan.Kinds(offer, sdpscan.Section.Sends); !audio || video {
		t.Errorf("sends audio %t and video %t, want only audio", audio, video)
	}
	if audio, video := sdpscan.Kinds(offer, sdpscan.Section.Receives); audio || !video {
		t.Errorf("receives audio %t and video %t, want only video", audio, video)
	}
}

// FuzzMedia checks that each m-line starts a section, that no other line is lost, and that line endings do not matter.
func FuzzMedia(f *testing.F) {
	f.Add(offer)
	f.Add("m=\nm=audio\r\r\na=\na=:\nm=")
	f.Fuzz(func(t *testing.T, sdp string) {
		want := []string{""}
		for line := range strings.Lines(sdp) {
			if strings.HasPrefix(line, "m=") {
				want = append(want, "")
			} else {
				want[len(want)-1] += line
			}
		}
		got := []string{string(sdpscan.Session(sdp))}
		for s := range sdpscan.Media(sdp) {
			got = append(got, string(s.Lines))
		}
		if !slices.Equal(got, want) {
			t.Errorf("got sections %q, want %q", got, want)
		}
		if lf, crlf := summarize(sdp), summarize(strings.ReplaceAll(sdp, "\n", "\r\n")); !slices.Equal(lf, crlf) {
			t.Errorf("got %q with LF and %q with CRLF", lf, crlf)
		}
	})
}

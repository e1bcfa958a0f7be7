package media_test

import (
	"strings"
	"testing"
)

// mungeLayers removes the SSRCs from simulcast m-lines, as Chromium does, so that packets must be routed by mid
// and rid.
func mungeLayers(text string) string {
	sections := strings.Split(text, "\r\nm=")
	for i, s := range sections {
		if !strings.Contains(s, "\r\na=simulcast:") {
			continue
		}
		var out []string
		for line := range strings.SplitSeq(s, "\r\n") {
			if !strings.HasPrefix(line, "a=ssrc") {
				out = append(out, line)
			}
		}
		sections[i] = strings.Join(out, "\r\n")
	}
	return strings.Join(sections, "\r\nm=")
}

func TestMungeLayers(t *testing.T) {
	const (
		head   = "v=0\r\nm=audio 9\r\na=ssrc:1 cname:x\r\n"
		camera = "m=video 9\r\na=rid:q send\r\na=simulcast:send q\r\n"
		ssrcs  = "a=ssrc-group:FID 2 3\r\na=ssrc:2 cname:x\r\n"
		screen = "m=video 9\r\na=ssrc:4 cname:x\r\n"
	)
	if got, want := mungeLayers(head+camera+ssrcs+screen), head+camera+screen; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

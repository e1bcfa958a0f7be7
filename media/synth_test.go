//go:build !race || long

package media_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"dragoman/media/synth"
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

// awaitBitrate waits for a REMB of at most limit, in bit/s.
func awaitBitrate(ctx context.Context, t *testing.T, p *synth.Peer, limit int) {
	t.Helper()
	until(ctx, t, fmt.Sprint("a REMB of at most ", limit), func() bool {
		n := p.MaxBitrate()
		return n > 0 && n <= limit
	})
}

// awaitForeign waits for another frame that is not synthetic, such as a placeholder.
func awaitForeign(ctx context.Context, t *testing.T, p *synth.Peer, stream string) {
	t.Helper()
	before := p.Stats()[stream+"/video"].Foreign
	until(ctx, t, "a foreign frame", func() bool { return p.Stats()[stream+"/video"].Foreign > before })
}

// awaitRedundant waits until n RED packets of one track have arrived.
func awaitRedundant(ctx context.Context, t *testing.T, p *synth.Peer, n int) {
	t.Helper()
	until(ctx, t, "RED audio", func() bool {
		return slices.ContainsFunc(slices.Collect(maps.Values(p.Stats())), func(s synth.Stats) bool { return s.Redundant >= n })
	})
}

package doctor

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"testing"

	"dragoman/config"
	"dragoman/media/live/output"
)

func joinFindings(found []Finding) (text string) {
	for _, f := range found {
		text += f.What + " " + f.Grade + ": " + f.Text + "\n"
	}
	return text
}

func TestCheckStreaming(t *testing.T) {
	for want, r := range map[string]config.Recorder{
		"":                                     {},
		"stream_hosts warn: has no effect":     {StreamHosts: []string{"*"}},
		"stream_hosts fail: entry 1":           {Streaming: true, StreamHosts: []string{"rtmp://example.org"}},
		"streaming fail: FFmpeg is not found":  {Streaming: true},
		"stream_hosts ok: empty":               {Streaming: true},
		"cannot encode a test stream":          {Streaming: true, FFmpeg: "false"},
		"stream_hosts warn: 0.0.0.0/0 lets":    {Streaming: true, StreamHosts: []string{"0.0.0.0/0"}},
		"stream_hosts ok: allows *, 10.0.0.0/": {Streaming: true, StreamHosts: []string{"*", "10.0.0.0/8"}},
	} {
		got := joinFindings(checkStreaming(t.Context(), &checkup{cfg: config.Config{Recorder: r}}))
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestCheckStreamHostsResolvesNames(t *testing.T) {
	entries := []string{"public.example.org", "internal.example.org", "unknown.example.org", "*.example.net"}
	policy, err := output.ParsePolicy(entries)
	if err != nil {
		t.Fatal(err)
	}
	policy.Lookup = func(_ context.Context, host string) ([]netip.Addr, error) {
		if a := map[string]string{entries[0]: "203.0.113.7", entries[1]: "10.0.0.1"}[host]; a != "" {
			return []netip.Addr{netip.MustParseAddr(a)}, nil
		}
		return nil, &net.DNSError{IsNotFound: true}
	}
	found := checkStreamHosts(t.Context(), policy, entries)
	if len(found) != 2 || !strings.Contains(found[0].Text, "is internal") || !strings.Contains(found[1].Text, "no such host") {
		t.Error(joinFindings(found))
	}
}

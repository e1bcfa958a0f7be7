package serve

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
)

// TestDryRun checks that a dry run opens the public ports, and opens none of them beside a running node.
func TestDryRun(t *testing.T) {
	c := free()
	c.Media.TURN.UDP = "127.0.0.1:0"
	first, err := StartDryRun(t.Context(), c, false)
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	p := first.server.Ports()
	if !slices.Contains(first.UDP, netip.MustParseAddrPort(p.UDP)) || len(first.TCP) != 1 || len(first.TURN) != 1 || p.Admin != "" {
		t.Fatalf("%+v with the ports %+v", first, p)
	}
	if _, text := get(t, "http://"+p.HTTP+WhoamiPath); !strings.Contains(text, first.Node()) {
		t.Errorf("the response lacks the node's ID: %s", text)
	}
	if status, _ := get(t, "http://"+p.HTTP+"/"); status != http.StatusServiceUnavailable {
		t.Errorf("the lobby: status %d, want 503", status)
	}
	c.HTTP.Listen, c.Media.UDP, c.Media.TCP, c.Media.TURN.UDP = p.HTTP, p.UDP, p.TCP, p.TURN.UDP
	second, err := StartDryRun(t.Context(), c, true)
	if err != nil {
		t.Fatal(err)
	}
	defer second.Close()
	if !slices.Equal(first.UDP, second.UDP) || !slices.Equal(first.TCP, second.TCP) || !slices.Equal(first.TURN, second.TURN) {
		t.Errorf("beside a running node: %+v, want %+v", second, first)
	}
}

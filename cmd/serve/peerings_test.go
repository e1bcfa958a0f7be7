package serve

import (
	"io"
	"strings"
	"testing"

	"dragoman/cluster/livekit"
	"dragoman/dialects/admin"
)

func (s *Server) metric(t *testing.T, line string) bool {
	t.Helper()
	_, text := get(t, "http://"+s.Ports().Admin+"/metrics")
	return strings.Contains(text, "\n"+line)
}

func (s *Server) listPeerings(t *testing.T) []admin.Peering {
	t.Helper()
	var got struct{ Peerings []admin.Peering }
	if status := s.adminRequest(t, "GET", "peerings", nil, &got); status != 200 {
		t.Fatalf("peerings: %d", status)
	}
	return got.Peerings
}

// TestWithoutAFederation checks that federation metrics and routes are absent if no server is configured.
func TestWithoutAFederation(t *testing.T) {
	s := start(t, free())
	if s.metric(t, "dragoman_livekit") {
		t.Error("LiveKit metrics are exported")
	}
	with, _ := get(t, "http://"+s.Ports().HTTP+webhookPath)
	without, _ := get(t, "http://"+s.Ports().HTTP+"/livekit/else")
	if with != without {
		t.Errorf("the webhook path returned %d, want %d like any unknown path", with, without)
	}
	if status := s.adminRequest(t, "POST", "rooms/x/peerings", admin.Peer{Server: "main"}, nil); status != 501 {
		t.Errorf("peer: %d", status)
	}
}

// TestUnreachableLiveKit checks that a node starts and its rooms work while LiveKit is down, and that the error is
// reported without the secret.
func TestUnreachableLiveKit(t *testing.T) {
	c := free()
	to := livekit.DefaultSettings()
	to.Name, to.URL, to.Key, to.Secret, to.Rooms = "main", "ws://127.0.0.1:1", "key", "a secret of the server", []string{"*"}
	c.LiveKit = []livekit.Settings{to}
	s := start(t, c)
	join(t, ahoy(s), "demo", "Ann")
	wait(t, "the peering has failed", func() bool {
		all := s.listPeerings(t)
		return len(all) == 1 && all[0].State == "failed" && strings.Contains(all[0].Error, "refused") && all[0].Origin == "rule"
	})
	wait(t, "the metric counts the failure", func() bool { return s.metric(t, `dragoman_livekit_peerings{state="failed"} 1`) })
	r, err := plain.Get("http://" + s.Ports().Admin + "/api/v1/peerings")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	if text, err := io.ReadAll(r.Body); err != nil || strings.Contains(string(text), "a secret") || strings.Contains(string(text), "eyJ") {
		t.Errorf("%v: %s", err, text)
	}
}

package media

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"dragoman/bridge"
)

// Clients that cannot connect cause one warning, with the advertised addresses and the key to change, and show as
// Unreached.
func TestClientWithoutMediaIsLogged(t *testing.T) {
	var text bytes.Buffer
	cfg := Default()
	cfg.UDP, cfg.TCP, cfg.Advertise = "127.0.0.1:0", "", []string{"192.0.2.77:7123"}
	cfg.Log = slog.New(slog.NewTextHandler(&text, nil))
	e, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	var peers [2]*peer
	for i := range peers {
		p, err := e.NewPeer(t.Context(), bridge.PeerConfig{ID: bridge.NewPeerID(), Notify: func(bridge.Event) {}})
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		peers[i] = p.(*peer)
		peers[i].mu.Lock()
		peers[i].begun, peers[i].deadline = 1, int64(defaultTimeout)
		peers[i].mu.Unlock()
	}
	for _, now := range []int64{unreachedAfter, unreachedAfter + 2, unreachedAfter + 3} {
		for _, p := range peers {
			p.checkTimeout(now)
			if s := p.stats(anyRoom); s.Unreached != (now > unreachedAfter) {
				t.Errorf("after %d ns, Unreached is %v", now, s.Unreached)
			}
		}
	}
	if err := e.Close(); err != nil { // stop all writes to the log
		t.Fatal(err)
	}
	if n := strings.Count(text.String(), "level=WARN"); n != 1 ||
		!strings.Contains(text.String(), "udp 192.0.2.77:7123") || !strings.Contains(text.String(), "media.advertise") {
		t.Errorf("%d warnings:\n%s", n, text.String())
	}
}

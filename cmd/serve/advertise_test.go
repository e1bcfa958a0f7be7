package serve

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"dragoman/bridge"
	"dragoman/config"
)

// startReloadable starts a server whose Reload reads *c.
func startReloadable(t *testing.T, c *config.Config) *Server {
	t.Helper()
	s := start(t, *c)
	c.Store = s.cfg.Store
	s.reloader.read = func() (config.Config, error) { return *c, nil }
	return s
}

func TestAdvertiseFollowsDNSAndReloads(t *testing.T) {
	var record atomic.Value
	record.Store("127.0.0.7")
	c := free()
	c.Media.Advertise, c.Media.TURN.UDP = []string{"meet.example.org:17000"}, "127.0.0.1:0"
	c.Media.Lookup = func(context.Context, string) ([]netip.Addr, error) {
		return []netip.Addr{netip.MustParseAddr(record.Load().(string))}, nil
	}
	s := startReloadable(t, &c)
	expect := func(candidate, turnHost string) {
		t.Helper()
		p, err := s.engine.NewPeer(t.Context(), bridge.PeerConfig{Notify: func(bridge.Event) {}, PeerOptions: bridge.PeerOptions{Channels: []string{"data"}}})
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		if offer, err := p.Offer(t.Context()); err != nil || !strings.Contains(string(offer), candidate) {
			t.Errorf("the offer has no candidate %q: %v\n%s", candidate, err, offer)
		}
		if url := s.turn.iceServers()[0].URLs[0]; !strings.HasPrefix(url, "turn:"+turnHost+":") {
			t.Errorf("TURN is at %s, want %s", url, turnHost)
		}
	}
	expect(" 127.0.0.7 17000 ", "meet.example.org")
	record.Store("127.0.0.8")
	s.engine.ResolveAdvertise(t.Context())
	expect(" 127.0.0.8 17000 ", "meet.example.org")

	c.Media.Advertise = []string{"127.0.0.9"}
	if out, err := s.Reload(t.Context()); err != nil || !slices.Equal(out.Taken, []string{"media.advertise"}) || len(out.Restart) > 0 {
		t.Fatalf("%+v, %v", out, err)
	}
	expect(" 127.0.0.9 ", "127.0.0.9")
}

func TestTURNHostIsMappedToItsPublicAddress(t *testing.T) {
	c := free()
	c.Media.Advertise, c.Media.TURN.Host = []string{"203.0.113.6/10.0.0.6", "203.0.113.7:7000/10.0.0.7"}, "10.0.0.7"
	if got := advertisedTURNAddr(&c, ":3478"); got != "203.0.113.7:3478" {
		t.Errorf("got %s", got)
	}
}

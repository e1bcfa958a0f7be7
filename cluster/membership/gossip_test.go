package membership_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"dragoman/bridge"
	"dragoman/cluster/clustertest"
	"dragoman/cluster/membership"
	"dragoman/e2e/testkit/leaks"
)

var testKey = membership.Key("a key of 32 bytes of this test..")

// swarm is a set of nodes that gossip in memory.
type swarm struct {
	t     *testing.T
	net   *clustertest.Network
	hosts []*clustertest.Host
	nodes []*membership.Gossip
}

func newSwarm(t *testing.T, n int) *swarm {
	s := &swarm{t: t, net: clustertest.New(1)}
	for range n {
		s.add(nil)
	}
	return s
}

// add starts a node with the first node as its seed.
func (s *swarm) add(change func(*membership.GossipConfig)) *membership.Gossip {
	s.t.Helper()
	h := s.net.Host()
	cfg := membership.GossipConfig{
		Cluster: "test", Node: fmt.Sprintf("n%03d", len(s.nodes)), Keys: []membership.Key{testKey},
		Link: h.At(7947), Version: "1.0", Transport: h.Gossip(),
	}
	if len(s.hosts) > 0 {
		cfg.Seeds = []string{s.hosts[0].Addr.String()}
	}
	if change != nil {
		change(&cfg)
	}
	g, err := membership.NewGossip(cfg)
	if err != nil {
		s.t.Fatal(err)
	}
	s.hosts, s.nodes = append(s.hosts, h), append(s.nodes, g)
	return g
}

func (s *swarm) close() {
	for _, g := range s.nodes {
		_ = g.Close()
	}
	time.Sleep(time.Minute) // in a synctest bubble: let the last probe time out
}

// await waits until each of the nodes sees the given number of members, and returns the time taken.
func (s *swarm) await(most time.Duration, members int, nodes ...*membership.Gossip) time.Duration {
	s.t.Helper()
	begin := time.Now()
	for _, g := range nodes {
		for v := g.View(); len(v.Nodes) != members; v = g.View() {
			select {
			case <-v.Replaced():
			case <-time.After(most - time.Since(begin)):
				s.t.Fatalf("%s sees %d members after %v, not %d", g.Self().ID, len(v.Nodes), most, members)
			}
		}
	}
	return time.Since(begin)
}

func bubble(t *testing.T, f func(t *testing.T)) { t.Helper(); synctest.Test(t, f) }

func TestCrash(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSwarm(t, 5)
		defer s.close()
		s.await(time.Minute, 5, s.nodes...)
		s.hosts[4].Kill()
		took := s.await(5*time.Second, 4, s.nodes[:4]...)
		t.Logf("seen after %v", took)
		if took < time.Second {
			t.Errorf("the node was declared dead too early, after %v", took)
		}
	})
}

func TestLeave(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSwarm(t, 5)
		defer s.close()
		s.await(time.Minute, 5, s.nodes...)
		time.Sleep(time.Minute) // in a synctest bubble: until the rejoin loop has recorded the node
		var before []membership.GossipStats
		for _, n := range s.nodes[:4] {
			before = append(before, n.Stats())
		}
		if err := s.nodes[4].Leave(t.Context()); err != nil {
			t.Fatal(err)
		}
		t.Logf("seen after %v", s.await(time.Second, 4, s.nodes[:4]...))
		time.Sleep(time.Minute) // in a synctest bubble
		rejoining := 0
		for i, was := range before {
			if s.nodes[i].Stats().JoinsFailed != was.JoinsFailed {
				rejoining++
			}
		}
		if rejoining > 2 { // gossip picks its recipients at random, so a node can miss the announcement
			t.Errorf("%d nodes try to rejoin a node that left gracefully", rejoining)
		}
	})
}

func TestStateAndLoad(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSwarm(t, 3)
		defer s.close()
		s.await(time.Minute, 3, s.nodes...)
		s.nodes[1].Drain(true)
		seen := func(ok func(membership.Node) bool) {
			t.Helper()
			synctest.Wait()
			for _, g := range s.nodes {
				if n, known := g.View().Get(s.nodes[1].Self().ID); !known || !ok(n) {
					t.Errorf("%s sees %+v", g.Self().ID, n)
				}
			}
		}
		time.Sleep(300 * time.Millisecond) // in a synctest bubble
		seen(func(n membership.Node) bool {
			return n.State == membership.Draining && n.Version == "1.0" && n.Link == s.hosts[1].At(7947) && n.Name == "n001"
		})
		s.nodes[1].Drain(false)
		s.nodes[1].SetLoad(7)
		time.Sleep(6 * time.Second) // in a synctest bubble
		seen(func(n membership.Node) bool { return n.State == membership.Up && n.Load == 7 })
	})
}

func TestCutAndHeal(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSwarm(t, 6)
		defer s.close()
		s.await(time.Minute, 6, s.nodes...)
		s.net.Split(s.hosts[:3], s.hosts[3:])
		s.await(10*time.Second, 3, s.nodes...)
		time.Sleep(5 * time.Minute) // in a synctest bubble: longer than memberlist remembers the dead
		s.net.Heal()
		// The partition heals at the next rejoin attempt, which may wait for the previous one to time out.
		t.Logf("healed after %v", s.await(30*time.Second, 6, s.nodes...))
	})
}

// A packet loss of 10 % evicts no node.
func TestLoss(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSwarm(t, 8)
		defer s.close()
		s.await(time.Minute, 8, s.nodes...)
		views := s.nodes[0].Stats().Views
		s.net.Lose(0.1)
		time.Sleep(2 * time.Minute) // in a synctest bubble
		if now := s.nodes[0].Stats(); now.Members != 8 || now.Views != views {
			t.Errorf("have %+v, had %d views", now, views)
		}
	})
}

func TestWrongKeyAndCluster(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSwarm(t, 3)
		defer s.close()
		s.await(time.Minute, 3, s.nodes...)
		for _, change := range []func(*membership.GossipConfig){
			func(c *membership.GossipConfig) {
				c.Keys = []membership.Key{membership.Key("another key of 32 bytes ........")}
			},
			func(c *membership.GossipConfig) { c.Keys = nil },
			func(c *membership.GossipConfig) { c.Cluster = "other" },
		} {
			before := s.nodes[0].Stats().Rejected
			stranger := s.add(change)
			time.Sleep(time.Minute) // in a synctest bubble
			if n := stranger.Stats(); n.Members != 1 || n.JoinsFailed == 0 || n.Joins != 0 {
				t.Errorf("the foreign node has stats %+v", n)
			}
			if n := s.nodes[0].Stats(); n.Members != 3 || n.Rejected == before {
				t.Errorf("stats after the foreign node's attempts: %+v", n)
			}
		}
	})
}

func TestRotateKeys(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSwarm(t, 3)
		defer s.close()
		s.await(time.Minute, 3, s.nodes...)
		fresh := membership.Key("the next key of this test, 32 by")
		for _, keys := range [][]membership.Key{{testKey, fresh}, {fresh, testKey}, {fresh}} {
			for _, g := range s.nodes {
				if err := g.Rekey(keys); err != nil {
					t.Fatal(err)
				}
				time.Sleep(20 * time.Second) // in a synctest bubble: one node at a time
			}
			s.await(time.Second, 3, s.nodes...)
		}
		late := s.add(func(c *membership.GossipConfig) { c.Keys = []membership.Key{fresh} })
		s.await(time.Minute, 4, append(s.nodes[:3:3], late)...)
		old := s.add(nil)
		time.Sleep(time.Minute) // in a synctest bubble
		if n := old.Stats().Members; n != 1 {
			t.Errorf("the old key is still accepted: %d members", n)
		}
		if n := s.nodes[0].Stats().Rejected; n == 0 {
			t.Error("nothing was rejected")
		}
		if err := s.nodes[0].Rekey(nil); err == nil {
			t.Error("Rekey turned encryption off")
		}
	})
}

// A node that restarts under the same name becomes a member immediately.
func TestRestart(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSwarm(t, 3)
		defer s.close()
		s.await(time.Minute, 3, s.nodes...)
		s.hosts[2].Kill()
		again := s.add(func(c *membership.GossipConfig) { c.Node = "n002" })
		s.await(5*time.Second, 3, s.nodes[0], s.nodes[1], again)
		synctest.Wait() // the dead node also made the count three
		if _, ok := s.nodes[0].View().Get(again.Self().ID); !ok {
			t.Error("the restarted node is not a member")
		}
	})
}

func TestSeedsByName(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSwarm(t, 2)
		defer s.close()
		asked, addrs := 0, []netip.Addr{s.hosts[0].Addr, s.hosts[1].Addr}
		late := s.add(func(c *membership.GossipConfig) {
			c.Seeds = []string{"nodes.test:7946"}
			c.Lookup = func(_ context.Context, host string) ([]netip.Addr, error) {
				if asked++; asked == 1 || host != "nodes.test" {
					return nil, errors.New("no such host")
				}
				return addrs, nil
			}
		})
		s.await(time.Minute, 3, s.nodes...)
		synctest.Wait() // a join is counted after it has changed the view
		if late.Stats().Joins == 0 {
			t.Error("no seed was joined")
		}
	})
}

// lastProbe ignores the goroutine that memberlist leaves running after shutdown.
func lastProbe() goleak.Option {
	return goleak.IgnoreAnyFunction(clustertest.LastProbe)
}

// TestOverTheNetwork gossips over real sockets.
func TestOverTheNetwork(t *testing.T) {
	defer leaks.Check(t, lastProbe())
	start := func(name, seed string) *membership.Gossip {
		cfg := membership.GossipConfig{
			Cluster: "test", Node: name, Bind: "127.0.0.1:0", Keys: []membership.Key{testKey}, Link: "127.0.0.1:1",
			Log: slog.New(slog.DiscardHandler),
		}
		if seed != "" {
			cfg.Seeds = []string{seed}
		}
		g, err := membership.NewGossip(cfg)
		if err != nil {
			t.Fatal(err)
		}
		return g
	}
	a := start("a", "")
	at := a.View().Nodes[0].Gossip
	if _, port, err := net.SplitHostPort(at); err != nil || port == "0" {
		t.Fatalf("gossips at %q", at)
	}
	b := start("b", at)
	s := &swarm{t: t}
	s.await(10*time.Second, 2, a, b)
	if err := b.Leave(t.Context()); err != nil {
		t.Error(err)
	}
	s.await(10*time.Second, 1, a)
	if err := errors.Join(a.Close(), a.Close(), a.Leave(t.Context())); err != nil {
		t.Error(err)
	}
}

func TestBadConfig(t *testing.T) {
	long := strings.Repeat("x", 300)
	for name, change := range map[string]func(*membership.GossipConfig){
		"no name":        func(c *membership.GossipConfig) { c.Node = "" },
		"bad name":       func(c *membership.GossipConfig) { c.Node = "a b" },
		"long cluster":   func(c *membership.GossipConfig) { c.Cluster = long },
		"no port":        func(c *membership.GossipConfig) { c.Link = "host" },
		"long link":      func(c *membership.GossipConfig) { c.Link = long + ":1" },
		"long version":   func(c *membership.GossipConfig) { c.Version = long },
		"bad bind":       func(c *membership.GossipConfig) { c.Bind = "nowhere" },
		"bad advertise":  func(c *membership.GossipConfig) { c.Advertise = "a:b" },
		"key of 5 bytes": func(c *membership.GossipConfig) { c.Keys = []membership.Key{membership.Key("short")} },
	} {
		cfg := membership.GossipConfig{Node: "a", Bind: "127.0.0.1:0", Link: "127.0.0.1:1"}
		change(&cfg)
		if g, err := membership.NewGossip(cfg); err == nil {
			_ = g.Close()
			t.Errorf("%s: invalid configuration was accepted", name)
		}
	}
}

// memberlist does not wait for its goroutines at shutdown. Their later log lines are dropped, because the logger
// may be closed.
func TestNoLoggingAfterClose(t *testing.T) {
	var said strings.Builder
	s := newSwarm(t, 0)
	g := s.add(func(c *membership.GossipConfig) { c.Log = slog.New(slog.NewTextHandler(&said, nil)) })
	g.Say("[WARN] memberlist: before")
	if err := g.Close(); err != nil {
		t.Fatal(err)
	}
	g.Say("[WARN] memberlist: after")
	if text := said.String(); !strings.Contains(text, "before") || strings.Contains(text, "after") {
		t.Errorf("the log has %q", text)
	}
}

func TestPortCheckLogsNoWarning(t *testing.T) {
	var said strings.Builder
	g := newSwarm(t, 0).add(func(c *membership.GossipConfig) { c.Log = slog.New(slog.NewTextHandler(&said, nil)) })
	g.Say(`[ERR] memberlist: discarding stream with unacceptable label "": from=doctor`)
	g.Say(`[ERR] memberlist: discarding stream with unacceptable label "other": from=stranger`)
	if n := g.Stats().Rejected; n != 1 {
		t.Errorf("%d messages count as rejected, want 1", n)
	}
	if err := g.Close(); err != nil {
		t.Fatal(err)
	}
	if text := said.String(); strings.Contains(text, "doctor") || !strings.Contains(text, "stranger") {
		t.Errorf("the log has %q", text)
	}
}

func TestAWorkingLinkOverrulesGossipForAWhile(t *testing.T) {
	bubble(t, func(t *testing.T) {
		s := newSwarm(t, 3)
		defer s.close()
		s.await(time.Minute, 3, s.nodes...)
		s.nodes[0].SetLinkCheck(func(bridge.NodeID) bool { return true })
		s.nodes[1].SetLinkCheck(func(bridge.NodeID) bool { return false })
		s.hosts[2].Kill()
		s.await(10*time.Second, 2, s.nodes[1])
		if took := s.await(12*time.Second, 2, s.nodes[0]); took < 8*time.Second {
			t.Errorf("the linked node was removed after %v", took)
		}
	})
}

package serve

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/store/storetest"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/dialects/ahoy/client"
	"dragoman/e2e/testkit"
)

// newCluster starts the nodes of a cluster in this process.
func newCluster(t *testing.T, names ...string) (nodes []*Server) {
	t.Helper()
	return newClusterWith(t, func(*config.Config) {}, names...)
}

// newClusterWith is newCluster with a change to each node's configuration.
func newClusterWith(t *testing.T, change func(*config.Config), names ...string) (nodes []*Server) {
	t.Helper()
	url := storetest.URL(t)
	keys := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(keys, []byte(base64.StdEncoding.EncodeToString(make([]byte, 32))), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		c := free()
		c.Store.URL, c.Store.Key = bridge.Secret(url), "a key that all of them share"
		c.Rooms = []config.Room{{Name: "standup", Settings: bridge.Settings{Title: "Stand-up"}}}
		c.Drain = config.Drain{Timeout: time.Hour}
		c.Cluster.Node, c.Cluster.KeyFile, c.Cluster.Bind, c.Cluster.Link.Listen = name, keys, "127.0.0.1:0", "127.0.0.1:0"
		if len(nodes) > 0 {
			c.Cluster.Seeds = []string{nodes[0].Ports().Gossip}
		}
		change(&c)
		nodes = append(nodes, start(t, c))
	}
	for _, n := range nodes {
		wait(t, "all are linked", func() bool { return n.node.Stats().Links.Usable == len(names)-1 && !n.node.IsJoining() })
	}
	return nodes
}

func (s *Server) adminRequest(t *testing.T, method, path string, in, out any) int {
	t.Helper()
	body, err := json.Marshal(in)
	if err != nil {
		t.Fatal(err)
	}
	r, err := http.NewRequestWithContext(t.Context(), method, "http://"+s.Ports().Admin+"/api/v1/"+path, bytes.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/json")
	resp, err := httpOf(t).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if out != nil {
		if err := json.NewDecoder(resp.Body).Decode(out); err != nil {
			t.Fatalf("%s %s: %s: %v", method, path, resp.Status, err)
		}
	}
	return resp.StatusCode
}

// nodesByName returns the node's view of the cluster, by node name.
func (s *Server) nodesByName(t *testing.T) map[string]admin.Node {
	t.Helper()
	var got struct{ Nodes []admin.Node }
	s.adminRequest(t, "GET", "nodes", nil, &got)
	out := map[string]admin.Node{}
	for _, n := range got.Nodes {
		out[n.Name] = n
	}
	return out
}

func ahoy(s *Server) string { return "ws://" + s.Ports().HTTP + "/ahoy/" }

// TestCluster puts clients of three nodes in one room, and checks that every node reports the room's owner.
func TestCluster(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		nodes := newCluster(t, "n0", "n1", "n2")
		for i, n := range nodes {
			join(t, ahoy(n), "demo", fmt.Sprint("p", i))
		}
		var room admin.Room
		if status := nodes[1].adminRequest(t, "GET", "rooms/demo", nil, &room); status != 200 || len(room.Participants) != 3 || room.Node == "" {
			t.Errorf("%d: %+v", status, room)
		}
		for _, n := range nodes {
			list := n.nodesByName(t)
			if at := list[room.Node]; len(list) != 3 || !slices.Contains(at.Rooms, "demo") || at.State != "up" || !at.Answers {
				t.Errorf("%s: %+v", n.cfg.Cluster.Node, list)
			}
			if !list[n.cfg.Cluster.Node].Self {
				t.Error("a node's own entry does not have Self set")
			}
			// The configured room exists exactly once.
			wait(t, "one standup", func() bool {
				count := 0
				for _, at := range n.nodesByName(t) {
					for _, r := range at.Rooms {
						if r == "standup" {
							count++
						}
					}
				}
				return count == 1
			})
		}
		_, text := get(t, "http://"+nodes[0].Ports().Admin+"/metrics")
		for _, want := range []string{"dragoman_cluster_members 3", "dragoman_cluster_links 2"} {
			if !strings.Contains(text, want) {
				t.Errorf("the metrics have no %q", want)
			}
		}
		if err := nodes[0].node.Rekey(); err != nil {
			t.Error(err)
		}
		if status := nodes[0].adminRequest(t, "POST", "nodes/drain", admin.Drain{Node: "nobody", On: true}, nil); status != 404 {
			t.Errorf("draining an unknown node: status %d, want 404", status)
		}
	})
}

// TestNodeDrain starts and cancels the drain of a node through another node.
func TestNodeDrain(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		nodes := newCluster(t, "n0", "n1")
		ann := join(t, ahoy(nodes[0]), "demo", "Ann")
		join(t, ahoy(nodes[1]), "demo", "Ben")
		for _, on := range []bool{true, false, true} {
			if status := nodes[1].adminRequest(t, "POST", "nodes/drain", admin.Drain{Node: "n0", On: on}, nil); status != 204 {
				t.Fatalf("drain %v: %d", on, status)
			}
			wait(t, "the node drains", func() bool { return nodes[0].Draining() == on })
			want := map[bool]int{true: 503, false: 200}[on]
			wait(t, "readiness", func() bool { status, _ := get(t, "http://"+nodes[0].Ports().Admin+"/readyz"); return status == want })
			state := map[bool]string{true: "draining", false: "up"}[on]
			wait(t, "it is "+state, func() bool { return nodes[1].nodesByName(t)["n0"].State == state })
			if on {
				wait(t, "the rooms are elsewhere", func() bool { return slices.Contains(nodes[1].nodesByName(t)["n1"].Rooms, "demo") })
				ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
				c, err := client.Join(ctx, client.Config{URL: ahoy(nodes[0]), Dialer: dialerOf(t)}, client.Ticket{Room: "demo", Name: "Carla"})
				if err == nil {
					c.Close()
					t.Error("a draining node accepted a client")
				}
				cancel()
				// Dialects must still be able to open internal sessions for the clients that have joined.
				x, err := nodes[0].mounted.host.Join(t.Context(), bridge.JoinRequest{
					Room: "house", Create: &bridge.Spec{Keep: true, Settings: bridge.Settings{Unlisted: true}}, Kind: bridge.Service,
					Grant: bridge.Grant{Role: bridge.Speaker},
				})
				if err != nil {
					t.Fatalf("internal session of a dialect: %v", err)
				}
				if err := x.Leave(t.Context(), bridge.ByWish); err != nil {
					t.Error(err)
				}
			}
		}
		select {
		case <-ann.Done():
			t.Error("a client was disconnected before drain.timeout")
		default:
		}
	})
}

// TestDrainOrder checks that the clients that do not reconnect are disconnected last.
func TestDrainOrder(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		features := map[string]bridge.Features{"ahoy": bridge.NoReconnect, "nkmedia": bridge.NoReconnect}
		n := newCluster(t, "n0", "n1")[0]
		sessions := map[*bridge.Session]string{}
		for _, dialect := range []string{"ahoy", "spreed", "nkmedia", "k3k", "ahoy", "livekit", "nkmedia", "asn"} {
			x, err := n.mounted.host.Join(t.Context(), bridge.JoinRequest{Room: "demo", Create: &bridge.Spec{}, Dialect: dialect, Shows: features[dialect]})
			if err != nil {
				t.Fatal(err)
			}
			sessions[x] = dialect
		}
		ends := n.drainer.listClosers(t.Context(), false)
		for _, end := range ends[:len(ends)-4] {
			end()
		}
		for x, dialect := range sessions {
			if err := x.Do(t.Context(), bridge.RaiseHand{}); (err == nil) != (dialect == "ahoy" || dialect == "nkmedia") {
				t.Errorf("a command of %s before the last four are disconnected: %v", dialect, err)
			}
			_ = x.Leave(t.Context(), bridge.ByWish)
		}
	})
}

// TestLeave checks that a node that shuts down disconnects its clients and hands over its room.
func TestLeave(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		nodes := newCluster(t, "n0", "n1")
		ann := join(t, ahoy(nodes[0]), "demo", "Ann")
		ben := join(t, ahoy(nodes[1]), "demo", "Ben")
		ctx, signal := context.WithCancel(t.Context())
		over := make(chan error, 1)
		go func() { over <- nodes[0].Wait(ctx) }()
		signal()
		wait(t, "it drains", nodes[0].Draining)
		wait(t, "the room is elsewhere", func() bool { return slices.Contains(nodes[1].nodesByName(t)["n1"].Rooms, "demo") })
		nodes[0].Drain(false) // the final drain cannot be cancelled
		nodes[0].SkipDrain()
		select {
		case err := <-over:
			if err != nil {
				t.Error(err)
			}
		case <-time.After(testkit.Timeout):
			t.Fatal("the node did not stop")
		}
		<-ann.Done()
		var room admin.Room
		wait(t, "Ann is gone", func() bool {
			return nodes[1].adminRequest(t, "GET", "rooms/demo", nil, &room) == 200 && len(room.Participants) == 1 && room.Participants[0].Name == "Ben"
		})
		select {
		case <-ben.Done():
			t.Error("the client of the other node was disconnected too")
		default:
		}
		wait(t, "the node has left", func() bool { return len(nodes[1].nodesByName(t)) == 1 })
		join(t, ahoy(nodes[1]), "demo", "Ann again")
	})
}

// TestDrainTakesEffectInOrder checks that the last call wins, however quickly the calls follow each other.
func TestDrainTakesEffectInOrder(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := newCluster(t, "n0")[0]
		for i := range 200 {
			on := i%2 == 0
			s.Drain(on)
			if state := s.node.Gossip.Self().State.String(); s.Draining() != on || (state == "draining") != on {
				t.Fatalf("after Drain(%t) the node is %s, and Draining is %t", on, state, s.Draining())
			}
		}
	})
}

func TestANodeWithADifferentDatabaseIsUnready(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		old := newCluster(t, "old")[0]
		wait(t, "the node announces its database", func() bool { return old.node.Gossip.View().Nodes[0].Capacity.Known })
		added := newClusterWith(t, func(c *config.Config) { c.Cluster.Seeds = []string{old.Ports().Gossip} }, "new")[0]
		wait(t, "the fault is reported", func() bool {
			status, text := get(t, "http://"+added.Ports().Admin+"/readyz")
			return status == 503 && strings.Contains(text, "old uses a different database")
		})
		if _, text := get(t, "http://"+old.Ports().Admin+"/readyz"); text != "ok\n" || len(old.nodesByName(t)) != 1 {
			t.Errorf("the running node has noticed the new one: %s", text)
		}
	})
}

func TestNodesWithoutSeedsFindEachOther(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		for _, n := range newClusterWith(t, func(c *config.Config) { c.Cluster.Seeds = nil }, "a", "b") {
			if len(n.nodesByName(t)) != 2 {
				t.Errorf("nodes = %v", n.nodesByName(t))
			}
		}
	})
}

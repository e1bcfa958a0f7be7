package serve

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/clustertest"
	"dragoman/config"
	"dragoman/dialects/admin"
)

// freeze stalls all traffic between a node and the other nodes, as a stopped process does.
func freeze(t *testing.T, node *Server) {
	b := bubbleOf(t)
	frozen, _ := b.hosts.Load(node.nodeName())
	for _, other := range b.hosts.Range {
		if other != frozen {
			b.network.Cut(frozen.(*clustertest.Host), other.(*clustertest.Host))
			b.network.Cut(other.(*clustertest.Host), frozen.(*clustertest.Host))
		}
	}
}

func (s *Server) showRoom(t *testing.T, name string) (room admin.Room) {
	t.Helper()
	if status := s.adminRequest(t, "GET", "rooms/"+name, nil, &room); status != 200 {
		t.Fatalf("room %s: status %d", name, status)
	}
	return room
}

func TestViewsCoverTheCluster(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		nodes := newCluster(t, "n0", "n1", "n2")
		for i, n := range []*Server{nodes[1], nodes[2], nodes[2]} {
			join(t, ahoy(n), "demo", fmt.Sprint("on ", n.nodeName(), " ", i))
			n.taps.Failed("ahoy", netip.Addr{}, "Eve", "demo", fmt.Sprint("failure ", i))
			n.unsupported.Add("ahoy", "DANCE", "agent", time.Now())
			time.Sleep(time.Second) // virtual time
		}
		room := nodes[0].showRoom(t, "demo")
		for _, p := range room.Participants {
			if p.Node != p.Name[3:5] {
				t.Errorf("%q is shown on %q", p.Name, p.Node)
			}
		}
		clients := map[string]int{}
		for _, n := range room.Nodes {
			clients[n.Name] = n.Clients
			if n.Owner != (n.Name == room.Node) {
				t.Errorf("%+v, but the room runs on %q", n, room.Node)
			}
		}
		if room.Node == "" || clients["n0"] != 0 || clients["n1"] != 1 || clients["n2"] != 2 || len(room.Unanswered) > 0 {
			t.Errorf("the room on %q: %+v", room.Node, room.Placement)
		}

		var failures admin.FailureList
		nodes[0].adminRequest(t, "GET", "failures", nil, &failures)
		if all := failures.Failures; len(all) != 3 || all[0].Reason != "failure 2" || all[0].Node != "n2" || all[2].Node != "n1" {
			t.Errorf("failures: %+v", failures)
		}
		for query, count := range map[string]int64{"": 3, "?local=true": 1} {
			var report admin.UnsupportedReport
			nodes[1].adminRequest(t, "GET", "unsupported"+query, nil, &report)
			if len(report.Requests) != 1 || report.Requests[0].Count != count {
				t.Errorf("unsupported%s: %+v", query, report)
			}
		}

		nodes[0].adminRequest(t, "POST", "nodes/drain", admin.Drain{Node: "n2", On: true}, nil)
		if n := nodes[0].nodesByName(t)["n2"]; n.State != "draining" || n.Usage.Clients != 2 || time.Until(n.Usage.DrainEnds).Round(time.Minute) != time.Hour {
			t.Errorf("the draining node: %+v, %+v", n, n.Usage)
		}
	})
}

func TestRoomShowsTheNodesOfBreakoutRooms(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		nodes := newCluster(t, "n0", "n1")
		join(t, ahoy(nodes[1]), "demo", "Ann")
		if status := nodes[0].adminRequest(t, "POST", "rooms/demo/breakouts", map[string]any{"count": 1}, nil); status >= 300 {
			t.Fatalf("status %d", status)
		}
		wait(t, "Ann is in a breakout room", func() bool {
			return slices.ContainsFunc(nodes[0].showRoom(t, "demo").Participants, func(p admin.Participant) bool { return p.Group != "" })
		})
		if p := nodes[0].showRoom(t, "demo").Participants[0]; p.Node != "n1" {
			t.Errorf("%+v", p)
		}
	})
}

func TestPlayersCountAsClients(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := start(t, free())
		join(t, ahoy(s), "demo", "Ann")
		entry := bridge.NewParticipantID()
		for _, req := range []bridge.JoinRequest{
			{Room: "demo", Kind: bridge.Service, ListedAs: entry, Name: "hall", Grant: bridge.Grant{Role: bridge.Listener}},
			{Room: "demo", Kind: bridge.Service, ListedAs: entry, Name: "hall", Grant: bridge.Grant{Role: bridge.Listener}},
			bridge.ServiceRequest("demo", "admin"),
		} {
			if _, err := s.rooms.Join(t.Context(), req); err != nil {
				t.Fatal(err)
			}
		}
		if n := s.nodesByName(t)[s.nodeName()]; n.Usage == nil || n.Usage.Clients != 3 || !slices.Contains(n.Rooms, "demo") {
			t.Errorf("%+v, %+v", n, n.Usage)
		}
	})
}

// TestViewsNameAFrozenNode requests each view just after a node has frozen, when no other node knows that yet.
func TestViewsNameAFrozenNode(t *testing.T) {
	for _, path := range []string{"nodes", "rooms", "peerings", "clients", "failures", "unsupported", "traffic", "rooms/own", "rooms/frozen"} {
		t.Run(path, func(t *testing.T) {
			runVirtual(t, func(t *testing.T) {
				nodes := newCluster(t, "n0", "n1", "n2")
				for owner, alias := range map[string]string{"n0": "rooms/own", "n2": "rooms/frozen"} {
					for i := 0; path == alias; i++ {
						if name := fmt.Sprint("room", i); join(t, ahoy(nodes[1]), name, "Ann") != nil && nodes[1].showRoom(t, name).Node == owner {
							path = "rooms/" + name
						}
					}
				}
				freeze(t, nodes[2])
				var got struct {
					Unanswered []admin.Unanswered
					Error      struct{ Message string }
				}
				begin := time.Now()
				if path == "nodes" {
					all := nodes[0].nodesByName(t)
					got.Unanswered = []admin.Unanswered{{Node: "n2", Reason: all["n2"].Unanswered}}
					if all["n1"].Usage == nil || all["n2"].Answers || begin.Sub(all["n2"].LastContact) > 2*time.Second {
						t.Errorf("%+v", all)
					}
				} else {
					nodes[0].adminRequest(t, "GET", path, nil, &got)
				}
				named := len(got.Unanswered) == 1 && got.Unanswered[0].Node == "n2" && got.Unanswered[0].Reason == admin.NodeNotResponding
				if took := time.Since(begin); took > 3*time.Second || !named && !strings.Contains(got.Error.Message, "n2 does not respond") {
					t.Errorf("after %v: %+v", took, got)
				}
			})
		})
	}
}

func TestLostNodeStaysUntilForgotten(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		var later config.Config
		nodes := newClusterWith(t, func(c *config.Config) { later = *c }, "n0", "n1", "n2", "n3")
		if err := nodes[3].Close(); err != nil {
			t.Fatal(err)
		}
		host, _ := bubbleOf(t).hosts.Load("n2")
		host.(*clustertest.Host).Kill()
		killed := time.Now()
		time.Sleep(time.Minute) // virtual time
		later.Cluster.Node = "n4"
		added := start(t, later)
		wait(t, "the new node is linked to both others", func() bool { return added.node.Stats().Links.Usable == 2 })
		if all := added.nodesByName(t); all["n2"].State != admin.NodeLost {
			t.Errorf("the new node does not list the lost one: %+v", all)
		}
		all := nodes[0].nodesByName(t)
		if lost := all["n2"]; len(all) != 4 || lost.State != admin.NodeLost || lost.Answers || killed.Sub(lost.LastContact).Abs() > 3*time.Second {
			t.Errorf("%+v", all)
		}
		for node, want := range map[string]int{"n1": 404, "n2": 204, "n3": 404} {
			if status := added.adminRequest(t, "DELETE", "nodes/"+node, nil, nil); status != want {
				t.Errorf("forgetting %s: status %d, want %d", node, status, want)
			}
		}
		if all := nodes[1].nodesByName(t); len(all) != 3 {
			t.Errorf("%+v", all)
		}
	})
}

func TestWireOfAnotherNode(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		nodes := newClusterWith(t, func(c *config.Config) { c.Transcripts.Live = true }, "n0", "n1")
		for i, at := range nodes { // only one of two nodes dials the link
			other, room := nodes[1-i], fmt.Sprint("room", i)
			ann := join(t, ahoy(at), room, "Ann")
			url := "http://" + other.Ports().Admin + "/api/v1/participants/" + other.showRoom(t, room).Participants[0].ID + "/wire"
			open := func() (*http.Response, *bufio.Scanner) {
				response, err := httpOf(t).Get(url)
				if err != nil || response.StatusCode != http.StatusOK {
					t.Fatal(response, err)
				}
				return response, bufio.NewScanner(response.Body)
			}
			response, lines := open()
			time.Sleep(time.Hour) // virtual time; a quiet view has no timeout
			if err := ann.Say(t.Context(), "hello"); err != nil {
				t.Fatal(err)
			}
			for !strings.Contains(lines.Text(), "CHAT") {
				if !lines.Scan() {
					t.Fatal("the view has ended before the chat message")
				}
			}
			response.Body.Close()
			wait(t, "closing the view stops the tap", func() bool { return at.taps.Stats().Running == 0 })

			response, lines = open()
			ann.Close()
			for lines.Scan() {
				if strings.Contains(lines.Text(), `"error"`) {
					t.Error(lines.Text())
				}
			}
			response.Body.Close()
			if status, text := get(t, url); status != 404 || !strings.Contains(text, "not connected to any node") {
				t.Errorf("%d %s", status, text)
			}
		}
	})
}

func TestRequestsThatANodesFailureInterruptsFail(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		nodes := newClusterWith(t, func(c *config.Config) { c.Transcripts.Live = true }, "n0", "n1")
		join(t, ahoy(nodes[1]), "demo", "Ann")
		wire, err := httpOf(t).Get("http://" + nodes[0].Ports().Admin + "/api/v1/participants/" + nodes[0].showRoom(t, "demo").Participants[0].ID + "/wire")
		if err != nil {
			t.Fatal(err)
		}
		defer wire.Body.Close()
		freeze(t, nodes[1])
		if status := nodes[0].adminRequest(t, "DELETE", "nodes/other", nil, nil); status != http.StatusServiceUnavailable {
			t.Errorf("forgetting a node while another is silent: status %d, want 503", status)
		}
		if _, err := io.ReadAll(wire.Body); err == nil {
			t.Error("the view of the frames has ended as if the client had left")
		}
	})
}

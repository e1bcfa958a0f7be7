package serve

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/load"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/dialects/ahoy/client"
	"dragoman/e2e/driver"
	"dragoman/media/synth"
)

// limited gives a node 1000 connections, of which AddLoad can occupy some.
func limited(c *config.Config) { c.Limits.Connections, c.Admin.AgentListen = 1000, "127.0.0.1:0" }

type endlessListener struct{ net.Listener }

func (endlessListener) Accept() (net.Conn, error) { return &net.TCPConn{}, nil }

// AddLoad adds to the load of a limited node, and announces the result.
func (s *Server) AddLoad(percent int) {
	for range 10 * percent {
		s.slots.Limit(endlessListener{}).Accept()
	}
	s.monitor.gossipLoad(s.monitor.load.Status())
}

// balancerView returns the statuses of /readyz and /loadz, and the line for HAProxy.
func (s *Server) balancerView(t *testing.T) (ready, loadz int, agent string) {
	t.Helper()
	ready, _ = get(t, "http://"+s.Ports().Admin+"/readyz")
	loadz, _ = get(t, "http://"+s.Ports().Admin+"/loadz")
	c, err := dialOf(t)(t.Context(), "tcp", s.Ports().Agent)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	line, err := io.ReadAll(c)
	if err != nil {
		t.Fatal(err)
	}
	return ready, loadz, string(line)
}

func (s *Server) expectView(t *testing.T, ready, loadz int, agent string) {
	t.Helper()
	if r, l, a := s.balancerView(t); r != ready || l != loadz || !strings.HasPrefix(a, agent) {
		t.Errorf("/readyz %d, /loadz %d, agent %q; want %d, %d, %q", r, l, a, ready, loadz, agent)
	}
}

// upgradeStatus opens a WebSocket as a proxy that can retry does.
func upgradeStatus(t *testing.T, s *Server) int {
	t.Helper()
	ws, r, err := dialerOf(t).DialContext(t.Context(), ahoy(s), http.Header{retryHeader: {"1"}})
	if r == nil {
		t.Fatal(err)
	}
	r.Body.Close()
	if ws != nil {
		ws.Close()
	}
	return r.StatusCode
}

func refusalOf(t *testing.T, s *Server, room, name string) client.Refusal {
	t.Helper()
	c, err := client.Join(t.Context(), client.Config{URL: ahoy(s), Dialer: dialerOf(t)}, client.Ticket{Room: room, Name: name, Create: !s.Draining()})
	r, ok := errors.AsType[*client.Refusal](err)
	if !ok {
		if c != nil {
			c.Close()
		}
		t.Fatalf("%s is not refused in %s: %v", name, room, err)
	}
	return *r
}

func TestABusyNodeRefusesNewMeetingsInEveryDialect(t *testing.T) {
	c := free()
	limited(&c)
	s := startReloadable(t, &c)
	join(t, ahoy(s), "daily", "Ann")
	s.AddLoad(80)
	for _, d := range driver.Dialects() {
		before := s.monitor.load.Refusals().Busy
		p := d.New(driver.Options{Addr: s.Ports().HTTP, Path: "/" + d.Name, Name: "Ben", Media: synth.Config{Sparse: true, FewCodecs: true}})
		err := p.Join(t.Context(), "new-"+d.Name, bridge.NoRole)
		if err == nil && d.JoinsByMedia {
			err = p.Publish(t.Context(), bridge.Camera)
		}
		p.Close()
		want := map[string]string{"ahoy": "503", "asn": "503", "nkmedia": "300001", "k3k": "1013", "livekit": "503", "spreed": "unknown"}[d.Name]
		if r, ok := errors.AsType[*driver.Refused](err); !ok || r.Code != want || s.monitor.load.Refusals().Busy == before {
			t.Errorf("%s: %v, want the refusal %s", d.Name, err, want)
		}
	}
	join(t, ahoy(s), "daily", "Carla")
	s.AddLoad(15)
	if r := refusalOf(t, s, "daily", "Dan"); r.Status != 503 {
		t.Errorf("a late joiner at a full node: %+v", r)
	}
	join(t, ahoy(s), "daily", "Ann")
	s.expectView(t, 200, 200, "ready ") // there is no other node

	c.Load.Busy, c.Load.Full = 1, 1
	if _, err := s.Reload(t.Context()); err != nil {
		t.Fatal(err)
	}
	join(t, ahoy(s), "other", "Dan")
}

func TestABusyNodeSendsClientsToAnEmptierOne(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		nodes := newClusterWith(t, func(c *config.Config) {
			limited(c)
			c.Load.NodeURL = "https://" + c.Cluster.Node + ".example.org/"
		}, "n0", "n1")
		busy, other := nodes[0], nodes[1]
		join(t, ahoy(other), "daily", "Ann")
		busy.AddLoad(80)
		wait(t, "the other node is known", busy.monitor.hasBetterNode)
		wait(t, "the level is gossiped", func() bool { return other.nodesByName(t)["n0"].Level == "busy" })
		busy.expectView(t, 200, 503, "drain\n")
		other.expectView(t, 200, 200, "ready 100%\n")
		if a, b := upgradeStatus(t, busy), upgradeStatus(t, other); a != 503 || b != 101 {
			t.Errorf("WebSockets of a proxy that retries: %d and %d", a, b)
		}
		if r := refusalOf(t, busy, "daily", "Ben"); r.Status != 302 || r.URL != "wss://n1.example.org/ahoy/" {
			t.Errorf("Ahoy: %+v", r)
		}
		if _, text := get(t, "http://"+busy.Ports().HTTP+"/asn/controller/client/ucws?ucsid=local"); !strings.Contains(text, `"https://n1.example.org/asn"`) {
			t.Errorf("asn: %s", text)
		}

		other.AddLoad(80)
		wait(t, "both are busy", func() bool { return !busy.monitor.hasBetterNode() })
		busy.expectView(t, 200, 200, "ready ")
		if status := upgradeStatus(t, busy); status != 101 {
			t.Errorf("a WebSocket while all nodes are busy: %d", status)
		}
		join(t, ahoy(busy), "daily", "Ben")
		if r := refusalOf(t, busy, "new", "Carla"); r.Status != 503 {
			t.Errorf("a new meeting while all nodes are busy: %+v", r)
		}

		busy.Drain(true)
		busy.expectView(t, 503, 503, "drain\n")
		if r := refusalOf(t, busy, "daily", "Dan"); r.Status != 302 {
			t.Errorf("a draining node: %+v", r)
		}
	})
}

func TestCPUIsMeasured(t *testing.T) {
	c := free()
	c.Load.Cores = 1e-9
	s := start(t, c)
	wait(t, "the node is full", func() bool {
		var l admin.Load
		_, text := get(t, "http://"+s.Ports().Admin+"/loadz")
		return json.Unmarshal([]byte(text), &l) == nil && l.Level == load.Full.String() && l.CPU > 1
	})
}

// withoutStore returns a copy of a server that sees a database outage of a given age. The real health check would
// overwrite it.
func withoutStore(s *Server, age time.Duration) *monitor {
	db := &database{DB: s.db.DB, health: dbHealth{err: bridge.Errorf(bridge.Unavailable, "the database did not answer in time"), since: time.Now().Add(-age)}}
	m := &monitor{env: s.env, db: db, rooms: s.rooms, node: s.node, drainer: s.drainer, load: s.monitor.load}
	m.updateFitness(db.health.since)
	m.updateFitness(time.Now())
	return m
}

func TestReadinessOfOneNodeWithoutTheStore(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		s := start(t, free())
		if withoutStore(s, time.Minute).checkReady() == nil {
			t.Error("a node that can serve nothing is ready")
		}
		join(t, ahoy(s), "daily", "Ann")
		if cut := withoutStore(s, time.Minute); cut.checkReady() != nil || len(cut.degraded()) != 1 {
			t.Errorf("with a meeting: %v, %q", cut.checkReady(), cut.degraded())
		}
	})
}

func TestReadinessOfAClusterWithoutTheStore(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		nodes := newCluster(t, "n0", "n1")
		wait(t, "the other node is known", func() bool { return len(nodes[0].monitor.otherNodes()) == 1 })
		if err := withoutStore(nodes[0], 0).checkReady(); err != nil {
			t.Errorf("before the other node can have noticed the outage: %v", err)
		}
		createRooms := func(prefix string) {
			for i := range 20 {
				noError(t, nodes[1].node.Create(t.Context(), bridge.Spec{ID: bridge.RoomID(fmt.Sprint(prefix, i))}))
			}
		}
		wait(t, "the first node is known", nodes[1].node.HasOtherNodes)
		createRooms("before")
		if len(nodes[0].rooms.Rooms()) == 0 {
			t.Fatal("a healthy node got no room")
		}
		cut := withoutStore(nodes[0], time.Minute)
		wait(t, "the rooms have moved", func() bool { return len(nodes[0].rooms.Rooms()) == 0 && !nodes[1].node.HasOtherNodes() })
		createRooms("during")
		if rooms := nodes[0].rooms.Rooms(); len(rooms) > 0 {
			t.Errorf("the node without the database runs %v", rooms)
		}
		join(t, ahoy(nodes[0]), "before0", "Ann")
		if cut.checkReady() == nil {
			t.Error("the node is ready although only the other node has the database")
		}
		if err := nodes[1].db.DB.Close(); err != nil {
			t.Fatal(err)
		}
		wait(t, "the node is ready because no node has the database", func() bool {
			cut.updateFitness(time.Now())
			return cut.checkReady() == nil && nodes[1].node.HasOtherNodes()
		})
		if status, text := get(t, "http://"+nodes[1].Ports().Admin+"/readyz"); status == 200 && !strings.Contains(text, "degraded: ") {
			t.Errorf("/readyz hides the outage: %s", text)
		}
	})
}

func TestLoadLogKeepsItsSeverity(t *testing.T) {
	for was, want := range map[load.Level]string{load.Open: "WARN", load.Full: "INFO"} {
		var out bytes.Buffer
		logLoadChange(slog.New(slog.NewJSONHandler(&out, nil)), was, load.Status{Level: load.Busy})
		var line struct{ Level, Load string }
		if err := json.Unmarshal(out.Bytes(), &line); err != nil || line.Level != want || line.Load != "busy" {
			t.Errorf("%s: %v", &out, err)
		}
	}
}

func TestIdleConnectionsDoNotFillANode(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		c := free()
		c.Limits.Connections = 4
		s := start(t, c)
		for i := range 8 {
			browser := &http.Client{Transport: &http.Transport{DialContext: dialOf(t)}}
			defer browser.CloseIdleConnections()
			r, err := browser.Get("http://" + s.Ports().HTTP + WhoamiPath)
			if err != nil || r.StatusCode != http.StatusOK {
				t.Fatalf("request %d: %v, %v", i, r, err)
			}
			io.Copy(io.Discard, r.Body)
			r.Body.Close()
			wait(t, "the connection is idle", func() bool { return s.monitor.load.Status().Connections == 0 })
		}
		join(t, ahoy(s), "daily", "Ann")
		wait(t, "only the WebSocket counts", func() bool { return s.slots.Count() == 1 })
	})
}

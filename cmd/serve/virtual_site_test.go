package serve

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/bridge/gate"
	"dragoman/bridge/store"
	"dragoman/bridge/store/storetest"
	"dragoman/cluster"
	"dragoman/cluster/clustertest"
	"dragoman/cluster/link"
	"dragoman/cluster/membership"
	"dragoman/config"
	"dragoman/media"
)

const (
	virtualAdminKey = "the admin key of a virtual site"
	// virtualFailover covers the detection of a dead node and the grace period of its participants.
	virtualFailover = 15 * time.Second
)

// virtualSite runs servers on one store in virtual time. They have the real rooms, reload, drain, federation and admin
// API, but no sockets, media or dialects. Clients join through access.Host, as dialects do.
type virtualSite struct {
	*testing.T
	cfg     config.Config        // read at each start and reload
	network *clustertest.Network // nil: a single node
	latency time.Duration        // of the links between nodes
	nodes   []*virtualNode       // the running ones
	clients []*virtualClient
	stopped sync.Map // of bridge.NodeID
}

type virtualNode struct {
	*Server
	site    *virtualSite
	machine *clustertest.Host
}

func runVirtualSite(t *testing.T, clustered bool, test func(*virtualSite)) {
	cfg := free()
	cfg.Store.URL, cfg.Store.Key = bridge.Secret(storetest.URL(t)), "a key that all of them share"
	cfg.Admin.Keys = []config.AdminKey{{Name: "test", Key: virtualAdminKey}}
	cfg.History.Retention, cfg.Drain = 0, config.Drain{Timeout: time.Second}
	synctest.Test(t, func(t *testing.T) {
		v := &virtualSite{T: t, cfg: cfg}
		if clustered {
			v.network = clustertest.New(1)
		}
		defer func() {
			v.crash(v.nodes...)
			time.Sleep(time.Minute) // virtual time, for the last gossip probes
		}()
		test(v)
	})
}

func (v *virtualSite) must(err error) {
	if v.Helper(); err != nil {
		v.Fatal(err)
	}
}

func (v *virtualSite) readConfig() (config.Config, error) {
	cfg := v.cfg
	cfg.Rooms = slices.Clone(cfg.Rooms)
	return cfg, nil
}

// launch starts a node, and does not wait for its links.
func (v *virtualSite) launch() *virtualNode {
	cfg, _ := v.readConfig()
	s, err := New(cfg, Options{Version: "test", Read: v.readConfig})
	v.must(err)
	s.mounted = new(mountedDialects)
	n := &virtualNode{Server: s, site: v}
	v.must(s.start(v.Context(), []service{
		n.openStore, startBudgets, openWebhooks, openHistory, startRoomsWithoutMedia, n.joinCluster, startFederation,
		startDrainer, startConfiguredRooms, startAccess, startAdmin,
	}))
	v.nodes = append(v.nodes, n)
	return n
}

func (v *virtualSite) startNode() *virtualNode {
	n := v.launch()
	v.pass(3 * time.Second)
	if n.node != nil && n.node.Stats().Links.Usable != len(v.nodes)-1 {
		v.Fatal("the new node is not linked to all others")
	}
	return n
}

func startRoomsWithoutMedia(ctx context.Context, s *Server) error {
	s.engine = new(media.Engine)
	defer func() { s.engine = nil }()
	return startRooms(ctx, s)
}

// openStore replaces startStore, whose fallback would probe the simulated addresses on the real network.
func (n *virtualNode) openStore(ctx context.Context, s *Server) (err error) {
	if s.db, err = openStore(ctx, s.env); err != nil {
		return err
	}
	s.life.onClose(func(context.Context) error { return s.db.Close() })
	s.db.fallback = store.NewFallback(s.db.DB, store.FallbackConfig{
		Rooms: func() []bridge.RoomID { return append(s.rooms.Rooms(), s.node.JoinedRooms()...) },
		Down:  func() bool { return false },
		Peers: n.listPeers,
		Stopped: func(_ context.Context, p store.Peer) bool {
			_, stopped := n.site.stopped.Load(p.ID)
			return stopped
		},
		Request: func(ctx context.Context, node bridge.NodeID, request []byte) ([]byte, error) {
			return s.node.ReportOf(ctx, node, string(request))
		},
	})
	s.db.revoked = gate.NewRevocations(func() gate.TicketStore { return s.db.fallback.Revocations() }, s.log)
	return nil
}

func (n *virtualNode) listPeers() (peers []store.Peer) {
	if n.node == nil {
		return nil
	}
	for _, other := range n.node.Gossip.View().Nodes {
		if other.ID != n.node.Self() {
			peers = append(peers, store.Peer{ID: other.ID})
		}
	}
	return peers
}

// joinCluster is startCluster on the in-memory network.
func (n *virtualNode) joinCluster(_ context.Context, s *Server) error {
	if n.site.network == nil {
		return nil
	}
	n.machine = n.site.network.Host()
	name, keys := fmt.Sprint("n", n.machine.Addr.As4()[3]), []membership.Key{clustertest.Key()}
	for _, other := range n.site.nodes {
		s.cfg.Cluster.Seeds = append(s.cfg.Cluster.Seeds, other.machine.Addr.String())
	}
	identity, err := link.FromKeys(name, keys)
	if err != nil {
		return err
	}
	gossip, err := membership.NewGossip(membership.GossipConfig{
		Cluster: s.cfg.Cluster.Name, Node: name, Keys: keys, Seeds: s.cfg.Cluster.Seeds, Version: s.version,
		Link: n.machine.At(clustertest.LinkPort), Transport: n.machine.Gossip(), Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	latency := n.site.latency
	s.node = &cluster.Running{Gossip: gossip, Host: cluster.New(cluster.Config{
		Local: s.rooms, Members: gossip, Identity: identity, Listener: n.machine.Listen(clustertest.LinkPort), Log: s.log,
		Report: func(_ context.Context, topic string) ([]byte, error) { return s.db.fallback.Respond([]byte(topic)) },
		Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			c, err := n.machine.Dial(ctx, addr)
			return delayedConn{c, latency}, err
		},
	})}
	s.life.onStop(func(context.Context) error {
		s.node.Close()
		return gossip.Close()
	})
	return nil
}

type delayedConn struct {
	net.Conn
	latency time.Duration
}

func (c delayedConn) Read(p []byte) (int, error) {
	defer time.Sleep(c.latency) // virtual time
	return c.Conn.Read(p)
}

// crash stops nodes without a last write or message.
func (v *virtualSite) crash(nodes ...*virtualNode) {
	synctest.Wait()
	for _, n := range nodes {
		n.db.DB.Close()
		if n.node != nil {
			n.machine.Kill()
			n.node.Close()
			v.stopped.Store(n.node.Self(), true)
		}
	}
	for _, n := range slices.Clone(nodes) {
		n.Close()
		v.removeNode(n)
	}
}

// shutDown stops a single node as SIGTERM does.
func (v *virtualSite) shutDown(n *virtualNode) {
	ctx, cancel := context.WithCancel(v.Context())
	cancel()
	v.must(n.Wait(ctx))
	v.removeNode(n)
}

func (v *virtualSite) removeNode(n *virtualNode) {
	v.nodes = slices.DeleteFunc(v.nodes, func(o *virtualNode) bool { return o == n })
	for _, c := range v.clients {
		if c.node == n {
			c.leave()
		}
	}
}

// interruptStore makes the queries of all nodes fail, by renaming the tables.
func (v *virtualSite) interruptStore() (repair func()) {
	db, err := sql.Open("sqlite", strings.TrimPrefix(string(v.cfg.Store.URL), "sqlite:"))
	v.must(err)
	v.Cleanup(func() { db.Close() })
	var tables string
	synctest.Wait()
	v.must(db.QueryRow(`SELECT group_concat(name, ' ') FROM sqlite_master WHERE type = 'table' AND name NOT LIKE 'sqlite%'`).Scan(&tables))
	rename := func(from, to string) {
		synctest.Wait()
		for table := range strings.FieldsSeq(tables) {
			_, err := db.Exec("ALTER TABLE " + from + table + " RENAME TO " + to + table)
			v.must(err)
		}
	}
	rename("", "hidden_")
	return func() { rename("hidden_", "") }
}

// pass advances the time while the clients read their events.
func (v *virtualSite) pass(d time.Duration) {
	const steps = 10
	for range steps {
		time.Sleep(d / steps) // virtual time
		synctest.Wait()
		for _, c := range v.clients {
			c.read()
		}
		v.clients = slices.DeleteFunc(v.clients, func(c *virtualClient) bool { return c.gone })
	}
}

// call sends a request to the admin API.
func (n *virtualNode) call(method, path string, in, out any) error {
	body, _ := json.Marshal(in)
	q, w := httptest.NewRequest(method, "http://localhost/api/v1/"+path, bytes.NewReader(body)), httptest.NewRecorder()
	q.Header.Set("Authorization", "Bearer "+virtualAdminKey)
	q.Header.Set("Content-Type", "application/json")
	n.admin.handler.ServeHTTP(w, q)
	if w.Code >= http.StatusBadRequest {
		return fmt.Errorf("%s %s: %d %s", method, path, w.Code, w.Body)
	}
	if out == nil {
		return nil
	}
	return json.Unmarshal(w.Body.Bytes(), out)
}

// preferOldestNode announces loads by which new rooms open on the oldest running node.
func (v *virtualSite) preferOldestNode() {
	for i, n := range v.nodes {
		n.node.Gossip.SetLoad(uint8(100 * i))
	}
	v.pass(6 * time.Second)
}

func (n *virtualNode) runs(room bridge.RoomID) bool { return slices.Contains(n.rooms.Rooms(), room) }

// virtualClient is a session, and the room as its events describe it.
type virtualClient struct {
	*bridge.Session
	node *virtualNode
	view *bridgetest.View
	gone bool
}

func (n *virtualNode) join(req bridge.JoinRequest) (*virtualClient, error) {
	s, err := n.access.Join(n.site.Context(), req)
	if err != nil {
		return nil, err
	}
	c := &virtualClient{Session: s, node: n, view: bridgetest.NewView(s.At)}
	c.view.KeepChat = bridge.MaxKeepChat
	c.view.Hidden = func(bridge.ParticipantID) bool { return true } // the authors of stored messages may have left
	n.site.clients = append(n.site.clients, c)
	return c, nil
}

func (c *virtualClient) read() {
	if c.gone {
		return
	}
	v := c.node.site
	events, lost := c.Drain(v.Context())
	for _, e := range events {
		if err := c.view.Apply(e); err != nil {
			v.Errorf("%s in %s received %T: %v", c.At.Self.Name, c.At.Room.ID, e, err)
		}
	}
	if lost != nil {
		c.leave()
	}
}

// leave ends the session as a closed tab does.
func (c *virtualClient) leave() {
	if c != nil && !c.gone {
		c.gone = true
		c.Leave(c.node.site.Context(), bridge.ByWish)
	}
}

func (c *virtualClient) chatText() string {
	var texts []string
	for _, said := range c.view.Chat {
		texts = append(texts, said.Text)
	}
	return strings.Join(texts, ", ")
}

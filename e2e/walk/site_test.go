package walk

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/cluster"
	"dragoman/config"
	"dragoman/dialects/ahoy/client"
	"dragoman/e2e/dialecttest"
	"dragoman/e2e/node"
)

const (
	roomName          = "weekly"
	moderatorPassword = "for moderators only"
	siteHost          = "dragoman.test"
)

// site is one node or a cluster, with one store and one configured room.
type site struct {
	t       *testing.T
	log     *slog.Logger
	virtual *node.Virtual
	spec    config.Room
	edits   []func(*config.Config)
	store   *database
	engine  engine
	cluster func(seeds ...*node.Node) cluster.Settings // nil: a single node
	slots   []atomic.Pointer[server]                   // nil while that node is down

	loginLife time.Duration
}

// server is a node, and the connections of its clients.
type server struct {
	*node.Node
	rooms bridge.Host
	conns lines
}

func startSite(t *testing.T, p plan, log *slog.Logger, edits []func(*config.Config)) *site {
	s := &site{t: t, log: log, edits: edits, store: newDatabase(t), virtual: node.NewVirtual(t), slots: make([]atomic.Pointer[server], 1)}
	s.virtual.Media = &s.engine
	s.spec = config.Room{Name: roomName, Secrets: config.Secrets{Moderator: moderatorPassword}}
	s.spec.WaitingRoom = p.has(withWaitingRoom)
	s.loginLife = 24 * time.Hour
	if p.has(withExpiry) {
		s.loginLife = shortLoginLife
	}
	if p.has(withKeptChat) {
		s.spec.KeepChat = 100
	}
	if p.has(withCluster) {
		s.slots, s.cluster = make([]atomic.Pointer[server], 3), node.ClusterSettings(t)
	}
	s.repair()
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// findNode returns the first node from a slot on that accepts clients, as a load balancer does. It may return nil.
func (s *site) findNode(slot int) *server {
	for i := range s.slots {
		if n := s.slots[(slot+i)%len(s.slots)].Load(); n != nil && !n.Draining() {
			return n
		}
	}
	return nil
}

// repair ends an outage of the store, and replaces the nodes that have stopped.
func (s *site) repair() {
	s.store.down.Store(false)
	for i := range s.slots {
		if s.slots[i].Load() == nil {
			s.slots[i].Store(s.startNode())
		}
	}
}

func (s *site) configure(c *config.Config) {
	c.Store.URL, c.Store.Key, c.Rooms = bridge.Secret(s.store.url), dialecttest.Key, []config.Room{s.spec}
	c.History.Retention, c.Transcripts.Live = 0, false
	c.Lobby.LoginLife = s.loginLife
	if s.cluster != nil {
		c.Cluster = s.cluster(s.listNodes()...)
	}
	for _, edit := range s.edits {
		edit(c)
	}
}

func (s *site) listNodes() (all []*node.Node) {
	for i := range s.slots {
		if n := s.slots[i].Load(); n != nil {
			all = append(all, n.Node)
		}
	}
	return all
}

func (s *site) startNode() *server {
	o := node.Options{Config: s.configure, Log: s.log}
	if *trace {
		o.Tap = frameLog{s.log}
	}
	n := s.virtual.Start(s.t, o)
	s.store.addUser(n.Internals().DB)
	node.WaitForLinks(s.t, append(s.listNodes(), n))
	return &server{Node: n, rooms: n.Internals().Rooms}
}

// drain stops a node as SIGTERM does.
func (s *site) drain(slot int) {
	signalled, signal := context.WithCancel(s.t.Context())
	signal()
	n, stopped := s.slots[slot].Load(), make(chan error)
	go func() { stopped <- n.Wait(signalled) }()
	s.expectRefusal(n, "another meeting")
	if s.cluster != nil && !s.store.down.Load() { // the last usable node keeps its meetings open
		s.expectRefusal(n, roomName)
	}
	<-stopped // with an error during an outage
	s.crash(slot)
}

// expectRefusal joins at a draining node, as a client does before the load balancer has noticed the drain.
func (s *site) expectRefusal(n *server, room string) {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Second)
	defer cancel()
	addr, path := n.Place("ahoy")
	cfg := client.Config{URL: "ws://" + addr + path + "/", Dialer: &websocket.Dialer{NetDialContext: s.virtual.Outside.DialContext}}
	if c, err := client.Join(ctx, cfg, client.Ticket{Room: room, Name: "latecomer", Create: room != roomName}); err == nil {
		c.Close()
		s.t.Errorf("a draining node has admitted a client to %q", room)
	}
}

// crash stops a node without a last write or frame.
func (s *site) crash(slot int) {
	synctest.Wait()
	n := s.slots[slot].Swap(nil)
	if n == nil {
		return
	}
	conns := n.conns.list()
	for _, l := range conns {
		l.setStalled(true)
	}
	s.virtual.Crash(n.Node)
	for _, l := range conns {
		l.reset()
	}
}

func (s *site) close() {
	for i := range s.slots {
		s.crash(i)
	}
}

// pass advances the virtual time, and waits until all goroutines are blocked.
func pass(d time.Duration) {
	time.Sleep(d) // virtual time
	synctest.Wait()
}

package walk

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/access"
	"dragoman/bridge/gate"
	"dragoman/bridge/store"
	"dragoman/cluster"
	"dragoman/cluster/clustertest"
	"dragoman/cluster/membership"
	"dragoman/dialects"
	"dragoman/dialects/all"
	"dragoman/dialects/livekit"
	"dragoman/dialects/lobby/meeting"
	"dragoman/e2e/dialecttest"
	"dragoman/e2e/memnet"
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
	spec    bridge.Spec
	store   *database
	engine  engine
	cluster *clustertest.Cluster   // nil: a single node
	next    bridge.LocalConfig     // of the node that starts next
	slots   []atomic.Pointer[node] // nil while that node is down
	stopped sync.Map               // of bridge.NodeID
}

// node has the parts of cmd/serve that signalling uses.
type node struct {
	db       *store.DB
	fallback *store.Fallback
	local    *bridge.Local
	member   *clustertest.Node // nil without a cluster
	rooms    bridge.Host
	listener *memnet.Listener
	conns    lines
	draining atomic.Bool
	cancel   context.CancelFunc
}

func startSite(t *testing.T, p plan, log *slog.Logger) *site {
	s := &site{t: t, log: log, store: newDatabase(t), slots: make([]atomic.Pointer[node], 1)}
	s.spec = bridge.Spec{
		ID: roomName, Keep: true, Secrets: map[bridge.Role]bridge.Secret{bridge.Moderator: moderatorPassword},
		Settings: bridge.Settings{Default: bridge.Speaker, WaitingRoom: p.has(withWaitingRoom)},
	}
	if p.has(withKeptChat) {
		s.spec.KeepChat = 100
	}
	if p.has(withCluster) {
		s.slots = make([]atomic.Pointer[node], 3)
		s.cluster, _ = clustertest.NewCluster(0, log, func() bridge.LocalConfig { return s.next })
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

// FindSpec implements access.Configured.
func (s *site) FindSpec(_ context.Context, id bridge.RoomID) *bridge.Spec {
	if id != roomName {
		return nil
	}
	return new(s.spec)
}

// CheckName implements access.Configured.
func (*site) CheckName(context.Context, bridge.RoomID) error { return nil }

// Enforce implements access.Configured.
func (*site) Enforce(_ context.Context, running bridge.Info) (bridge.Info, error) {
	return running, nil
}

// IsRemoved implements access.Configured.
func (*site) IsRemoved(context.Context, bridge.Info) bool { return false }

// List implements access.Configured.
func (s *site) List() []bridge.Info { return []bridge.Info{s.spec.Info()} }

// findNode returns the first node from a slot on that accepts clients, as a load balancer does. It may return nil.
func (s *site) findNode(slot int) *node {
	for i := range s.slots {
		if n := s.slots[(slot+i)%len(s.slots)].Load(); n != nil && !n.draining.Load() {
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

func (s *site) startNode() *node {
	db, err := store.Open(s.t.Context(), store.Config{URL: s.store.url, Key: dialecttest.Key})
	s.must(err)
	s.store.addUser(db)
	ctx, cancel := context.WithCancel(context.Background())
	n := &node{db: db, cancel: cancel, listener: memnet.NewListener(&net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 80}, 0)}
	n.fallback = store.NewFallback(db, store.FallbackConfig{
		Rooms: n.listRooms, Peers: n.listPeers, Down: s.store.down.Load,
		Stopped: func(_ context.Context, p store.Peer) bool {
			_, stopped := s.stopped.Load(p.ID)
			return stopped
		},
		Request: func(ctx context.Context, id bridge.NodeID, request []byte) ([]byte, error) {
			return n.member.ReportOf(ctx, id, string(request))
		},
	})
	s.startRooms(n)
	_ = n.rooms.Create(ctx, s.spec) // it may run on another node
	revocations := gate.NewRevocations(func() gate.TicketStore { return n.fallback.Revocations() }, s.log)
	server := &http.Server{Handler: s.mountDialects(n, revocations), BaseContext: func(net.Listener) context.Context { return ctx }}
	go server.Serve(n.listener)
	go revocations.Run(ctx)
	go func() {
		for bridge.Sleep(ctx, time.Second) {
			_ = n.fallback.Refresh(ctx) // fails during an outage
		}
	}()
	return n
}

func (s *site) startRooms(n *node) {
	s.next = bridge.LocalConfig{
		Media: &s.engine, History: n.db.History(), Checkpoints: n.db.Checkpoints(), Invite: access.CheckInvite(n.fallback), Log: s.log,
	}
	if s.cluster == nil {
		n.local = bridge.NewLocal(s.next)
		n.rooms = n.local
		return
	}
	member, err := s.cluster.AddWith(func(c *membership.GossipConfig) {
		if seed := s.findNode(0); seed != nil {
			c.Seeds = []string{seed.member.Machine.Addr.String()}
		}
	}, func(c *cluster.Config) {
		c.Report = func(_ context.Context, topic string) ([]byte, error) { return n.fallback.Respond([]byte(topic)) }
	})
	s.must(err)
	n.member, n.local, n.rooms = member, member.Local, member
	s.must(s.cluster.Settle(time.Minute))
}

func (s *site) mountDialects(n *node, revocations *gate.Revocations) http.Handler {
	host := access.New(access.Config{
		Rooms: n.rooms, Local: n.local, Store: n.fallback, Revocations: revocations, Configured: s,
	})
	n.local.SetArrivalPolicy(func(context.Context, bridge.Arrival, bridge.StandingFunc) (func(bool), error) {
		if n.draining.Load() {
			return nil, bridge.ErrDraining
		}
		return func(bool) {}, nil
	})
	s.must(host.SetAPIKeys(s.t.Context(), []string{liveKitKey}))
	env := dialects.Env{
		Host: host, Gate: gate.AllowAll{}, Login: gate.DevIdentity{}, Dev: true, Store: n.fallback, Revocations: revocations, Log: s.log,
		IDs: dialects.NewIDs([]byte(dialecttest.Key)), Config: func(any) error { return nil }, MountCompanions: livekit.MountCompanions,
	}
	if *trace {
		env.Tap = frameLog{s.log}
	}
	var routes []dialects.Route
	for _, e := range all.List() {
		d := e.New()
		routes = append(routes, dialects.Route{Dialect: d, Prefix: "/" + d.Name() + "/", Env: env})
	}
	guests := dialects.GuestPolicy{AnyGroup: true, ByName: func(bridge.Info, bool) bridge.Role { return bridge.NoRole }}
	router, err := dialects.NewRouter(routes, meeting.New(meeting.Options{Env: env, Policy: guests, SignIn: findSignIn}))
	s.must(err)
	return router
}

func (n *node) listRooms() []bridge.RoomID {
	rooms := n.local.Rooms()
	if n.member != nil {
		rooms = append(rooms, n.member.JoinedRooms()...)
	}
	slices.Sort(rooms)
	return slices.Compact(rooms)
}

func (n *node) listPeers() (peers []store.Peer) {
	if n.member == nil {
		return nil
	}
	for _, other := range n.member.Gossip.View().Nodes {
		if other.ID != n.member.ID() {
			peers = append(peers, store.Peer{ID: other.ID})
		}
	}
	return peers
}

// drain stops a node as SIGTERM does.
func (s *site) drain(slot int) {
	ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
	defer cancel()
	n := s.slots[slot].Load()
	n.draining.Store(true)
	if n.member != nil {
		n.member.SetDraining(true)
		n.member.Evacuate(ctx)
	}
	pass(time.Second)
	if n.member == nil {
		for _, room := range n.listRooms() {
			bridge.RunCommands(ctx, n.local, room, "admin", bridge.CloseRoom{Reason: bridge.ByShutdown})
		}
	} else {
		for _, session := range n.local.SessionsWithHidden() {
			session.Dismiss(ctx)
		}
	}
	pass(300 * time.Millisecond)
	if n.member != nil {
		(&cluster.Running{Host: n.member.Host, Gossip: n.member.Gossip}).Leave(ctx)
	}
	n.local.Close(ctx)
	s.crash(slot)
}

// crash stops a node without a last write or frame.
func (s *site) crash(slot int) {
	synctest.Wait()
	n := s.slots[slot].Swap(nil)
	if n == nil {
		return
	}
	n.db.Close()
	n.listener.Close()
	if n.member != nil {
		n.member.Machine.Kill()
		s.stopped.Store(n.member.ID(), true)
	}
	conns := n.conns.list()
	for _, l := range conns {
		l.setStalled(true)
	}
	for _, l := range conns {
		l.reset()
	}
	n.cancel()
	if n.member != nil {
		s.cluster.Kill(n.member)
	} else {
		n.local.Close(context.Background())
	}
}

func (s *site) close() {
	for i := range s.slots {
		s.crash(i)
	}
	pass(5 * time.Minute) // for the last timeouts
}

// pass advances the virtual time, and waits until all goroutines are blocked.
func pass(d time.Duration) {
	time.Sleep(d) // virtual time
	synctest.Wait()
}

package cluster

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/membership"
	"dragoman/cluster/placement"
)

// New creates and starts a Host. Close stops it, but the caller must close cfg.Local and cfg.Members.
func New(cfg Config) *Host {
	h := &Host{
		cfg: cfg, self: cfg.Members.Self().ID, local: cfg.Local, log: cfg.Log,
		rooms: map[bridge.RoomID]*roomProxy{}, owned: map[bridge.RoomID]ownedRoom{}, moved: map[bridge.RoomID]movedRoom{}, paused: map[bridge.RoomID]time.Time{},
		edges: map[*edgeStream]struct{}{}, replyCaches: map[replyCacheKey]*replyCache{}, handlers: requestHandlers(), leaving: make(chan struct{}, 1), news: make(chan struct{}, 1),
	}
	if h.log == nil {
		h.log = slog.New(slog.DiscardHandler)
	}
	h.cfg.Beat = cmp.Or(cfg.Beat, time.Second)
	h.roomLocks.init()
	initial := &registryState{}
	if cfg.Discovery != nil {
		initial.joining = bridge.Errorf(bridge.Unavailable, "joining the cluster")
	}
	h.cfg.Discovery = cmp.Or(cfg.Discovery, NewDiscovery(nil))
	h.registry.Store(initial)
	h.log = h.log.With("node", string(h.self))
	h.ctx, h.stop = context.WithCancel(context.Background())
	h.dir = placement.NewDirectory(&h.clock, placement.Cluster{Nodes: h.usableNodes, Usable: h.Usable, Ask: h.request})
	h.mesh = link.New(link.Config{
		Self: h.self, Identity: cfg.Identity, Listener: cfg.Listener, Dial: cfg.Dial, Handler: h, Beat: cfg.Beat, Log: h.log,
	})
	if gossip, ok := cfg.Members.(*membership.Gossip); ok {
		gossip.SetLinkCheck(h.mesh.Verify)
	}
	h.local.PreferRooms(h.isHomeOf)
	h.tasks.Go(h.reconcileLoop)
	h.tasks.Go(h.watchCutOff)
	return h
}

// Close closes all links and waits for the Host's goroutines. Local clients are disconnected from remote rooms,
// and remote clients from local rooms.
func (h *Host) Close() {
	h.mu.Lock()
	h.stop() // prevents new proxies
	rooms := slices.Collect(maps.Values(h.rooms))
	h.mu.Unlock()
	for _, p := range rooms {
		p.mu.Lock()
		local := p.local
		p.mu.Unlock()
		if !local {
			p.closeWithError(bridge.Errorf(bridge.Closed, "the server is shutting down"), bridge.Ended{Reason: bridge.ByShutdown})
		}
	}
	h.mesh.Close()
	h.tasks.Wait()
}

// Stats returns the current counters.
func (h *Host) Stats() Stats {
	s := Stats{Links: h.mesh.Stats(), Reborn: h.reopened.Load(), Yielded: h.yielded.Load(), Lagged: h.lagged.Load()}
	s.Homes = h.dir.Len()
	h.mu.Lock()
	defer h.mu.Unlock()
	s.Owned, s.Guests = len(h.owned), len(h.edges)
	for _, p := range h.rooms {
		p.mu.Lock()
		if !p.local {
			s.Remote++
		}
		p.mu.Unlock()
	}
	return s
}

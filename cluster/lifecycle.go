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
	"dragoman/cluster/placement"
)

// New makes a host of the rooms of a cluster. Close ends it; the Local and the
// membership are their owners'.
func New(cfg Config) *Host {
	h := &Host{
		cfg: cfg, self: cfg.Members.Self().ID, local: cfg.Local, log: cfg.Log,
		rooms: map[bridge.RoomID]*presence{}, owned: map[bridge.RoomID]ownedRoom{}, past: map[bridge.RoomID]movedRoom{}, paused: map[bridge.RoomID]time.Time{},
		guests: map[*guests]struct{}{}, replays: map[replayKey]*replay{}, answers: answers(), leaving: make(chan struct{}, 1), news: make(chan struct{}, 1),
	}
	if h.log == nil {
		h.log = slog.New(slog.DiscardHandler)
	}
	h.cfg.Beat = cmp.Or(cfg.Beat, time.Second)
	h.roomLocks.init()
	h.log = h.log.With("node", string(h.self))
	h.ctx, h.stop = context.WithCancel(context.Background())
	h.dir = placement.NewDirectory(&h.clock, placement.Cluster{Nodes: h.nodes, Usable: h.Usable, Ask: h.ask})
	h.mesh = link.New(link.Config{
		Self: h.self, Identity: cfg.Identity, Listener: cfg.Listener, Dial: cfg.Dial, Handler: h, Beat: cfg.Beat, Log: h.log,
	})
	h.tasks.Go(h.watch)
	return h
}

// Close ends all links. Clients of this node in rooms of others lose their seats, and
// rooms of this node their clients of others. It waits until all has ended.
func (h *Host) Close() {
	h.mu.Lock()
	h.stop() // nothing begins any more
	rooms := slices.Collect(maps.Values(h.rooms))
	h.mu.Unlock()
	for _, p := range rooms {
		p.mu.Lock()
		local := p.local
		p.mu.Unlock()
		if !local {
			p.giveUp(bridge.Errorf(bridge.Closed, "the server is shutting down"), bridge.Ended{Reason: bridge.ByShutdown})
		}
	}
	h.mesh.Close()
	h.tasks.Wait()
}

// Stats returns what was counted.
func (h *Host) Stats() Stats {
	s := Stats{Links: h.mesh.Stats(), Reborn: h.reborn.Load(), Yielded: h.yielded.Load(), Lagged: h.lagged.Load()}
	s.Homes = h.dir.Len()
	h.mu.Lock()
	defer h.mu.Unlock()
	s.Owned, s.Guests = len(h.owned), len(h.guests)
	for _, p := range h.rooms {
		p.mu.Lock()
		if !p.local {
			s.Remote++
		}
		p.mu.Unlock()
	}
	return s
}

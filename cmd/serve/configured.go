package serve

import (
	"context"
	"fmt"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/cluster"
	"dragoman/cluster/livekit"
	"dragoman/cmd/serve/catalog"
)

// configuredRooms manages the rooms in the configuration of any running node. It implements access.Configured and
// admin.RemovedRooms.
type configuredRooms struct {
	*env
	db       *database
	local    *bridge.Local
	allRooms bridge.Host
	catalog  *catalog.Catalog
	// endCredentials is access.Host.EndCredentials, which starts later.
	endCredentials func(context.Context, bridge.RoomID) (bool, error)

	mu sync.Mutex // held while definitions are applied; guards the fields below
	// applied has the digest of the definition that each running room has; see pendingDigest.
	applied    map[bridge.RoomID]string
	emptySince map[bridge.RoomID]time.Time // of the removed rooms that run on this node
}

// seedWait is how long a starting node waits for a link to another node before it creates rooms that may already
// exist in the cluster.
const seedWait = 5 * time.Second

// startConfiguredRooms creates the configured rooms and the stored permanent rooms. In a cluster they may already
// exist on another node.
func startConfiguredRooms(ctx context.Context, s *Server) error {
	c := &configuredRooms{env: s.env, db: s.db, local: s.rooms, allRooms: s.allRooms(), catalog: newCatalog(s), applied: map[bridge.RoomID]string{}}
	c.endCredentials = func(ctx context.Context, id bridge.RoomID) (bool, error) { return s.access.EndCredentials(ctx, id) }
	s.configured = c
	export(s.metrics, configuredRoomMetrics(), c.catalog.View)
	if err := c.catalog.Refresh(ctx); err != nil {
		s.log.Warn("could not register the configured rooms in the database; retrying", "err", err)
	}
	if s.node == nil {
		if err := s.runStoreStep(ctx, func() error { return c.openAll(ctx) }); err != nil {
			return err
		}
	}
	s.life.spawn(func(ctx context.Context) {
		if s.node != nil {
			waitUntil(ctx, time.Now().Add(cluster.RegistryLease), func() bool { return !s.node.IsJoining() })
			waitUntil(ctx, time.Now().Add(seedWait), func() bool { return len(s.cfg.Cluster.Seeds) == 0 || s.node.Stats().Links.Usable > 0 })
			if err := c.openAll(ctx); err != nil && ctx.Err() == nil {
				s.log.Warn("could not create a configured room", "err", err)
			}
		}
		c.logRemoved(ctx)
		c.maintain(ctx)
	})
	s.life.spawn(func(ctx context.Context) {
		for bridge.Sleep(ctx, catalog.Interval) {
			_ = c.catalog.Refresh(ctx) // the health check reports an unusable database
		}
	})
	return nil
}

func newCatalog(s *Server) *catalog.Catalog {
	cfg := catalog.Config{DB: s.db.DB, Rooms: func() (all []bridge.Spec) {
		for _, r := range s.currentConfig().Rooms {
			spec := r.Spec()
			spec.ID, _ = bridge.Normalize(r.Name) // Validate has checked the name
			all = append(all, spec)
		}
		return all
	}}
	if s.node == nil {
		return catalog.New(cfg)
	}
	self := s.node.Gossip.Self()
	cfg.Cluster, cfg.Node, cfg.Name = s.cfg.Cluster.Name, self.ID, self.Name
	cfg.Members = func() map[bridge.NodeID]string {
		names := map[bridge.NodeID]string{}
		for _, n := range s.node.Gossip.View().Nodes {
			names[n.ID] = n.Name
		}
		return names
	}
	return catalog.New(cfg)
}

// openAll opens the configured rooms, and then the stored ones. It returns the last error of a configured room.
func (c *configuredRooms) openAll(ctx context.Context) (failed error) {
	defer c.restoreRooms(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, r := range c.catalog.View().Rooms {
		c.applied[id] = r.Digest // if it has changed with this start, the other nodes apply it
		switch err := c.open(ctx, r); {
		case bridge.IgnoreCode(err, bridge.Exists) != nil:
			failed = fmt.Errorf("room %q: %w", id, err)
		case err != nil && len(r.Nodes)+len(r.Others) == 1:
			c.applied[id] = pendingDigest
		case err != nil:
			c.markApplied(ctx, r)
		}
	}
	return failed
}

// open creates a configured room, or returns Exists.
func (c *configuredRooms) open(ctx context.Context, r catalog.Room) error {
	return c.allRooms.Create(ctx, c.prepareSpec(ctx, r))
}

// restoreRooms creates the permanent rooms that were stored through the admin API.
func (c *configuredRooms) restoreRooms(ctx context.Context) {
	rooms, err := persist.ListKeptRooms(ctx, c.db.Rooms())
	if err != nil && ctx.Err() == nil {
		c.log.Error("could not read the permanent rooms from the database", "err", err)
	}
	for _, r := range rooms {
		r.Spec.Stored = true // it may have been changed or deleted since
		if err := c.allRooms.Create(ctx, r.Spec); bridge.IgnoreCode(err, bridge.Exists, bridge.NotFound) != nil && c.life.ctx.Err() == nil {
			c.log.Warn("could not restore a permanent room", "room", string(r.Spec.ID), "err", err)
		}
	}
}

// FindSpec implements access.Configured.
func (c *configuredRooms) FindSpec(ctx context.Context, id bridge.RoomID) *bridge.Spec {
	r, ok := c.catalog.View().Rooms[id]
	if !ok {
		return nil
	}
	return new(c.prepareSpec(ctx, r))
}

// List implements access.Configured.
func (c *configuredRooms) List() (all []bridge.Info) {
	for _, r := range c.catalog.View().Rooms {
		info := r.Spec().Info()
		info.Created = time.UnixMicro(r.Since)
		all = append(all, info)
	}
	return all
}

// prepareSpec returns the spec of a configured room, including the peerings set through the admin API.
func (c *configuredRooms) prepareSpec(ctx context.Context, r catalog.Room) bridge.Spec {
	out := r.Spec()
	c.addPeerings(ctx, &out)
	return out
}

func (c *configuredRooms) addPeerings(ctx context.Context, s *bridge.Spec) {
	if len(c.currentConfig().LiveKit) == 0 {
		return
	}
	agreed, err := c.db.Agreed(ctx, s.ID)
	if err != nil {
		c.log.Warn("could not read a room's stored peerings", "room", string(s.ID), "err", err)
	}
	if agreed != "" {
		s.Attrs = map[string]string{livekit.Agreed: agreed}
	}
}

// isConfigured reports whether any running node has a room in its configuration.
func (c *configuredRooms) isConfigured(id bridge.RoomID) bool {
	return c.catalog.View().Rooms[id].Digest != ""
}

func configuredRoomMetrics() []metric[*catalog.View] {
	type v = *catalog.View
	return []metric[v]{
		newMetric(gauge, "config_differing_rooms", "Configured rooms that a running node lacks or defines differently.", func(s v) int64 { return int64(len(s.Differing())) }),
		newMetric(gauge, "config_unknown_nodes", "Nodes whose configured rooms cannot be compared, because they have not stored them yet.", func(s v) int64 { return int64(len(s.Unknown)) }),
	}
}

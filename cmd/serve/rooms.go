package serve

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/access"
	"dragoman/bridge/gate"
	"dragoman/bridge/persist"
	"dragoman/cluster/livekit"
	"dragoman/config"
)

// startRooms starts the host of this node's rooms.
func startRooms(_ context.Context, s *Server) error {
	c := bridge.LocalConfig{
		Media: s.tracer.Media(s.engine), Check: gate.Check, History: s.db.History(), Checkpoints: s.db.CheckpointsOf(s.cfg.Cluster.Name), Invite: access.CheckInvite(s.db.fallback), Observe: s.observeRoom,
		Peers: s.cfg.Limits.PeerConnections, Rooms: s.cfg.Limits.Rooms, Unused: s.cfg.Limits.UnusedRooms, Log: slog.New(roomLog{s.log.Handler()}),
		Memory: s.budgets.memory, CatchUp: bridge.CatchUpLimit{Time: s.cfg.Cluster.CatchUp.Time, Bytes: int(s.cfg.Cluster.CatchUp.Bytes)},
		ReportCall: s.calls.Report,
	}
	if s.auth.limiter != nil {
		c.LoginLimiter = s.auth.limiter
	}
	s.rooms = bridge.NewLocal(c)
	s.rooms.LimitCameras(s.cfg.Limits.LiveCameras)
	s.rooms.LimitGroups(s.cfg.Limits.BreakoutRooms)
	s.life.onStop(s.rooms.Close)
	export(s.metrics, roomMetrics(), s.rooms.Stats)
	return nil
}

// configuredRooms manages the rooms that the operator has defined.
type configuredRooms struct {
	*env
	db       *database
	allRooms bridge.Host
}

// seedWait is how long a starting node waits for a link to another node before it creates rooms that may already
// exist in the cluster.
const seedWait = 5 * time.Second

// startConfiguredRooms creates the configured rooms and the stored permanent rooms. In a cluster they may already
// exist on another node.
func startConfiguredRooms(ctx context.Context, s *Server) error {
	s.configured = &configuredRooms{s.env, s.db, s.allRooms()}
	var rooms []bridge.Spec // built before the background task starts
	for _, r := range s.cfg.Rooms {
		rooms = append(rooms, s.configured.configuredSpec(ctx, r))
	}
	if s.node == nil {
		for _, r := range rooms {
			if err := s.rooms.Create(ctx, r); err != nil {
				return fmt.Errorf("room %q: %w", r.ID, err)
			}
		}
		s.configured.restoreRooms(ctx)
		return nil
	}
	s.life.spawn(func(ctx context.Context) {
		if len(s.cfg.Cluster.Seeds) > 0 {
			waitUntil(ctx, time.Now().Add(seedWait), func() bool { return s.node.Stats().Links.Usable > 0 })
		}
		for _, r := range rooms {
			if err := s.node.Create(ctx, r); err != nil && bridge.CodeOf(err) != bridge.Exists && ctx.Err() == nil {
				s.log.Warn("could not create a configured room", "room", string(r.ID), "err", err)
			}
		}
		s.configured.restoreRooms(ctx)
	})
	return nil
}

// restoreRooms creates the permanent rooms that were stored through the admin API.
func (c *configuredRooms) restoreRooms(ctx context.Context) {
	for done, all := 0, 1; done < all; {
		rooms, n, err := c.db.Rooms().List(ctx, persist.AccountID{}, done, 100)
		if err != nil {
			c.log.Error("could not read the permanent rooms from the database", "err", err)
			return
		}
		done, all = done+max(len(rooms), 1), n
		for _, r := range rooms {
			if !r.Spec.Keep {
				continue
			}
			if err := c.allRooms.Create(ctx, r.Spec); err != nil && bridge.CodeOf(err) != bridge.Exists && c.life.ctx.Err() == nil {
				c.log.Warn("could not restore a permanent room", "room", string(r.Spec.ID), "err", err)
			}
		}
	}
}

// findConfiguredSpec returns the spec of a configured room, or nil. A join reopens the room from it after the room
// was closed, drained, or lost with its node.
func (c *configuredRooms) findConfiguredSpec(ctx context.Context, id bridge.RoomID) *bridge.Spec {
	r, ok := byRoom(c.currentConfig().Rooms)[id]
	if !ok {
		return nil
	}
	out := c.configuredSpec(ctx, r)
	return &out
}

// configuredSpec returns the spec of a configured room, including the peerings set through the admin API.
func (c *configuredRooms) configuredSpec(ctx context.Context, r config.Room) bridge.Spec {
	out := r.Spec()
	id, err := bridge.Normalize(r.Name)
	if err == nil {
		out.ID = id
	}
	if len(c.currentConfig().LiveKit) == 0 {
		return out
	}
	agreed, err := c.db.Agreed(ctx, out.ID)
	if err != nil {
		c.log.Warn("could not read a room's stored peerings", "room", r.Name, "err", err)
	}
	if agreed != "" {
		out.Attrs = map[string]string{livekit.Agreed: agreed}
	}
	return out
}

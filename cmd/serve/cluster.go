package serve

import (
	"context"
	"fmt"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/cluster"
	"dragoman/cluster/livekit"
	"dragoman/cluster/membership"
	"dragoman/cluster/relay"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/media"
)

// lateHost is a bridge.Host whose implementation is replaced while the server starts: the cluster replaces the
// local rooms, and tracing wraps them.
type lateHost struct{ bridge.Host }

// openCluster joins the configured cluster, if any, and starts the media relay between nodes.
func (s *Server) openCluster(e *media.Engine) error {
	if !s.cfg.Cluster.Enabled() {
		return nil
	}
	node, err := cluster.Start(s.cfg.Cluster, cluster.Parts{
		Local: s.rooms, Version: s.version, Asked: s.Drain, Report: s.report, Log: s.log.With("part", "cluster"),
	})
	if err != nil {
		return withPortAdvice(err, "cluster.bind")
	}
	relays, err := relay.Start(relay.Config{Settings: s.cfg.Relay, Cluster: node, Media: e, Elsewhere: s.isLiveKitStream, Connected: s.tracer.Load().relay, Log: s.log})
	if err != nil {
		node.Close()
		return err
	}
	s.mu.Lock()
	s.node, s.relays, s.allRooms.Host = node, relays, node
	s.mu.Unlock()
	s.tasks.Go(func() { s.reportLoad(node.Gossip) })
	gossip, link := clusterAddresses(node)
	s.log.Info("cluster node started", "node", string(node.Gossip.Self().ID), "gossip", gossip, "link", link)
	return nil
}

// clusterAddresses returns the addresses at which other nodes reach this one.
func clusterAddresses(n *cluster.Running) (gossip, link string) {
	self, _ := n.Gossip.View().Get(n.Gossip.Self().ID)
	return self.Gossip, self.Link
}

// clusterNode returns the running cluster node, or nil if there is no cluster.
func (s *Server) clusterNode() *cluster.Running {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.node
}

// Rekey reloads the cluster's key file; see membership.ParseKeys for key rotation. Reload calls it; the file is
// not watched. Without a cluster it does nothing.
func (s *Server) Rekey() error {
	if n := s.clusterNode(); n != nil {
		return n.Rekey()
	}
	return nil
}

// listNodes returns the cluster's nodes and their rooms for the admin API, or nil if there is no cluster.
func (s *Server) listNodes(ctx context.Context) []admin.Node {
	n := s.clusterNode()
	if n == nil {
		return nil
	}
	where, self := n.RoomsByNode(ctx), n.Gossip.Self()
	var out []admin.Node
	for _, at := range n.Gossip.View().Nodes {
		if at.ID == self.ID {
			at.State, at.Load = self.State, self.Load // fresher than the gossip view
		}
		rooms, answers := where[at.ID]
		one := admin.Node{
			ID: string(at.ID), Name: at.Name, State: at.State.String(), Version: at.Version, Load: int(at.Load),
			Gossip: at.Gossip, Link: at.Link, Self: at.ID == self.ID, Answers: answers, Rooms: []string{},
		}
		for _, r := range rooms {
			one.Rooms = append(one.Rooms, string(r.ID))
		}
		out = append(out, one)
	}
	return out
}

// drainNode starts or cancels the drain of a node. An empty name means this node.
func (s *Server) drainNode(ctx context.Context, node string, on bool) error {
	n := s.clusterNode()
	switch {
	case node == "" || n != nil && slices.Contains([]string{n.Gossip.Self().Name, string(n.Gossip.Self().ID)}, node):
		s.Drain(on)
		return nil
	case n == nil:
		return bridge.Errorf(bridge.NotFound, "cannot drain another node: this node is not part of a cluster")
	}
	return n.AskDrain(ctx, node, on)
}

// seedWait is how long a starting node waits for a link to another node before it creates rooms that may already
// exist in the cluster.
const seedWait = 5 * time.Second

// createRooms creates the configured rooms and the stored permanent rooms. In a cluster they may already exist on
// another node.
func (s *Server) createRooms(ctx context.Context) error {
	var rooms []bridge.Spec // built before the background task starts
	for _, r := range s.cfg.Rooms {
		rooms = append(rooms, s.configuredSpec(ctx, r))
	}
	if s.node == nil {
		for _, r := range rooms {
			if err := s.rooms.Create(ctx, r); err != nil {
				return fmt.Errorf("room %q: %w", r.ID, err)
			}
		}
		s.restoreRooms(ctx)
		return nil
	}
	s.tasks.Go(func() {
		if len(s.cfg.Cluster.Seeds) > 0 {
			s.waitUntil(s.base, time.Now().Add(seedWait), func() bool { return s.node.Stats().Links.Usable > 0 })
		}
		for _, r := range rooms {
			if err := s.allRooms.Create(s.base, r); err != nil && bridge.CodeOf(err) != bridge.Exists && s.base.Err() == nil {
				s.log.Warn("could not create a configured room", "room", string(r.ID), "err", err)
			}
		}
		s.restoreRooms(s.base)
	})
	return nil
}

// restoreRooms creates the permanent rooms that were stored through the admin API.
func (s *Server) restoreRooms(ctx context.Context) {
	for done, all := 0, 1; done < all; {
		rooms, n, err := s.stored.Rooms().List(ctx, persist.AccountID{}, done, 100)
		if err != nil {
			s.log.Error("could not read the permanent rooms from the database", "err", err)
			return
		}
		done, all = done+max(len(rooms), 1), n
		for _, r := range rooms {
			if !r.Spec.Keep {
				continue
			}
			if err := s.allRooms.Create(ctx, r.Spec); err != nil && bridge.CodeOf(err) != bridge.Exists && s.base.Err() == nil {
				s.log.Warn("could not restore a permanent room", "room", string(r.Spec.ID), "err", err)
			}
		}
	}
}

const (
	loadInterval        = 5 * time.Second // how often this node's load is gossiped
	sessionsPerLoadStep = 50              // sessions per step of the load value
)

// reportLoad gossips this node's load, which the other nodes use to place new rooms.
func (s *Server) reportLoad(g *membership.Gossip) {
	tick := time.NewTicker(loadInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			g.SetLoad(uint8(min(255, s.rooms.Stats().Sessions/sessionsPerLoadStep)))
		case <-s.base.Done():
			return
		}
	}
}

// clusterStats holds this node's cluster statistics.
type clusterStats struct {
	host   cluster.Stats
	gossip membership.GossipStats
	relays relay.Stats
}

func (s *Server) clusterStats() (clusterStats, bool) {
	n := s.clusterNode()
	if n == nil {
		return clusterStats{}, false
	}
	return clusterStats{n.Stats(), n.Gossip.Stats(), s.relays.Stats()}, true // s.relays is set together with s.node
}

// findConfiguredSpec returns the spec of a configured room, or nil. A join reopens the room from it after the room
// was closed, drained, or lost with its node.
func (s *Server) findConfiguredSpec(ctx context.Context, id bridge.RoomID) *bridge.Spec {
	r, ok := byRoom(s.currentConfig().Rooms)[id]
	if !ok {
		return nil
	}
	out := s.configuredSpec(ctx, r)
	return &out
}

// configuredSpec returns the spec of a configured room, including the peerings set through the admin API.
func (s *Server) configuredSpec(ctx context.Context, r config.Room) bridge.Spec {
	out := r.Spec()
	id, err := bridge.Normalize(r.Name)
	if err == nil {
		out.ID = id
	}
	s.mu.Lock()
	db := s.db
	s.mu.Unlock()
	if db == nil || len(s.currentConfig().LiveKit) == 0 {
		return out
	}
	agreed, err := db.Agreed(ctx, out.ID)
	if err != nil {
		s.log.Warn("could not read a room's stored peerings", "room", r.Name, "err", err)
	}
	if agreed != "" {
		out.Attrs = map[string]string{livekit.Agreed: agreed}
	}
	return out
}

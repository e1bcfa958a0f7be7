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

// lateHost is rooms that are reached another way once the server has started: those of
// this process become those of the cluster, and dialects reach them by way of the
// federation.
type lateHost struct{ bridge.Host }

// openCluster makes this node one of the cluster that is configured, and begins to
// take media from the others, and to give it.
func (s *Server) openCluster(e *media.Engine) error {
	if !s.cfg.Cluster.Enabled() {
		return nil
	}
	node, err := cluster.Start(s.cfg.Cluster, cluster.Parts{
		Local: s.rooms, Version: s.version, Asked: s.Drain, Report: s.report, Log: s.log.With("part", "cluster"),
	})
	if err != nil {
		return taken(err, "cluster.bind")
	}
	relays, err := relay.Start(relay.Config{Settings: s.cfg.Relay, Cluster: node, Media: e, Elsewhere: s.feeds, Connected: s.tracer.Load().relay, Log: s.log})
	if err != nil {
		node.Close()
		return err
	}
	s.mu.Lock()
	s.node, s.relays, s.all.Host = node, relays, node
	s.mu.Unlock()
	s.tasks.Go(func() { s.reportLoad(node.Gossip) })
	gossip, link := addresses(node)
	s.log.Info("one of a cluster", "node", string(node.Gossip.Self().ID), "gossip", gossip, "link", link)
	return nil
}

// addresses are where other nodes reach this one.
func addresses(n *cluster.Running) (gossip, link string) {
	self, _ := n.Gossip.View().Get(n.Gossip.Self().ID)
	return self.Gossip, self.Link
}

// clustered returns this node as one of a cluster; nil: it is none.
func (s *Server) clustered() *cluster.Running {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.node
}

// Rekey reads the keys of the cluster again: see membership.ParseKeys for how they are
// changed. Without a cluster there is nothing to read.
func (s *Server) Rekey() error {
	if n := s.clustered(); n != nil {
		return n.Rekey()
	}
	return nil
}

// nodes tells an operator of the nodes and of the rooms of each; nil: there is no
// cluster.
func (s *Server) nodes(ctx context.Context) []admin.Node {
	n := s.clustered()
	if n == nil {
		return nil
	}
	where, self := n.RoomsByNode(ctx), n.Gossip.Self()
	var out []admin.Node
	for _, at := range n.Gossip.View().Nodes {
		if at.ID == self.ID {
			at.State, at.Load = self.State, self.Load // as it is now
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

// drainNode makes a node ready to go, or takes that back; "" is this one.
func (s *Server) drainNode(ctx context.Context, node string, on bool) error {
	n := s.clustered()
	switch {
	case node == "" || n != nil && slices.Contains([]string{n.Gossip.Self().Name, string(n.Gossip.Self().ID)}, node):
		s.Drain(on)
		return nil
	case n == nil:
		return bridge.Errorf(bridge.NotFound, "this node is none of a cluster")
	}
	return n.AskDrain(ctx, node, on)
}

// settling is how long a node that starts looks for the others before it makes rooms
// that they might have.
const settling = 5 * time.Second

// createRooms makes the rooms of the configuration, and those that an operator has made to be
// kept. Those of a cluster may be there.
func (s *Server) createRooms(ctx context.Context) error {
	var rooms []bridge.Spec // made at once, before another node looks for them
	for _, r := range s.cfg.Rooms {
		rooms = append(rooms, s.configuredSpec(ctx, r))
	}
	if s.node == nil {
		for _, r := range rooms {
			if err := s.rooms.Create(ctx, r); err != nil {
				return fmt.Errorf("room %q: %w", r.ID, err)
			}
		}
		s.restore(ctx)
		return nil
	}
	s.tasks.Go(func() {
		if len(s.cfg.Cluster.Seeds) > 0 {
			s.until(s.base, time.Now().Add(settling), func() bool { return s.node.Stats().Links.Usable > 0 })
		}
		for _, r := range rooms {
			if err := s.all.Create(s.base, r); err != nil && bridge.CodeOf(err) != bridge.Exists && s.base.Err() == nil {
				s.log.Warn("a room of the configuration was not made", "room", string(r.ID), "err", err)
			}
		}
		s.restore(s.base)
	})
	return nil
}

// restore makes the rooms that an operator has made to be kept.
func (s *Server) restore(ctx context.Context) {
	for done, all := 0, 1; done < all; {
		rooms, n, err := s.stored.Rooms().List(ctx, persist.AccountID{}, done, 100)
		if err != nil {
			s.log.Error("the rooms that are kept cannot be read", "err", err)
			return
		}
		done, all = done+max(len(rooms), 1), n
		for _, r := range rooms {
			if !r.Spec.Keep {
				continue
			}
			if err := s.all.Create(ctx, r.Spec); err != nil && bridge.CodeOf(err) != bridge.Exists && s.base.Err() == nil {
				s.log.Warn("a room that is kept was not made", "room", string(r.Spec.ID), "err", err)
			}
		}
	}
}

const (
	loadInterval = 5 * time.Second // how often the other nodes are told how busy this one is
	seats        = 50              // sessions by which it is one class busier
)

// reportLoad tells the other nodes how busy this one is: they place new rooms by it.
func (s *Server) reportLoad(g *membership.Gossip) {
	tick := time.NewTicker(loadInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			g.SetLoad(uint8(min(255, s.rooms.Stats().Sessions/seats)))
		case <-s.base.Done():
			return
		}
	}
}

// clusterStats is what this node has counted as one of a cluster.
type clusterStats struct {
	host   cluster.Stats
	gossip membership.GossipStats
	relays relay.Stats
}

func (s *Server) clusterStats() (clusterStats, bool) {
	n := s.clustered()
	if n == nil {
		return clusterStats{}, false
	}
	return clusterStats{n.Stats(), n.Gossip.Stats(), s.relays.Stats()}, true // it came with the node
}

// kept is what a room of the configuration is made from, for a node of a cluster: one that
// is empty is lost with its node. nil: there is no such room, or no cluster.
func (s *Server) kept(ctx context.Context, id bridge.RoomID) *bridge.Spec {
	if !s.cfg.Cluster.Enabled() {
		return nil
	}
	r, ok := byRoom(s.now().Rooms)[id]
	if !ok {
		return nil
	}
	out := s.configuredSpec(ctx, r)
	return &out
}

// configuredSpec is a room of the configuration, with what an operator has agreed for it since.
func (s *Server) configuredSpec(ctx context.Context, r config.Room) bridge.Spec {
	out := spec(r)
	id, err := bridge.Normalize(r.Name)
	if err == nil {
		out.ID = id
	}
	s.mu.Lock()
	db := s.db
	s.mu.Unlock()
	if db == nil || len(s.now().LiveKit) == 0 {
		return out
	}
	agreed, err := db.Agreed(ctx, out.ID)
	if err != nil {
		s.log.Warn("what was agreed for a room cannot be read", "room", r.Name, "err", err)
	}
	if agreed != "" {
		out.Attrs = map[string]string{livekit.Agreed: agreed}
	}
	return out
}

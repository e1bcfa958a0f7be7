package serve

import (
	"context"
	"encoding/json"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/store"
	"dragoman/cluster"
	"dragoman/cluster/membership"
	"dragoman/cluster/relay"
	"dragoman/cmd/serve/listen"
)

// startCluster joins the configured cluster, if any, and starts the media relay between nodes.
func startCluster(ctx context.Context, s *Server) error {
	if !s.cfg.Cluster.Enabled() {
		return nil
	}
	// This is the only dependency cycle: the drainer and the federation need the cluster, and the cluster calls them
	// for other nodes. Those calls (s.Drain, s.report and isLiveKitStream) therefore wait for the end of the start-up.
	node, err := cluster.Start(s.cfg.Cluster, cluster.Parts{
		Local: s.rooms, Version: s.version, Asked: s.Drain, Report: s.report, StreamReport: s.streamReport, Log: s.log.With("part", "cluster"),
		Discovery: cluster.NewDiscovery(s.listMembers), Network: s.network,
	})
	if err != nil {
		return listen.WithPortAdvice(err, "cluster.bind")
	}
	s.node = node
	s.life.onStop(node.Leave) // the rooms continue on other nodes
	s.watchRegistry(ctx)
	s.life.spawn(node.WatchAddress)
	if err := startRelays(s); err != nil {
		return err
	}
	export(s.metrics, clusterMetrics(), func() clusterStats {
		stats := clusterStats{host: node.Stats(), gossip: node.Gossip.Stats(), faults: len(node.RegistryFaults())}
		if s.relays != nil {
			stats.relays = s.relays.Stats()
		}
		return stats
	})
	if s.cfg.Cluster.Link.CertFile != "" {
		export(s.metrics, linkCertificateMetrics(), node.CertificateDeadlines)
	}
	self, _ := node.Gossip.View().Get(node.Gossip.Self().ID)
	s.ports.update(func(p *Ports) { p.Gossip, p.Link = self.Gossip, self.Link })
	s.log.Info("cluster node started", "node", string(node.Gossip.Self().ID), "gossip", self.Gossip, "link", self.Link)
	return nil
}

func startRelays(s *Server) error {
	if s.engine == nil {
		return nil
	}
	isLiveKitStream := func(room bridge.RoomID, id bridge.PublicationID) bool {
		return s.life.waitForStart() && s.federation.feeds(room, id)
	}
	relays, err := relay.Start(relay.Config{Settings: s.cfg.Relay, Cluster: s.node, Media: s.engine, Elsewhere: isLiveKitStream, Connected: s.tracer.Relay, Log: s.log})
	if err != nil {
		return err
	}
	s.life.onStop(func(context.Context) error {
		relays.Close()
		return nil
	})
	s.relays = relays
	return nil
}

// report implements cluster.Config.Report.
func (s *Server) report(ctx context.Context, topic string) ([]byte, error) {
	if !s.life.waitForStart() {
		return nil, bridge.Errorf(bridge.Unavailable, "the node failed to start")
	}
	if request, ok := strings.CutPrefix(topic, recorderTopic); ok && s.recorder.service != nil {
		return s.recorder.service.Respond(ctx, []byte(request))
	}
	if request, ok := strings.CutPrefix(topic, whipTopic); ok && s.whip.Load() != nil {
		return s.whip.Load().Respond(ctx, []byte(request))
	}
	if request, ok := strings.CutPrefix(topic, tapTopic); ok {
		return s.taps.Respond(ctx, []byte(request))
	}
	if request, ok := strings.CutPrefix(topic, fallbackTopic); ok {
		return s.db.fallback.Respond([]byte(request))
	}
	if request, ok := strings.CutPrefix(topic, adminTopic); ok {
		return s.admin.Respond(ctx, request)
	}
	if topic == driftTopic {
		return json.Marshal(s.drift.digests.Load())
	}
	return s.federation.report(topic)
}

// watchRegistry keeps the node registered until it stops. It waits for the first attempt, because other nodes expect a
// started node to be registered.
func (s *Server) watchRegistry(ctx context.Context) {
	first, attempted := context.WithCancel(ctx)
	defer attempted()
	s.life.spawn(func(ctx context.Context) {
		s.node.WatchRegistry(ctx, func(ctx context.Context, own cluster.Registration) ([]cluster.Registration, error) {
			defer attempted()
			return toRegistrations(s.db.RegisterMember(ctx, s.cfg.Cluster.Name, store.Member(own), cluster.RegistryLease))
		})
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), storeCheckTimeout)
		defer cancel()
		_ = s.db.UnregisterMember(ctx, s.node.Self()) // the registration expires anyway
	})
	<-first.Done()
}

// listMembers implements cluster.ListRegistrations.
func (s *Server) listMembers(ctx context.Context) ([]cluster.Registration, error) {
	return toRegistrations(s.db.Members(ctx, s.cfg.Cluster.Name))
}

func toRegistrations(members []store.Member, err error) (all []cluster.Registration, _ error) {
	for _, m := range members {
		all = append(all, cluster.Registration(m))
	}
	return all, err
}

// allRooms returns the cluster's rooms, or this node's without a cluster.
func (s *Server) allRooms() bridge.Host {
	if s.node != nil {
		return s.node
	}
	return s.rooms
}

// clusterStats holds this node's cluster statistics.
type clusterStats struct {
	host   cluster.Stats
	gossip membership.GossipStats
	relays relay.Stats
	faults int // see cluster.Host.RegistryFaults
}

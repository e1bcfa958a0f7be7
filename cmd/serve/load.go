package serve

import (
	"cmp"
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/load"
	"dragoman/cluster/membership"
)

// startLoad starts measuring the node's load, and gossips it in a cluster.
func startLoad(_ context.Context, s *Server) error {
	s.load = load.New(s.loadLimits, s.slots.count)
	s.gossipLoad(s.load.Status())
	s.life.spawn(s.watchLoad)
	export(s.metrics, loadMetrics(), func() loadStats { return loadStats{s.load.Status(), s.load.Refusals(), s.slots.refused.Load()} })
	return nil
}

func (e *env) loadLimits() load.Limits {
	c := e.currentConfig()
	return load.Limits{
		Cores: cmp.Or(c.Load.Cores, float64(e.cores)), Bandwidth: c.Load.BandwidthMbit * 1e6, Connections: c.Limits.Connections,
		Busy: c.Load.Busy, Full: c.Load.Full,
	}
}

// watchLoad measures the node's usage until ctx ends, and logs each change of the level.
func (s *Server) watchLoad(ctx context.Context) {
	at, cpu, sent, level := time.Now(), cpuTime(), s.bytesSent(), load.Open
	for pause(ctx, load.SampleInterval) {
		now, cpuNow, sentNow := time.Now(), cpuTime(), s.bytesSent()
		u := load.Usage{Period: now.Sub(at), CPU: cpuNow - cpu, Seats: s.rooms.Seats()}
		if sent > 0 && sentNow > sent { // the sum is 0 while bandwidth is ignored
			u.Sent = sentNow - sent
		}
		at, cpu, sent = now, cpuNow, sentNow
		s.load.Record(u)
		status := s.load.Status()
		s.gossipLoad(status)
		switch {
		case status.Level > level:
			s.log.Warn("load is high; refusing some new clients", "level", status.Level.String(), "percent", percent(status.Load), "limit", status.Key)
		case status.Level < level:
			s.log.Info("load has fallen", "level", status.Level.String(), "percent", percent(status.Load))
		}
		level = status.Level
	}
}

// Sizes on the wire that the media counters omit, in bytes.
const (
	packetOverhead   = 80   // Ethernet, IP, UDP, RTP with extensions, and the SRTP tag
	retransmitPacket = 1200 // most are video packets
	paddingPacket    = 340
)

// bytesSent estimates the media bytes that the node has sent. It returns 0 if bandwidth is ignored, because reading
// the counters visits every subscription.
func (s *Server) bytesSent() uint64 {
	if s.currentConfig().Load.BandwidthMbit == 0 {
		return 0
	}
	m := s.engine.Stats()
	n := m.BytesOut + m.PacketsOut*packetOverhead + m.Repeated*retransmitPacket + m.Padding*paddingPacket
	if s.relays != nil {
		r := s.relays.Stats()
		n += r.BytesOut + r.PacketsOut*packetOverhead + r.Repeated*retransmitPacket
	}
	return n
}

func percent(fraction float64) int { return int(min(fraction, 2.5) * 100) } // fits a byte

const (
	sessionsPerLoadStep = 50 // sessions per step of the load class
	percentPerLoadStep  = 10 // also the resolution of the gossiped load, whose changes make all nodes update their views
)

// gossipLoad announces this node's load, by which the other nodes place new rooms and redirect clients.
func (s *Server) gossipLoad(status load.Status) {
	if s.node == nil {
		return
	}
	steps := percent(status.Load) / percentPerLoadStep
	s.node.Gossip.SetLoad(uint8(min(255, int(s.rooms.Stats().Sessions)/sessionsPerLoadStep+steps)))
	s.node.Gossip.SetCapacity(membership.Capacity{
		Known: true, NoStore: s.db.health.state() != nil, Level: uint8(status.Level), Percent: uint8(steps * percentPerLoadStep),
		URL: s.currentConfig().Load.NodeURL,
	})
}

// admittingHost applies admission control to the joins of clients. Creating a room costs little and is not limited.
type admittingHost struct {
	bridge.Host
	load         *load.Controller
	hasOtherNode func() bool // reports whether another node is better for new clients
}

// Join implements bridge.Host.
func (h admittingHost) Join(ctx context.Context, req bridge.JoinRequest) (*bridge.Session, error) {
	if req.Kind.Hidden() && !req.Authorized { // sessions that dialects open for themselves, or for clients that have joined
		return h.Host.Join(ctx, req)
	}
	running := false
	if h.load.Status().Level == load.Busy && !h.hasOtherNode() {
		info, err := h.Lookup(ctx, req.Room)
		running = err == nil && info.Members > 0
	}
	return h.load.Join(req, running, func() (*bridge.Session, error) { return h.Host.Join(ctx, req) })
}

// loadStats holds the values of loadMetrics.
type loadStats struct {
	load.Status
	joins       load.Refusals
	connections uint64 // refused
}

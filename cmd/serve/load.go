package serve

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"os"
	runtimemetrics "runtime/metrics"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"dragoman/bridge"
	"dragoman/cluster"
	"dragoman/cluster/load"
	"dragoman/cluster/membership"
	"dragoman/cluster/relay"
)

// monitor determines the node's load and readiness, for admission control, load balancers and other nodes.
type monitor struct {
	*env
	db       *database
	engine   loadMeter
	rooms    *bridge.Local
	allRooms bridge.Host
	node     *cluster.Running // nil without a cluster
	relays   *relay.Relays    // may be nil
	drainer  *drainer
	load     *load.Controller

	bitrates bitrateMeter

	unfit      atomic.Bool // see updateFitness
	worseSince time.Time   // since when only other nodes have had the database; only updateFitness accesses it
	overloaded bool        // as last logged; only controlOverload accesses it
}

// startLoad starts measuring the node's load, and gossips it in a cluster.
func startLoad(_ context.Context, s *Server) error {
	m := &monitor{
		env: s.env, db: s.db, engine: s.meter, rooms: s.rooms, node: s.node, relays: s.relays, drainer: s.drainer,
		allRooms: s.allRooms(), load: load.New(s.loadLimits, s.slots.Count, cpuTime),
	}
	s.monitor = m
	s.rooms.SetArrivalPolicy(m.admit)
	m.gossipLoad(m.load.Status())
	s.life.spawn(m.watchLoad)
	export(s.metrics, loadMetrics(), func() loadStats {
		return loadStats{m.load.Status(), m.load.Refusals(), s.slots.Refused(), s.meter.VideoLimit()}
	})
	return nil
}

func (e *env) loadLimits() load.Limits {
	c := e.currentConfig()
	return load.Limits{
		Cores: cmp.Or(c.Load.Cores, e.availableCores()), Bandwidth: c.Load.BandwidthMbit * 1e6, Connections: c.Limits.Connections,
		Memory: cmp.Or(float64(c.Runtime.Gomemlimit), float64(e.memoryLimit.Load())), Busy: c.Load.Busy, Full: c.Load.Full,
	}
}

// watchLoad measures the node's usage until ctx ends, and logs each change of the level.
func (m *monitor) watchLoad(ctx context.Context) {
	at, cpu, sent, level := time.Now(), cpuTime(), m.bytesSent(), load.Open
	busiestLoop, childCPU := m.engine.WatchLoops(), m.children.CPUTime()
	quotaReads := rate.Sometimes{Interval: 30 * time.Second} // a running container can be resized
	for bridge.Sleep(ctx, load.SampleInterval) {
		quotaReads.Do(func() { m.cpuQuota.Store(readCPUQuota(os.DirFS("/"))) })
		now, cpuNow, sentNow := time.Now(), cpuTime(), m.bytesSent()
		u := load.Usage{Period: now.Sub(at), CPU: cpuNow - cpu, Loop: busiestLoop(now.Sub(at)), Sessions: m.rooms.SessionsWithMedia()}
		used, limit := readMemory()
		u.Memory = used
		m.memoryLimit.Store(limit)
		if sent > 0 && sentNow > sent { // the sum is 0 while bandwidth is ignored
			u.Sent = sentNow - sent
		}
		at, cpu, sent = now, cpuNow, sentNow
		u.Overloaded = m.controlOverload(u)
		// Children count towards admission, but do not reduce the video of calls: they have a lower priority, and degrade first.
		childCPUNow := m.children.CPUTime()
		u.CPU, childCPU = u.CPU+childCPUNow-childCPU, childCPUNow
		m.load.Record(u)
		status := m.load.Status()
		m.gossipLoad(status)
		m.measureBitrates(idleBitratePeriod)
		m.applyPeerTimelines()
		m.updateFitness(now)
		logLoadChange(m.log, level, status)
		level = status.Level
	}
}

// controlOverload passes the CPU load to the engine, and logs when the reduction of video starts and ends. It reports
// whether the engine has had a recent backlog.
func (m *monitor) controlOverload(u load.Usage) bool {
	limits, was := m.loadLimits(), m.overloaded
	cpu := limits.CPULoad(u)
	recent := m.engine.ControlOverload(limits.Cores > 0, cpu)
	m.overloaded = m.engine.VideoLimit() > 0
	switch {
	case m.overloaded && !was:
		m.log.Warn("node is overloaded; reducing video to protect audio", "percent", percent(cpu))
	case was && !m.overloaded:
		m.log.Info("overload has ended; video is no longer reduced")
	}
	return recent
}

// readMemory returns the bytes of the live heap and the stacks, and the runtime's memory limit or 0. Garbage does not
// count, because the collector frees it near the limit.
func readMemory() (used, limit uint64) {
	s := []runtimemetrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}, {Name: "/gc/gomemlimit:bytes"}}
	runtimemetrics.Read(s)
	if limit = s[2].Value.Uint64(); limit == math.MaxInt64 {
		limit = 0
	}
	return s[0].Value.Uint64() + s[1].Value.Uint64(), limit
}

func logLoadChange(log *slog.Logger, was load.Level, status load.Status) {
	switch {
	case status.Level > was:
		log.Warn("load is high; refusing some new clients", "load", status.Level.String(), "percent", percent(status.Load), "limit", status.Key)
	case status.Level < was:
		log.Info("load has fallen", "load", status.Level.String(), "percent", percent(status.Load))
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
func (m *monitor) bytesSent() uint64 {
	if m.currentConfig().Load.BandwidthMbit == 0 {
		return 0
	}
	e := m.engine.Stats()
	n := e.BytesOut + e.PacketsOut*packetOverhead + e.Repeated*retransmitPacket + e.Padding*paddingPacket
	if m.relays != nil {
		r := m.relays.Stats()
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
func (m *monitor) gossipLoad(status load.Status) {
	if m.node == nil {
		return
	}
	capacity := capacityOf(status)
	capacity.NoStore, capacity.URL, capacity.Timeline = m.db.health.state() != nil, m.currentConfig().Load.NodeURL, m.db.EncodeTimeline()
	m.node.Gossip.SetLoad(m.loadClass(status))
	m.node.Gossip.SetCapacity(capacity)
}

func (m *monitor) loadClass(status load.Status) uint8 {
	return uint8(min(255, int(m.rooms.Stats().Sessions)/sessionsPerLoadStep+percent(status.Load)/percentPerLoadStep))
}

func capacityOf(status load.Status) membership.Capacity {
	return membership.Capacity{Known: true, Level: uint8(status.Level), Percent: uint8(percent(status.Load) / percentPerLoadStep * percentPerLoadStep)}
}

// loadStats holds the values of loadMetrics.
type loadStats struct {
	load.Status
	joins       load.Refusals
	connections uint64 // refused
	videoLimit  int    // bit/s
}

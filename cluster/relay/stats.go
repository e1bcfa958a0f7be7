package relay

import (
	"maps"
	"slices"

	"dragoman/bridge"
	"dragoman/media"
)

// Counts holds the traffic of relays. BytesIn includes RTP headers; BytesOut counts payload only.
type Counts struct {
	PacketsIn, BytesIn   uint64
	PacketsOut, BytesOut uint64
	Repeated             uint64 // retransmissions, included in PacketsOut
}

func (c *Counts) add(o media.RelayCounts) {
	c.PacketsIn += o.PacketsIn
	c.BytesIn += o.BytesIn
	c.PacketsOut += o.PacketsOut
	c.BytesOut += o.BytesOut
	c.Repeated += o.Repeated
}

// Stats holds the relay metrics. The counters are totals since the start.
type Stats struct {
	Counts
	Lanes   int // open now
	Tunnels int // open lanes that are tunneled through the cluster link
	Limited int // open lanes whose bandwidth limits the outgoing video
	Budget  int // the sum of their budgets, in bit/s
	Taken   int // layers being received
	Served  int // layers being sent
	Opened  uint64
	Lost    uint64 // lanes that broke
	Failed  uint64 // lanes that could not be opened
	Refused uint64 // layer requests that this node refused
	Pulled  uint64 // layers that this node requested
	Dropped uint64 // layers that this node stopped for lack of demand
}

// LaneStats describes the lane to one node. It has an entry per layer, which is too many for metric labels.
type LaneStats struct {
	Node bridge.NodeID
	media.RelayStats
}

// Stats returns the counters.
func (r *Relays) Stats() Stats {
	c := &r.count
	s := Stats{
		Opened: c.opened.Load(), Lost: c.lost.Load(), Failed: c.failed.Load(), Refused: c.refused.Load(),
		Pulled: c.pulled.Load(), Dropped: c.dropped.Load(), Tunnels: len(r.Tunneled()),
	}
	lanes := r.Lanes()
	r.mu.Lock()
	s.Counts = r.past
	for relay := range r.counted {
		s.add(relay.Stats().RelayCounts)
	}
	r.mu.Unlock()
	for _, l := range lanes {
		s.Lanes++
		if l.Budget > 0 {
			s.Limited++
			s.Budget += l.Budget
		}
		s.Taken += len(l.Takes)
		s.Served += len(l.Serves)
	}
	return s
}

// Lanes returns the statistics of the open lanes, sorted by node.
func (r *Relays) Lanes() (all []LaneStats) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, node := range slices.Sorted(maps.Keys(r.lanes)) {
		if l := r.lanes[node]; l.up() {
			all = append(all, LaneStats{Node: node, RelayStats: l.relay.Stats()})
		}
	}
	return all
}

package history

import (
	"cmp"
	"net/netip"
	"sync"
	"time"

	"dragoman/bridge"
)

// maxQueued is the number of ended sessions that wait for the store at most. Further ones are dropped.
const maxQueued = 5000

// A Node supplies the facts that a session does not know. Its methods must not block.
type Node interface {
	// Load returns the used fraction of the CPU or the bandwidth, whichever is higher.
	Load() float64
	// SocketDrops returns the number of media packets for which the node's sockets have had no room.
	SocketDrops() uint64
	// IsTURN reports whether an address is an allocation of the node's TURN server. Not every client signals that.
	IsTURN(netip.AddrPort) bool
	// MeasureImport returns the bitrate, in bit/s, and the lost fraction of a stream from a federated server.
	MeasureImport(bridge.PublicationID) (bitrate int, loss float64)
}

// Stats holds the metrics of a Collector.
type Stats struct {
	Running, Queued int    // sessions: being recorded, and ended but not stored yet
	Written         uint64 // records, including updates
	Failed          uint64 // writes
	Dropped         uint64 // records of ended sessions
}

// A Collector turns the reports of a node's sessions into records. Its methods may be called from any goroutine.
type Collector struct {
	name    bridge.NodeID
	node    Node
	enabled func() bool

	mu          sync.Mutex            // never held while the store is called
	calls       map[bridge.UUID]*call // by bridge.Call.ID
	ended       []Record              // oldest first
	stats       Stats
	load        float64
	drops       uint64    // Node.SocketDrops at the latest check
	losingUntil time.Time // see nodeState.losing
}

// NewCollector returns a collector that records while enabled returns true. Run writes its records.
func NewCollector(name bridge.NodeID, node Node, enabled func() bool) *Collector {
	return &Collector{name: name, node: node, enabled: enabled, calls: map[bridge.UUID]*call{}}
}

// Report implements bridge.LocalConfig.ReportCall. It never waits for the store.
func (c *Collector) Report(r bridge.CallReport) {
	if !c.enabled() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.calls, r.ID)
		return
	}
	c.completeReport(&r)
	c.mu.Lock()
	defer c.mu.Unlock()
	running := c.calls[r.ID]
	if running != nil && r.To.Sub(running.record.Joined) > MaxDuration {
		c.queueRecord(running, EndMoved)
		running = nil
	}
	if running == nil {
		running = newCall(&r, c.name)
		c.calls[r.ID] = running
	}
	running.add(&r, nodeState{load: c.load, losing: r.From.Before(c.losingUntil)})
	if r.Ended {
		delete(c.calls, r.ID)
		c.queueRecord(running, cmp.Or(ends[r.Reason], EndUnknown))
	}
}

// completeReport adds the node's facts to a session's report.
func (c *Collector) completeReport(r *bridge.CallReport) {
	if r.Path == bridge.PathUDP && c.node.IsTURN(r.Remote) {
		r.Path = bridge.PathTURN
	}
	for _, id := range r.Imported {
		bitrate, loss := c.node.MeasureImport(id)
		r.Up.Bytes += uint64(float64(bitrate) / 8 * r.To.Sub(r.From).Seconds())
		r.RelayLoss = max(r.RelayLoss, loss)
	}
}

// queueRecord queues the last version of a record. The lock is held.
func (c *Collector) queueRecord(ended *call, why End) {
	if len(c.ended) >= maxQueued {
		c.stats.Dropped++
		return
	}
	ended.record.End = why
	c.ended = append(c.ended, ended.snapshot())
}

// checkNode updates the node's condition.
func (c *Collector) checkNode() {
	const (
		minDrops      = 10              // since the previous check
		feedbackDelay = 2 * time.Second // until clients have reported a loss
	)
	load, drops := c.node.Load(), c.node.SocketDrops()
	c.mu.Lock()
	defer c.mu.Unlock()
	if drops >= c.drops+minDrops {
		c.losingUntil = time.Now().Add(feedbackDelay)
	} else if now := time.Now(); now.After(c.losingUntil) && c.isLossCommon() {
		c.losingUntil = now
	}
	c.load, c.drops = load, drops
}

// isLossCommon reports whether most clients lose packets, which points to the node's own network. Clients with the same
// address share a network, so they count once. The lock is held.
func (c *Collector) isLossCommon() bool {
	const minAddresses = 3
	lossy, clean := map[netip.Addr]struct{}{}, 0
	for _, running := range c.calls {
		switch {
		case !running.remote.IsValid():
		case running.lossy:
			lossy[running.remote] = struct{}{}
		default:
			clean++
		}
	}
	return len(lossy) >= minAddresses && len(lossy) > 2*clean
}

// Stats returns the collector's metrics.
func (c *Collector) Stats() Stats {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.stats
	s.Running, s.Queued = len(c.calls), len(c.ended)
	return s
}

package serve

import (
	"context"
	"net/netip"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/history"
)

// historyFlushTime is how long a shutdown waits for the last records of the call history.
const historyFlushTime = 3 * time.Second

// openHistory creates the collector of the call history, to which the sessions report.
func openHistory(_ context.Context, s *Server) error {
	name, _ := s.cfg.Cluster.NodeName() // records are useful without a host name, too
	s.calls.Collector = history.NewCollector(bridge.NodeID(name), historyNode{s.meter, s}, func() bool { return s.currentConfig().History.Retention > 0 })
	export(s.metrics, historyMetrics(), s.calls.Stats)
	return nil
}

// runHistory starts writing the call history. It needs the node's load.
func runHistory(_ context.Context, s *Server) error {
	store := s.db.Calls()
	s.life.spawn(func(ctx context.Context) { s.calls.Run(ctx, store, s.log) })
	s.life.onClose(func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, historyFlushTime)
		defer cancel()
		if err := s.calls.Flush(ctx, store); err != nil {
			s.log.Warn("could not write the call history at shutdown", "records", s.calls.Stats().Queued, "err", err)
		}
		return nil
	})
	return nil
}

// historyNode implements history.Node.
type historyNode struct {
	mediaMeter
	server *Server
}

// Load implements history.Node. Memory and connections limit admission, but do not affect media.
func (n historyNode) Load() float64 {
	s := n.server.monitor.load.Status()
	return max(s.CPU, s.Bandwidth, n.server.monitor.load.CPU(n.server.availableCores()))
}

// IsTURN implements history.Node.
func (n historyNode) IsTURN(from netip.AddrPort) bool {
	return n.server.turn != nil && n.server.turn.IsAllocation(from)
}

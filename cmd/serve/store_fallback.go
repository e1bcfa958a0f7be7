package serve

import (
	"context"
	"sync/atomic"

	"dragoman/bridge"
	"dragoman/bridge/gate"
	"dragoman/bridge/store"
)

// fallbackTopic starts the requests of store.Fallback between nodes.
const fallbackTopic = "store-fallback "

// startFallback makes joins to running rooms independent of the database. It must precede all uses of d.revoked.
func (d *database) startFallback(s *Server) {
	var started atomic.Bool // s.node is set
	d.fallback = store.NewFallback(d.DB, store.FallbackConfig{
		Rooms: func() []bridge.RoomID { return s.rooms.Rooms() },
		Down:  func() bool { return d.health.state() != nil },
		Peers: func() (ids []bridge.NodeID) {
			if !started.Load() || s.node == nil {
				return nil
			}
			self := s.node.Gossip.Self().ID
			for _, n := range s.node.Gossip.View().Nodes {
				if n.ID != self && n.Compatible() {
					ids = append(ids, n.ID)
				}
			}
			return ids
		},
		Request: func(ctx context.Context, node bridge.NodeID, request []byte) ([]byte, error) {
			return s.node.ReportOf(ctx, node, fallbackTopic+string(request))
		},
	})
	d.revoked = gate.NewRevocations(func() gate.TicketStore { return d.fallback.Revocations() }, s.log)
	s.life.spawn(func(ctx context.Context) {
		started.Store(s.life.waitForStart())
		for started.Load() && pause(ctx, storeCheckInterval) {
			_ = d.fallback.Refresh(ctx) // the health check reports an unusable database
		}
	})
}

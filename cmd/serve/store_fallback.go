package serve

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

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
		Rooms: func() []bridge.RoomID {
			rooms := s.rooms.Rooms()
			if s.node != nil {
				rooms = append(rooms, s.node.JoinedRooms()...)
			}
			slices.Sort(rooms)
			return slices.Compact(rooms)
		},
		Stopped: s.isStopped,
		Down:    func() bool { return d.health.state() != nil },
		Peers: func() (peers []store.Peer) {
			if !started.Load() || s.node == nil {
				return nil
			}
			self := s.node.Gossip.Self().ID
			for _, n := range s.node.Gossip.View().Nodes {
				if n.ID != self && n.Compatible() {
					peers = append(peers, store.Peer{ID: n.ID, Address: n.Gossip})
				}
			}
			return peers
		},
		Request: func(ctx context.Context, node bridge.NodeID, request []byte) ([]byte, error) {
			return s.node.ReportOf(ctx, node, fallbackTopic+string(request))
		},
	})
	d.revoked = gate.NewRevocations(func() gate.TicketStore { return d.fallback.Revocations() }, s.log)
	s.life.spawn(func(ctx context.Context) {
		started.Store(s.life.waitForStart())
		for started.Load() && bridge.Sleep(ctx, storeCheckInterval) {
			_ = d.fallback.Refresh(ctx) // the health check reports an unusable database
		}
	})
}

// isStopped reports whether a node's host refuses connections to its gossip port. A node that is cut off gets no response.
func (e *env) isStopped(ctx context.Context, p store.Peer) bool {
	ctx, cancel := context.WithTimeout(ctx, 250*time.Millisecond)
	defer cancel()
	c, err := e.network.DialTCP(ctx, p.Address)
	if err == nil {
		c.Close()
	}
	return errors.Is(err, syscall.ECONNREFUSED)
}

// clusterStore gives the dialects the records that this cluster's rooms write. Only those show that a room was closed.
type clusterStore struct {
	*store.Fallback
	cluster string
}

// Checkpoints implements persist.Store.
func (s clusterStore) Checkpoints() bridge.Checkpoints { return s.CheckpointsOf(s.cluster) }

// Package whip serves WHIP (RFC 9725), with which an encoder publishes into a room, and WHEP, with which a player
// receives a room. Both use one HTTP request for the SDP offer and answer, and never renegotiate.
//
// The Service is not a dialects.Dialect, because it has no connections and LiveKit's dialect shares it. Each session has
// one peer connection, and runs in one goroutine. An encoder is a participant, and so are all players of one key together.
package whip

import (
	"context"
	"sync/atomic"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

// Name is the dialect name of encoders and players.
const Name = "whip"

// Options holds the settings and dependencies of a Service.
type Options struct {
	Env         dialects.Env
	Keys        persist.StreamKeys
	MaxSessions int // on this node
	MaxKeys     int // of the operator, and of each dialect

	Node    bridge.NodeID // empty without a cluster
	Cluster Cluster       // nil without a cluster
}

// Cluster carries requests to Service.Respond on other nodes.
type Cluster interface {
	Request(ctx context.Context, node bridge.NodeID, request []byte) ([]byte, error)
	// RequestAll returns the responses of the other nodes that respond.
	RequestAll(ctx context.Context, request []byte) map[bridge.NodeID][]byte
}

// Stats holds the metrics of a Service.
type Stats struct {
	Sessions int64  // current
	Started  uint64 // sessions
	Limited  uint64 // requests refused by a limit
}

// Service holds the sessions of one node. It implements dialects.WHIP.
type Service struct {
	opts  Options
	env   dialects.Env
	table chan sessionTable // holds one value; the goroutine that has received it may use it

	started, limited atomic.Uint64
}

// sessionTable is nil after Close.
type sessionTable map[bridge.UUID]*session

// New returns a Service, which the caller must close.
func New(o Options) *Service {
	s := &Service{opts: o, env: o.Env, table: make(chan sessionTable, 1)}
	s.table <- sessionTable{}
	return s
}

// Close ends all sessions, and waits until they have left their rooms.
func (s *Service) Close() {
	all := <-s.table
	s.table <- nil
	for _, s := range all {
		s.cancel(endReason(bridge.ByShutdown))
	}
	for _, s := range all {
		<-s.done
	}
}

// Stats returns the current metrics.
func (s *Service) Stats() (stats Stats) {
	s.withTable(func(t sessionTable) { stats.Sessions = int64(len(t)) })
	stats.Started, stats.Limited = s.started.Load(), s.limited.Load()
	return stats
}

func (s *Service) withTable(f func(sessionTable)) {
	t := <-s.table
	defer func() { s.table <- t }()
	f(t)
}

// register adds a session to the table, unless the table is full or closed.
func (s *Service) register(x *session) (err error) {
	s.withTable(func(t sessionTable) {
		switch {
		case t == nil:
			err = bridge.Errorf(bridge.Unavailable, "the server is shutting down: try again in a moment")
		case len(t) >= s.opts.MaxSessions:
			s.limited.Add(1)
			err = bridge.Errorf(bridge.Unavailable, "the node has reached its limit of %d sessions (whip.max_sessions)", s.opts.MaxSessions)
		default:
			t[x.id] = x
		}
	})
	return err
}

// limits returns the operator's limits for signalling, with defaults.
func (s *Service) limits() dialects.Limits {
	if s.env.Now != nil {
		return s.env.Now().Or(dialects.DefaultLimits)
	}
	return s.env.Limits.Or(dialects.DefaultLimits)
}

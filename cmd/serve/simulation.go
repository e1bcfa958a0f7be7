package serve

import (
	"errors"
	"net/http"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/access"
	"dragoman/bridge/store"
	"dragoman/cluster"
	"dragoman/config"
	"dragoman/media"
)

// This file supports servers with Options.Network and Options.Media, which can run in virtual time.

// httpTransport returns the transport for outgoing requests. On the host's network it returns nil, which selects each
// client's default.
func (e *env) httpTransport() http.RoundTripper {
	if !e.network.IsSimulated() {
		return nil
	}
	return &http.Transport{DialContext: e.network.Dial, DisableKeepAlives: true}
}

// checkWithoutEngine refuses the features that cannot start with Options.Media.
func checkWithoutEngine(c *config.Config) error {
	turn := c.Media.TURN
	hasMediaPorts := turn.UDP+turn.TCP+turn.TLS != "" || sharesPort(c)
	lacksSIPAddress := c.SIP.Enabled() && c.SIP.Address == ""
	if hasMediaPorts || lacksSIPAddress || c.Recorder.Dir != "" {
		return errors.New("cannot replace the media engine: TURN, a shared port, the recorder and SIP without sip.address need it")
	}
	return nil
}

// idleMeter is the mediaMeter of a server without an engine.
type idleMeter struct{}

func (idleMeter) Stats() media.Stats                                        { return media.Stats{} }
func (idleMeter) PeerStats() []media.PeerStats                              { return nil }
func (idleMeter) SummarizePeers(func(bridge.RoomID) bool) []media.PeerStats { return nil }
func (idleMeter) SocketDrops() uint64                                       { return 0 }
func (idleMeter) MeasureImport(bridge.PublicationID) (int, float64)         { return 0, 0 }
func (idleMeter) ControlOverload(bool, float64) bool                        { return false }
func (idleMeter) VideoLimit() int                                           { return 0 }

func (idleMeter) WatchLoops() func(time.Duration) time.Duration {
	return func(time.Duration) time.Duration { return 0 }
}

// Internals holds the components through which tests inspect a server and inject faults.
type Internals struct {
	DB       *store.DB
	Fallback *store.Fallback
	Local    *bridge.Local    // this node's rooms
	Rooms    bridge.Host      // the rooms of all nodes
	Access   *access.Host     // Rooms, as the dialects join them
	Cluster  *cluster.Running // nil without a cluster
	// CancelTasks ends all tasks and requests, without the steps that precede this in Close.
	CancelTasks func()
}

// Internals returns the components of a started server.
func (s *Server) Internals() Internals {
	return Internals{
		DB: s.db.DB, Fallback: s.db.fallback, Local: s.rooms, Rooms: s.allRooms(), Access: s.access, Cluster: s.node,
		CancelTasks: s.life.cancel,
	}
}

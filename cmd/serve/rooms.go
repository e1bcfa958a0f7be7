package serve

import (
	"context"
	"log/slog"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/access"
	"dragoman/bridge/catalog"
	"dragoman/bridge/gate"
)

// startRooms starts the host of this node's rooms.
func startRooms(_ context.Context, s *Server) error {
	c := bridge.LocalConfig{
		ConsentWords: listConsentWords(s.catalog),
		Media:        s.taps.Media(s.tracer.Media(s.media)),
		Check:        gate.Check, History: s.db.History(), Checkpoints: s.db.CheckpointsOf(s.cfg.Cluster.Name), Invite: access.CheckInvite(s.db.fallback), Observe: s.observeRoom,
		Peers: s.cfg.Limits.PeerConnections, Rooms: s.cfg.Limits.Rooms, Unused: s.cfg.Limits.UnusedRooms, Log: slog.New(roomLog{s.log.Handler()}),
		Memory: s.budgets.memory, CatchUp: bridge.CatchUpLimit{Time: s.cfg.Cluster.CatchUp.Time, Bytes: int(s.cfg.Cluster.CatchUp.Bytes)},
		ReportCall: s.calls.Report, Failovers: s.db.Failovers,
	}
	if s.auth.limiter != nil {
		c.LoginLimiter = s.auth.limiter
	}
	s.rooms = bridge.NewLocal(c)
	s.rooms.LimitCameras(s.cfg.Limits.LiveCameras)
	s.rooms.LimitGroups(s.cfg.Limits.BreakoutRooms)
	s.life.onStop(s.rooms.Close)
	export(s.metrics, roomMetrics(), s.rooms.Stats)
	return nil
}

// listConsentWords returns the yes and no of all languages, including those that are not enabled.
func listConsentWords(c *catalog.Catalog) bridge.ConsentWords {
	words := bridge.ConsentWords{}
	for _, l := range c.All() {
		words[strings.ToLower(l.Text("word.yes"))] = bridge.ConsentYes
	}
	for _, l := range c.All() { // second, so that a word with both meanings never gives consent
		words[strings.ToLower(l.Text("word.no"))] = bridge.ConsentNo
	}
	return words
}

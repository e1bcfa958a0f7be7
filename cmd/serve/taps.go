package serve

import (
	"context"
	"log/slog"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/dialects/transcript/tap"
)

// tapTopic starts the report topics that carry a request to the taps.
const tapTopic = "tap "

func newTaps(c config.Transcripts, log *slog.Logger) *tap.Hub {
	return tap.New(tap.Config{
		Dir: c.Dir, FileSize: int64(c.FileSize), TotalSize: int64(c.TotalSize),
		Taps: c.Taps, Buffer: int(c.Buffer), History: int(c.History), Live: c.Live, VerbatimChat: c.VerbatimChat, Log: log,
	})
}

// startTaps starts the taps that the configuration lists.
func startTaps(_ context.Context, s *Server) error {
	s.life.onStop(func(context.Context) error { return s.taps.Close() })
	export(s.metrics, tapMetrics(), s.taps.Stats)
	site := tap.Site{Lookup: s.access.Lookup, AnyLogin: s.cfg.Dev, Prefixes: map[string]string{}}
	site.IsScheduled = func(ctx context.Context, room bridge.RoomID) bool {
		m, err := s.db.Meetings().OfRoom(ctx, room, persist.AccountID{})
		return err == nil && !m.IsStandingRoom()
	}
	for _, d := range s.dialects.enabled {
		site.Prefixes[d.settings.Name] = d.settings.RoutePrefix()
	}
	if s.node != nil {
		site.Cluster = reportLinks{s.node, tapTopic}
	}
	s.taps.SetSite(site)
	var all []admin.Selection
	for _, name := range s.cfg.Transcripts.Dialects {
		all = append(all, admin.Selection{Dialect: name})
	}
	for _, name := range s.cfg.Transcripts.Rooms {
		all = append(all, admin.Selection{Room: name})
	}
	for _, of := range all {
		if err := s.taps.Record(of, true); err != nil {
			return err
		}
	}
	return nil
}

func tapMetrics() []metric[tap.Stats] {
	return []metric[tap.Stats]{
		newMetric(gauge, "taps", "Running transcript taps and live views.", func(s tap.Stats) int64 { return s.Running }),
		newMetric(counter, "taps_refused_total", "Transcript taps and live views refused because of the limit transcripts.taps.", func(s tap.Stats) int64 { return s.Refused }),
		newMetric(counter, "taps_stopped_total", "Transcript taps and live views stopped by a size limit or a write error.", func(s tap.Stats) int64 { return s.Stopped }),
	}
}

package serve

import (
	"fmt"
	"log/slog"
	"time"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/dialects/admin"
	"dragoman/dialects/transcript/tap"
)

func newTaps(c config.Recording, log *slog.Logger) *tap.Hub {
	return tap.New(tap.Config{
		Dir: c.Dir, FileSize: int64(c.FileSize), TotalSize: int64(c.TotalSize),
		Taps: c.Taps, Buffer: int(c.Buffer), History: int(c.History), Live: c.Live, Log: log,
	})
}

// checkRecordings returns an error if recording.dialects names a dialect that is not enabled.
func (s *Server) checkRecordings() error {
	for _, name := range s.cfg.Recording.Dialects {
		if s.counts[name] == nil {
			return fmt.Errorf("recording.dialects: %q is not an enabled dialect", name)
		}
	}
	return nil
}

// startRecordings starts the recordings that the configuration lists.
func (s *Server) startRecordings() error {
	var all []admin.Selection
	for _, name := range s.cfg.Recording.Dialects {
		all = append(all, admin.Selection{Dialect: name})
	}
	for _, name := range s.cfg.Recording.Rooms {
		all = append(all, admin.Selection{Room: name})
	}
	for _, of := range all {
		if err := s.taps.Record(of, true); err != nil {
			return err
		}
	}
	return nil
}

// roundTrips returns the round-trip time of each participant's slowest peer, in milliseconds.
func (s *Server) roundTrips() map[string]float64 {
	s.mu.Lock()
	engine := s.engine
	s.mu.Unlock()
	all := map[string]float64{}
	if engine == nil {
		return all
	}
	for _, p := range engine.PeerStats() {
		if id := p.Owner.String(); p.RoundTrip > 0 && p.State == bridge.PeerConnected {
			all[id] = max(all[id], float64(p.RoundTrip)/float64(time.Millisecond))
		}
	}
	return all
}

func tapMetrics() []metric[tap.Stats] {
	return []metric[tap.Stats]{
		newMetric(gauge, "taps", "Running signalling recordings and live views.", func(s tap.Stats) int64 { return s.Running }),
		newMetric(counter, "taps_refused_total", "Recordings and live views refused because of the limit recording.taps.", func(s tap.Stats) int64 { return s.Refused }),
		newMetric(counter, "taps_stopped_total", "Recordings and live views stopped by a size limit or a write error.", func(s tap.Stats) int64 { return s.Stopped }),
	}
}

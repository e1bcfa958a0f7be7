package serve

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"dragoman/bridge"
)

// dbHealth is the result of the database health checks. While they fail, running rooms continue; see
// storeUnready.
type dbHealth struct {
	mu      sync.Mutex
	err     error     // nil if the database is usable
	since   time.Time // start of the current outage
	outages uint64
}

const (
	storeCheckInterval = time.Second     // between health checks
	storeCheckTimeout  = 2 * time.Second // for one health check
	writeCheckEvery    = 10              // every nth check also writes
	minFreeDisk        = 1 << 20         // bytes that must be free on a SQLite database's disk
)

// watchHealth checks the database periodically until ctx ends.
func (d *database) watchHealth(ctx context.Context, log *slog.Logger) {
	tick := time.NewTicker(storeCheckInterval)
	defer tick.Stop()
	for n := 0; ; n++ {
		wrong := d.checkHealth(ctx, n%writeCheckEvery == 0 || d.health.state() != nil)
		if ctx.Err() != nil {
			return
		}
		d.health.record(wrong, log)
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// checkHealth returns an error if the database is unusable.
func (d *database) checkHealth(ctx context.Context, write bool) error {
	ctx, cancel := context.WithTimeout(ctx, storeCheckTimeout)
	defer cancel()
	if d.file != "" {
		if free, known := diskFree(filepath.Dir(d.file)); known && free < minFreeDisk {
			return bridge.Errorf(bridge.Unavailable, "no space left on the database's disk")
		}
	}
	return d.CheckHealth(ctx, write)
}

// state returns the error of the last check, or nil.
func (h *dbHealth) state() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.err
}

// record stores the result of a check, and logs each change of state once.
func (h *dbHealth) record(wrong error, log *slog.Logger) {
	h.mu.Lock()
	before, since := h.err, h.since
	h.err = wrong
	if before == nil && wrong != nil {
		h.since = time.Now()
		h.outages++
	}
	h.mu.Unlock()
	switch {
	case before == nil && wrong != nil:
		cause := wrong
		if e, ok := errors.AsType[*bridge.Error](wrong); ok && e.Err != nil {
			cause = e.Err
		}
		log.Error("database unavailable; only running rooms are served until it recovers", "err", wrong, "cause", strings.TrimSpace(cause.Error()))
	case before != nil && wrong == nil:
		log.Info("database available again", "away", time.Since(since).Round(time.Millisecond).String())
	}
}

// storeHealth is the snapshot of dbHealth for metrics.
type storeHealth struct {
	usable  bool
	outages uint64
}

func (h *dbHealth) stats() storeHealth {
	h.mu.Lock()
	defer h.mu.Unlock()
	return storeHealth{h.err == nil, h.outages}
}

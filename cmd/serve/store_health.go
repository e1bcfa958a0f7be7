package serve

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"dragoman/bridge"
)

// health is what the node has found out about its database. Clients go on where they
// can; new ones are better off elsewhere.
type health struct {
	mu      sync.Mutex
	wrong   error     // nil: it can be used
	since   time.Time // of wrong
	outages uint64
}

const (
	looking  = time.Second     // between two looks at the database
	checkup  = 2 * time.Second // for its answer
	writing  = 10              // looks of which one also writes
	freeDisk = 1 << 20         // bytes that a disk with a database of ours needs
)

// watchStore looks whether the database can be used.
func (s *Server) watchStore() {
	tick := time.NewTicker(looking)
	defer tick.Stop()
	for n := 0; ; n++ {
		wrong := s.tryStore(n%writing == 0 || s.health.state() != nil)
		if s.base.Err() != nil {
			return
		}
		s.health.found(wrong, s)
		select {
		case <-tick.C:
		case <-s.base.Done():
			return
		}
	}
}

// tryStore says what is wrong with the database.
func (s *Server) tryStore(write bool) error {
	ctx, cancel := context.WithTimeout(s.base, checkup)
	defer cancel()
	if file := s.db.file; file != "" {
		if free, known := diskFree(filepath.Dir(file)); known && free < freeDisk {
			return bridge.Errorf(bridge.Unavailable, "no space left on the disk of the database")
		}
	}
	if write {
		return s.db.Usable(ctx)
	}
	return s.db.Ready(ctx)
}

// state returns what is wrong; nil: nothing.
func (h *health) state() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.wrong
}

// found notes the result of a look. What has changed is in the log once.
func (h *health) found(wrong error, s *Server) {
	h.mu.Lock()
	before, since := h.wrong, h.since
	h.wrong = wrong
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
		s.log.Error("the database cannot be used: the node takes no new clients until it can", "err", wrong, "cause", strings.TrimSpace(cause.Error()))
	case before != nil && wrong == nil:
		s.log.Info("the database can be used again", "away", time.Since(since).Round(time.Millisecond).String())
	}
}

// storeHealth is what the metrics say.
type storeHealth struct {
	usable  bool
	outages uint64
}

func (h *health) stats() storeHealth {
	h.mu.Lock()
	defer h.mu.Unlock()
	return storeHealth{h.wrong == nil, h.outages}
}

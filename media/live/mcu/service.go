// Package mcu composes the room pictures of a node: the videos of a meeting as one, for NkMEDIA's mcu sessions and for WHEP
// players. A picture runs while it has a viewer, and the engine forwards it like any other track.
package mcu

import (
	"context"
	"log/slog"
	"os/exec"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/ffmpeg"
	"dragoman/media/live"
)

// Config configures a Service.
type Config struct {
	Rooms        bridge.Host
	Media        *media.Engine
	FFmpeg       string // the program's name or path; empty: none
	StartProcess ffmpeg.StartFunc
	// Admit reports whether the node has the capacity for a picture, beside the running ones of other rooms. starting counts
	// those of them that the load may lack. It must not block.
	Admit      func(running, starting int) bool
	Overloaded func() bool // see live.Config; may be nil
	Log        *slog.Logger
}

// Stats holds the metrics of a Service.
type Stats struct {
	Pictures int64  // running
	Viewers  int64  // including those that have the switched video
	Refused  uint64 // attempts to start a picture while the node was busy
	Failed   uint64 // pictures that have ended with an error
}

// Service implements bridge.Pictures.
type Service struct {
	cfg             Config
	ctx             context.Context
	stop            context.CancelFunc
	running         sync.WaitGroup
	refused, failed atomic.Uint64

	mu       sync.Mutex // also guards the pictures' viewers
	pictures map[pictureKey]*picture
}

type pictureKey struct {
	room   bridge.RoomID
	layout bridge.Layout
}

// New returns a Service, which the caller must close.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, pictures: map[pictureKey]*picture{}}
	s.ctx, s.stop = context.WithCancel(context.Background())
	return s
}

// Watch implements bridge.Pictures.
func (s *Service) Watch(req bridge.PictureRequest) bridge.PictureViewer {
	s.mu.Lock()
	defer s.mu.Unlock()
	key := pictureKey{req.Room, req.Layout}
	p := s.pictures[key]
	if p == nil {
		p = s.startPicture(key)
	}
	v := &viewer{PictureRequest: req, picture: p}
	p.viewers = append(p.viewers, v)
	p.signal()
	return v
}

// startPicture needs the lock.
func (s *Service) startPicture(key pictureKey) *picture {
	p := &picture{pictureKey: key, service: s, changed: make(chan struct{}, 1), log: s.cfg.Log.With("room", string(key.room), "layout", key.layout)}
	var ctx context.Context
	ctx, p.stop = context.WithCancel(s.ctx)
	refusal := s.admit(p)
	if s.pictures[key] = p; ctx.Err() == nil {
		s.running.Go(func() { p.run(ctx, refusal) })
	}
	return p
}

// admit decides whether a picture may start, and stores the result in it. It needs the lock.
func (s *Service) admit(p *picture) error {
	running, starting := 0, 0
	for _, o := range s.pictures {
		if o.err != nil || o.room == p.room { // the room's other layout is often about to end
			continue
		}
		running++
		if time.Since(o.admitted) < live.LoadRamp {
			starting++
		}
	}
	switch _, missing := exec.LookPath(s.cfg.FFmpeg); { // FFmpeg can be installed later
	case s.ctx.Err() != nil:
		p.err = bridge.Errorf(bridge.Unavailable, "the server is shutting down")
	case missing != nil:
		p.err = bridge.Errorf(bridge.NotSupported, "FFmpeg was not found; install it, or set recorder.ffmpeg")
	case !s.cfg.Admit(running, starting):
		s.refused.Add(1)
		p.err = bridge.Errorf(bridge.Unavailable, "the node is too busy")
	default:
		p.err, p.admitted = nil, time.Now()
	}
	return p.err
}

// Stats returns the current metrics.
func (s *Service) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	stats := Stats{Refused: s.refused.Load(), Failed: s.failed.Load()}
	for _, p := range s.pictures {
		stats.Viewers += int64(len(p.viewers))
		if p.err == nil {
			stats.Pictures++
		}
	}
	return stats
}

// Close ends all pictures, and waits for their processes.
func (s *Service) Close() {
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	s.running.Wait()
}

// Package capture captures publications into files without transcoding video, and composes the files into one.
//
// A Capture writes one file per publication and an index into a directory. Repair completes such a directory after a
// crash, Mix adds the audio mix, and Compose turns it into one file with FFmpeg.
//
// All times in this package are durations since the start of the capture.
package capture

import (
	"errors"
	"fmt"
	"image"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/frames"
	"dragoman/media/scene"
)

const (
	// tickInterval is how often the queues are emptied.
	tickInterval = 100 * time.Millisecond
	// delay is how far the files lag behind the clock, so that late packets still find their place.
	delay = 1500 * time.Millisecond
	// flushInterval is how often buffered data is written. A crash loses at most delay plus flushInterval.
	flushInterval = time.Second
	// maxChanges is the number of calls to Set, Remove and SetSpeaker that may wait for a blocked disk.
	maxChanges = 1 << 14
)

// Media supplies the packets. *media.Engine implements it.
type Media interface {
	NewOutlet(media.OutletConfig) (*media.Outlet, error)
}

// Config configures a Capture.
type Config struct {
	Dir   string // created if necessary; it must not contain another capture
	Media Media
	Room  bridge.RoomID // of the publications
	// ClockOffset is the time of the clock that all nodes share minus the local time; nil: unknown.
	ClockOffset *time.Duration
	// OnLoss, if set, is called in the capture's goroutine when a loss is noted. It must not block.
	OnLoss func(LossReport)
}

// Source is a publication to capture.
type Source = scene.Source

// Stats holds the counters of a Capture.
type Stats struct {
	Bytes   int64  // written to all files
	Dropped uint64 // packets that did not fit into a queue because the disk was too slow
	Gaps    uint64 // interruptions of video by lost or damaged packets
}

// counters is the concurrent form of Stats.
type counters struct {
	bytes         atomic.Int64
	dropped, gaps atomic.Uint64
}

// Capture is a running capture. Its methods are safe for concurrent use, and only Close waits for the disk.
type Capture struct {
	room      bridge.RoomID
	subscribe frames.SubscribeFunc
	start     time.Time
	counts    counters
	quit      chan struct{}
	done      chan struct{}
	err       error // valid after done is closed

	mu      sync.Mutex
	closed  bool
	paused  bool
	inputs  map[bridge.PublicationID]*[2]*frames.Input // by bridge.Track
	changes []func(*session)
}

// Start starts a capture without sources. The caller must call Close.
func Start(cfg Config) (*Capture, error) {
	return start(cfg, func(c media.OutletConfig) (frames.Outlet, error) { return cfg.Media.NewOutlet(c) }, createFile)
}

func start(cfg Config, subscribe frames.SubscribeFunc, create createFunc) (*Capture, error) {
	if err := os.MkdirAll(cfg.Dir, 0o700); err != nil {
		return nil, fmt.Errorf("cannot create the recording's directory: %w", err)
	}
	c := &Capture{
		room: cfg.Room, subscribe: subscribe, start: time.Now(), quit: make(chan struct{}), done: make(chan struct{}),
		inputs: map[bridge.PublicationID]*[2]*frames.Input{},
	}
	s, err := newSession(&disk{dir: cfg.Dir, create: create, counts: &c.counts}, c.start, cfg.ClockOffset)
	if err != nil {
		return nil, err
	}
	s.onLoss = cfg.OnLoss
	go c.run(s)
	return c, nil
}

// Set adds a source, or updates the name and the track states of one that was added. Media from before the call is
// not captured.
func (c *Capture) Set(src Source) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.checkOpen(); err != nil {
		return err
	}
	inputs := c.inputs[src.Publication]
	if inputs == nil {
		inputs = new([2]*frames.Input)
		c.inputs[src.Publication] = inputs
	}
	now := time.Since(c.start)
	var errs error
	for track, state := range [...]bridge.TrackState{bridge.Audio: src.Audio, bridge.Video: src.Video} {
		switch in := inputs[track]; {
		case in == nil && state == bridge.Live && !src.Encrypted:
			var err error
			inputs[track], err = c.openInput(src.Publication, bridge.Track(track), now)
			errs = errors.Join(errs, err)
		case in != nil && state == bridge.Absent:
			in.Close()
			inputs[track] = nil
		case in != nil:
			audible := state == bridge.Muted && bridge.Track(track) == bridge.Audio
			in.SetMuted(state != bridge.Live && !audible, now)
		}
	}
	current := *inputs
	c.changes = append(c.changes, func(s *session) { s.setSource(src, current, now) })
	return errs
}

func (c *Capture) openInput(id bridge.PublicationID, track bridge.Track, now time.Duration) (*frames.Input, error) {
	return frames.OpenInput(c.subscribe, frames.InputConfig{
		Room: c.room, Publication: id, Track: track, Start: c.start, Since: now, Dropped: &c.counts.dropped,
	})
}

// Fit captures the simulcast layer of a source that fills a tile; see media.Outlet.Fit.
func (c *Capture) Fit(id bridge.PublicationID, tile image.Point) (rid string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if inputs := c.inputs[id]; inputs != nil && inputs[bridge.Video] != nil {
		return inputs[bridge.Video].Fit(tile.X, tile.Y)
	}
	return ""
}

// checkOpen returns an error if the capture accepts no more changes. The lock is held.
func (c *Capture) checkOpen() error {
	switch {
	case c.closed:
		return bridge.Errorf(bridge.Closed, "the capture has ended")
	case len(c.changes) >= maxChanges:
		return bridge.Errorf(bridge.Unavailable, "cannot change the capture: the disk does not respond")
	}
	return nil
}

// Remove ends the capture of a publication. It ignores an unknown one.
func (c *Capture) Remove(id bridge.PublicationID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.inputs[id] == nil {
		return
	}
	c.closeInputs(id)
	now := time.Since(c.start)
	c.changes = append(c.changes, func(s *session) { s.removeSource(id, now) })
}

// closeInputs unsubscribes from a publication. The lock is held.
func (c *Capture) closeInputs(id bridge.PublicationID) {
	for _, in := range c.inputs[id] {
		if in != nil {
			in.Close()
		}
	}
	delete(c.inputs, id)
}

// SetSpeaker notes the participant who is talking, for the speaker layouts. It ignores one without a source.
func (c *Capture) SetSpeaker(id bridge.ParticipantID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.checkOpen() == nil {
		now := time.Since(c.start)
		c.changes = append(c.changes, func(s *session) { s.setSpeaker(id, now) })
	}
}

// SetPaused notes the start or the end of a pause, which Compose cuts out. The caller force-mutes the sources meanwhile.
func (c *Capture) SetPaused(paused bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.paused == paused {
		return
	}
	e, now := Event{Type: EventResume}, time.Since(c.start)
	if paused {
		if c.checkOpen() != nil { // only a pause may be lost, because a lost resumption would cut out media
			return
		}
		e.Type = EventPause
	}
	c.paused, c.changes = paused, append(c.changes, func(s *session) { s.note(now, e) })
}

// Stats returns the capture's counters.
func (c *Capture) Stats() Stats {
	return Stats{Bytes: c.counts.bytes.Load(), Dropped: c.counts.dropped.Load(), Gaps: c.counts.gaps.Load()}
}

// Done is closed when the capture has ended: after Close, or because a write failed. Close then returns the reason.
func (c *Capture) Done() <-chan struct{} { return c.done }

// Close ends the capture and completes its files. If it returns an error, the files keep what was written until then.
// It is idempotent.
func (c *Capture) Close() error {
	c.stop()
	<-c.done
	return c.err
}

// stop unsubscribes from all publications and signals run.
func (c *Capture) stop() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return
	}
	c.closed = true
	for id := range c.inputs {
		c.closeInputs(id)
	}
	close(c.quit)
}

// run owns the session and does all disk I/O.
func (c *Capture) run(s *session) {
	defer close(c.done)
	ticker := time.NewTicker(tickInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			if s.advance(c.applyChanges(s)); s.disk.err == nil {
				continue
			}
			c.stop()
		case <-c.quit:
		}
		c.err = s.close(c.applyChanges(s))
		return
	}
}

// applyChanges applies the pending changes, and returns a time that is not before any of them.
func (c *Capture) applyChanges(s *session) time.Duration {
	c.mu.Lock()
	changes, now := c.changes, time.Since(c.start)
	c.changes = nil
	c.mu.Unlock()
	for _, apply := range changes {
		apply(s)
	}
	return now
}

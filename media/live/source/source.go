// Package source turns publications into the raw video and audio of a live picture.
//
// Audio and video that a client has sampled at the same time are presented at the same time, Config.Latency later.
package source

import (
	"cmp"
	"errors"
	"image"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/ffmpeg"
	"dragoman/media/frames"
	"dragoman/media/mix"
)

// SampleRate is the rate of the mono mix, in Hz.
const SampleRate = 48000

const defaultLatency = 500 * time.Millisecond

// Media supplies the packets. *media.Engine implements it.
type Media interface {
	NewOutlet(media.OutletConfig) (*media.Outlet, error)
}

// Config configures a Group.
type Config struct {
	Media Media
	Room  bridge.RoomID    // of the publications
	Start ffmpeg.StartFunc // starts the decoders; its owner counts their CPU time
	Log   *slog.Logger
	// Latency is the time from the sampling of media to its presentation, without the network's shortest delay. It is the
	// time for retransmissions. The default is 500 ms.
	Latency time.Duration
	// Immediate presents video on its arrival, for a group without a mix. A retransmission still has the time Latency.
	Immediate bool
	// WriteAudio receives each 20 ms of the mix, also silence, 20 ms after the presentation time of its first sample.
	// Frames are missing after a stall of the process. It must not block, retain pcm, or call the Group. Nil: no mix.
	WriteAudio func(at time.Time, pcm []int16)
}

// Publication is a publication that may be seen and heard.
type Publication struct {
	ID          bridge.PublicationID
	Participant bridge.ParticipantID
	Kind        bridge.Source
	// Video is decoded while it is Live. Audio is mixed while it is Live or Muted, because that mute was only inferred from
	// silence. Any other state discards the track's buffered media.
	Audio, Video bridge.TrackState
}

// Image is the newest decoded frame of a video.
type Image struct {
	// YCbCr is I420 with limited range. It has the video's aspect ratio and even dimensions, and fits into the box of Show.
	// After a change of the box, it has its previous size until the next key frame.
	*image.YCbCr
	Serial  uint64    // differs for each image of a Group
	Decoded time.Time // when the decoder delivered it
}

// Stats holds the counters of a Group.
type Stats struct {
	Failures uint64 // decoders that died or fell silent
	Skips    uint64 // skips to a key frame because a decoder was behind
	Dropped  uint64 // packets that did not fit into a queue
	Gaps     uint64 // interruptions of video by lost or damaged packets
}

// Group holds the sources of one picture. Its methods are safe for concurrent use, and only Close waits for a process.
type Group struct {
	cfg       Config
	subscribe frames.SubscribeFunc
	start     time.Time  // all times in this package are durations since start
	mixer     *mix.Mixer // nil without WriteAudio
	listener  *mix.Listener
	quit      chan struct{}
	running   sync.WaitGroup

	serial, dropped atomic.Uint64

	mu       sync.Mutex
	closed   bool
	pubs     map[bridge.PublicationID]*publication
	siblings map[syncKey][]*publication
	stats    Stats
	lower    bool // see SetLowerLayers
}

// publication is a Publication with its tracks.
type publication struct {
	Publication
	box   image.Point
	voice *voice // nil while it is not mixed
	video *video // nil while it is not shown
}

// syncKey is equal for publications that must be in sync. Some dialects publish a microphone and a camera separately.
type syncKey struct {
	participant bridge.ParticipantID
	kind        bridge.Source
}

func (p *publication) key() syncKey { return syncKey{p.Participant, p.Kind} }

// New creates a group without publications. The caller must call Close.
func New(cfg Config) (*Group, error) {
	return newGroup(cfg, func(c media.OutletConfig) (frames.Outlet, error) { return cfg.Media.NewOutlet(c) })
}

func newGroup(cfg Config, subscribe frames.SubscribeFunc) (*Group, error) {
	cfg.Latency, cfg.Log = cmp.Or(cfg.Latency, defaultLatency), cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	g := &Group{
		cfg: cfg, subscribe: subscribe, start: time.Now(), quit: make(chan struct{}), pubs: map[bridge.PublicationID]*publication{},
		siblings: map[syncKey][]*publication{},
	}
	if cfg.WriteAudio != nil {
		if err := g.startMixer(); err != nil {
			return nil, err
		}
	}
	return g, nil
}

func (g *Group) now() time.Duration { return time.Since(g.start) }

// Set adds a publication, or updates its track states. Media from before the call is not used. Encrypted publications
// are ignored.
func (g *Group) Set(info Publication) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed {
		return bridge.Errorf(bridge.Closed, "the picture has ended")
	}
	if info.ID.Encrypted() {
		return nil
	}
	p := g.pubs[info.ID]
	if p == nil {
		p = &publication{Publication: info}
		g.pubs[info.ID], g.siblings[p.key()] = p, append(g.siblings[p.key()], p)
	}
	p.Audio, p.Video = info.Audio, info.Video
	return g.updateTracks(p)
}

// updateTracks opens and closes the tracks of a publication according to its states and its box. The lock is held.
func (g *Group) updateTracks(p *publication) error {
	var audioErr, videoErr error
	switch heard := g.mixer != nil && (p.Audio == bridge.Live || p.Audio == bridge.Muted); {
	case heard && p.voice == nil:
		p.voice, audioErr = g.openVoice(p.ID)
	case !heard && p.voice != nil:
		p.voice.close()
		p.voice = nil
	}
	switch shown := p.Video == bridge.Live && min(p.box.X, p.box.Y) >= 2; {
	case shown && p.video == nil:
		p.video, videoErr = g.openVideo(p.ID, p.box)
	case shown:
		p.video.setBox(p.box)
	case p.video != nil:
		p.video.close()
		p.video = nil
	}
	return errors.Join(audioErr, videoErr)
}

func (g *Group) openInput(id bridge.PublicationID, track bridge.Track) (*frames.Input, error) {
	return frames.OpenInput(g.subscribe, frames.InputConfig{
		Room: g.cfg.Room, Publication: id, Track: track, Start: g.start, Since: g.now(), Dropped: &g.dropped,
	})
}

// Remove discards a publication with its buffered media. No image or audio of it is passed on after Remove returns.
func (g *Group) Remove(id bridge.PublicationID) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.remove(id)
}

func (g *Group) remove(id bridge.PublicationID) {
	if p := g.pubs[id]; p != nil {
		p.Audio, p.Video = bridge.Absent, bridge.Absent
		_ = g.updateTracks(p) // closing cannot fail
		delete(g.pubs, id)
		key := p.key()
		if g.siblings[key] = slices.DeleteFunc(g.siblings[key], func(o *publication) bool { return o == p }); len(g.siblings[key]) == 0 {
			delete(g.siblings, key)
		}
	}
}

// Show sets the box of a publication's video. A zero box, which is the default, stops the decoder and the subscription.
// Repeating a box is cheap. Show returns the simulcast layer that fills the box; see media.Outlet.Fit.
func (g *Group) Show(id bridge.PublicationID, box image.Point) (rid string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.pubs[id]
	if p == nil {
		return ""
	}
	if p.box != box {
		p.box = box
		if err := g.updateTracks(p); err != nil {
			g.cfg.Log.Warn("cannot show a video in the live picture", "error", err)
		}
	}
	if p.video == nil {
		return ""
	}
	return p.video.rid
}

// SetLowerLayers makes cameras use the simulcast layer for half of their box, within a second. That saves CPU time.
func (g *Group) SetLowerLayers(on bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.lower = on
}

// Advance lets the decoders produce the images for a presentation time. The caller composes a frame, and then passes the
// time of its next one.
func (g *Group) Advance(next time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	now := g.now()
	for _, p := range g.pubs {
		if p.video != nil {
			p.video.latency = g.findLatency(p)
			p.video.receive(now)
			p.video.feed(next.Sub(g.start))
		}
	}
}

// View calls a function with the newest image of a publication, and reports whether there is one. The image is valid only
// during the call, which must not use the Group.
func (g *Group) View(id bridge.PublicationID, use func(Image)) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	p := g.pubs[id]
	return p != nil && p.video != nil && p.video.newest.view(use)
}

// Stats returns the group's counters.
func (g *Group) Stats() Stats {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := g.stats
	s.Dropped = g.dropped.Load()
	return s
}

// Close removes all publications, and waits for the decoders to exit. It is idempotent.
func (g *Group) Close() {
	g.mu.Lock()
	if !g.closed {
		g.closed = true
		close(g.quit)
	}
	for id := range g.pubs {
		g.remove(id)
	}
	g.mu.Unlock()
	if g.mixer != nil {
		g.mixer.Close()
	}
	g.running.Wait()
}

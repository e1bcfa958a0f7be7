package live

import (
	"context"
	"errors"
	"image"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/media/ffmpeg"
	"dragoman/media/live/source"
	"dragoman/media/scene"
)

// sourceGroup is the part of *source.Group that a picture uses.
type sourceGroup interface {
	videoSources
	Set(source.Publication) error
	Remove(bridge.PublicationID)
	Stats() source.Stats
	Close()
}

// Picture is a running live picture. Its methods are safe for concurrent use, and only Close waits for a process.
type Picture struct {
	cfg    Config
	start  time.Time
	runner *ffmpeg.Runner
	group  sourceGroup
	video  *videoStream // of Config.Sink; nil: none
	audio  *audioStream // nil: none
	ctx    context.Context
	stop   context.CancelCauseFunc
	done   chan struct{}
	err    error // valid after done is closed

	frames, dropped, restarts atomic.Uint64
	renditions                sync.WaitGroup
	emitting                  sync.Mutex // serializes the calls of Config.Sink

	mu       sync.Mutex // held while a frame is composed
	closed   bool
	director director
	videos   []*videoStream // video and the renditions
}

// Start starts a picture without sources. It emits frames as soon as its encoders run. The caller must call Close.
func Start(cfg Config) (*Picture, error) {
	return start(cfg, func(c source.Config) (sourceGroup, error) { return source.New(c) })
}

func start(cfg Config, newGroup func(source.Config) (sourceGroup, error)) (*Picture, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.setDefaults()
	cfg.Encoding.Width, cfg.Encoding.Height = scene.Even(cfg.Encoding.Width), scene.Even(cfg.Encoding.Height)
	p := &Picture{cfg: cfg, start: time.Now(), runner: &ffmpeg.Runner{Program: cfg.FFmpeg}, done: make(chan struct{})}
	if cfg.StartProcess == nil {
		p.cfg.StartProcess = p.runner.Start
	}
	sources := source.Config{Media: cfg.Media, Room: cfg.Room, Start: p.cfg.StartProcess, Log: cfg.Log, Immediate: cfg.Interactive}
	var encoders []*encoder
	if !cfg.AudioOnly && !cfg.Interactive {
		e := cfg.Encoding
		p.video = newVideoStream(p, RenditionConfig{Codec: H264, Width: e.Width, Height: e.Height, Bitrate: e.VideoBitrate, Sink: p.emit})
		encoders, p.videos = append(encoders, newEncoder(p, "video", p.video)), []*videoStream{p.video}
	}
	if !cfg.VideoOnly {
		p.audio = newAudioStream(p)
		encoders, sources.WriteAudio = append(encoders, newEncoder(p, "audio", p.audio)), p.audio.push
	}
	err := launchEncoders(encoders)
	if err == nil {
		p.group, err = newGroup(sources)
	}
	if err != nil {
		closeEncoders(encoders)
		return nil, err
	}
	p.director = newDirector(p.cfg, p.group)
	p.ctx, p.stop = context.WithCancelCause(context.Background())
	go p.run(p.ctx, encoders)
	return p, nil
}

// run owns the goroutines and the children.
func (p *Picture) run(ctx context.Context, encoders []*encoder) {
	defer close(p.done)
	var running sync.WaitGroup
	for _, e := range encoders {
		running.Go(func() { p.stop(e.supervise(ctx)) })
	}
	if !p.cfg.AudioOnly {
		running.Go(func() { p.runClock(ctx) })
	}
	running.Wait()
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	p.renditions.Wait()
	p.group.Close()
	if err := context.Cause(ctx); !errors.Is(err, context.Canceled) {
		p.err = err
	}
}

func (p *Picture) emit(f Frame) {
	p.emitting.Lock()
	defer p.emitting.Unlock()
	p.cfg.Sink(f)
}

// Set adds a source, or updates the name and the track states of one that was added. It ignores an encrypted one.
func (p *Picture) Set(src scene.Source) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch {
	case p.closed:
		return errEnded()
	case src.Encrypted:
		return nil
	}
	p.director.setSource(src)
	return p.subscribe(src)
}

func errEnded() error { return bridge.Errorf(bridge.Closed, "the live picture has ended") }

// subscribe passes a source to the group. The lock is held.
func (p *Picture) subscribe(src scene.Source) error {
	pub := source.Publication{ID: src.Publication, Participant: src.Participant, Kind: src.Kind}
	limit := func(state bridge.TrackState, excluded bool) bridge.TrackState {
		switch {
		case excluded || state == bridge.Absent:
			return bridge.Absent
		case p.director.paused:
			return bridge.ForceMuted
		}
		return state
	}
	pub.Audio, pub.Video = limit(src.Audio, p.cfg.VideoOnly), limit(src.Video, p.cfg.AudioOnly)
	return p.group.Set(pub)
}

// Remove takes the video, the name and the audio of a publication out of all frames that are composed later. If it was
// visible, the next frame is a key frame. Remove ignores an unknown publication.
func (p *Picture) Remove(id bridge.PublicationID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.closed {
		p.director.removeSource(id)
		p.group.Remove(id)
	}
}

// SetPaused starts or ends a pause, during which the picture has only its background and silence.
func (p *Picture) SetPaused(paused bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || p.director.paused == paused {
		return
	}
	p.director.setPaused(paused)
	for _, m := range p.director.members {
		if err := p.subscribe(m.Source); err != nil {
			p.cfg.Log.Warn("cannot subscribe to a publication for the live picture", "publication", m.Publication, "err", err)
		}
	}
}

// SetSpeaker notes the participant who has started to talk. The layout follows unless another one starts within
// scene.MinTurn. It ignores a participant without a source.
func (p *Picture) SetSpeaker(id bridge.ParticipantID) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.director.noteSpeaker(id, time.Now())
}

// SetLayout changes the layout from the next frame on. It returns BadRequest for an unknown one.
func (p *Picture) SetLayout(layout scene.Layout) error {
	if err := (Config{Layout: layout}).Validate(); err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.director.setLayout(layout)
	return nil
}

// Fit returns the simulcast layer that fills a publication's tile; see media.Outlet.Fit. It has the signature of a
// capture's method, but ignores the size, because a picture knows its tiles.
func (p *Picture) Fit(id bridge.PublicationID, _ image.Point) (rid string) {
	rid, _ = p.Layer(id)
	return rid
}

// Layer is like Fit, and also reports whether the picture needs the publication's video at all.
func (p *Picture) Layer(id bridge.PublicationID) (rid string, needed bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if i := slices.IndexFunc(p.director.decoded, func(m *member) bool { return m.Publication == id }); i >= 0 {
		return p.director.decoded[i].rid, true
	}
	return "", false
}

// HasAllImages reports whether each video that the picture decodes has delivered an image.
func (p *Picture) HasAllImages() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.director.isStale && !slices.ContainsFunc(p.director.decoded, func(m *member) bool {
		return !p.group.View(m.Publication, func(source.Image) {})
	})
}

// LayersChanged receives a value when a result of Fit or Layer has changed.
func (p *Picture) LayersChanged() <-chan struct{} { return p.director.layersChanged }

// RequestKeyFrame makes the next frame a key frame. A request within half a second after a key frame is deferred.
// It takes no lock.
func (p *Picture) RequestKeyFrame() {
	if p.video != nil {
		p.video.keyRequested.Store(true)
	}
}

// Started returns the time from which Frame.Time counts.
func (p *Picture) Started() time.Time { return p.start }

// Format returns the format of the frames.
func (p *Picture) Format() Format { return p.cfg.Format() }

// CPUTime returns the user and system time of all encoders and decoders so far. It never decreases.
func (p *Picture) CPUTime() time.Duration { return p.runner.CPUTime() }

// Stats returns the picture's counters.
func (p *Picture) Stats() Stats {
	s := Stats{
		Frames: p.frames.Load(), Dropped: p.dropped.Load(), Restarts: p.restarts.Load(),
		Children: p.runner.Children(), CPUTime: p.CPUTime(), Sources: p.group.Stats(),
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	s.Tiles, s.Degradation = len(p.director.tiles), p.director.degradation
	return s
}

// Done is closed when the picture and its children have ended: after Close, or because an encoder keeps failing. Close
// then returns the reason.
func (p *Picture) Done() <-chan struct{} { return p.done }

// Close ends the picture and waits for its children. It is idempotent.
func (p *Picture) Close() error {
	p.stop(nil)
	<-p.done
	return p.err
}

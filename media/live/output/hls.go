package output

import (
	"cmp"
	"context"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/media/live"
)

const (
	// maxBacklog is the duration of the segments that may wait for a slow storage. Newer ones are dropped.
	maxBacklog = time.Minute
	// timelineStart is the timestamp of Options.Epoch. Audio and the PCR may precede the first video frame.
	timelineStart = 10 * time.Second
	// abandonTimeout is how long a failed output tries to end its playlists.
	abandonTimeout = 2 * time.Second
)

// publisher makes the files of an HLS output available. One goroutine calls it.
type publisher interface {
	// publish adds a segment, of whose entry it sets the names. header is non-nil only with the first segment of fMP4.
	publish(ctx context.Context, e entry, header, data []byte) error
	// conclude completes the playlists after the last segment.
	conclude(ctx context.Context, hasEnded bool) error
}

// hls is the part that the HLS outputs share. Write only collects frames; a goroutine muxes and publishes the segments.
type hls struct {
	*reporter
	opts  Options
	queue chan segment
	abort context.CancelFunc
	done  chan struct{}

	mu        sync.Mutex
	segmenter segmenter
	zero      time.Time // the wall clock at the frame time 0; set by the first frame
	hasGap    bool      // the previous segment was dropped
	isClosed  bool
	hasEnded  bool // by Close, and not by HandOver
}

func newHLS(o Options, duration time.Duration) *hls {
	o.Epoch = cmp.Or(o.Epoch, time.Now())
	return &hls{
		reporter: newReporter(o), opts: o, segmenter: segmenter{format: o.Format, duration: duration},
		queue: make(chan segment, max(3, maxBacklog/duration)), done: make(chan struct{}),
	}
}

func (h *hls) start(m muxer, p publisher) {
	ctx, abort := context.WithCancel(context.Background())
	h.abort = abort
	go func() {
		defer close(h.done)
		if err := h.run(ctx, m, p); err != nil {
			ctx, cancel := context.WithTimeout(ctx, abandonTimeout)
			defer cancel()
			_ = p.conclude(ctx, true) // otherwise players wait for more segments
			h.fail(bridge.MessageOf(err), err)
		}
	}()
}

// Write implements Output.
func (h *hls) Write(f live.Frame) {
	if !hasFrame(h.opts.Format, f) || !h.Status().State.Running() {
		return
	}
	h.mu.Lock()
	var r pushResult
	if !h.isClosed {
		if h.zero.IsZero() {
			h.zero = time.Now().Add(-f.Time)
		}
		r = h.segmenter.push(f)
		h.enqueue(r.complete)
	}
	h.mu.Unlock()
	if r.isDropped {
		h.count(0, 1)
	}
	if r.needsKey && h.opts.RequestKeyFrame != nil {
		h.opts.RequestKeyFrame()
	}
}

func (h *hls) enqueue(s segment) {
	if len(s.frames) == 0 {
		return
	}
	s.followsGap = s.followsGap || h.hasGap
	select {
	case h.queue <- s:
		h.hasGap = false
	default:
		h.hasGap = true
		h.count(0, len(s.frames))
	}
}

// Close implements Output.
func (h *hls) Close(ctx context.Context) {
	h.stop(ctx, true)
	h.finish()
}

// HandOver implements Output.
func (h *hls) HandOver(ctx context.Context) { h.stop(ctx, false) }

func (h *hls) stop(ctx context.Context, hasEnded bool) {
	h.mu.Lock()
	if !h.isClosed {
		h.isClosed, h.hasEnded = true, hasEnded
		h.enqueue(h.segmenter.flush())
		close(h.queue)
	}
	h.mu.Unlock()
	select {
	case <-h.done:
	case <-ctx.Done():
	}
	h.abort()
	<-h.done
}

// run publishes the queue's segments. It reads zero and hasEnded without the mutex, because they are set before the
// channel operations that it waits for.
func (h *hls) run(ctx context.Context, m muxer, p publisher) error {
	isFirst := true
	for s := range h.queue {
		var header, data []byte
		var err error
		if isFirst {
			header, err = m.marshalHeader(s.frames[0])
		}
		if err == nil {
			// Timestamps count from the epoch, so they keep increasing on a successor. FFmpeg needs that.
			data, err = m.marshal(s, timelineStart+max(h.zero.Sub(h.opts.Epoch), 0).Round(time.Millisecond))
		}
		if err != nil {
			return &bridge.Error{Code: bridge.Internal, Msg: "cannot create an HLS segment", Err: err}
		}
		start, end := s.start.Round(time.Millisecond), s.end.Round(time.Millisecond)
		if err := p.publish(ctx, entry{date: h.zero.Add(start), duration: end - start, isDiscontinuity: s.followsGap}, header, data); err != nil {
			return h.ignoreInterruptedHandOver(ctx, err)
		}
		isFirst = false
	}
	return h.ignoreInterruptedHandOver(ctx, p.conclude(ctx, h.hasEnded))
}

// ignoreInterruptedHandOver keeps an output running whose storage was too slow for HandOver, so that the successor
// continues it.
func (h *hls) ignoreInterruptedHandOver(ctx context.Context, err error) error {
	if ctx.Err() != nil && !h.hasEnded {
		return nil
	}
	return err
}

package live

import (
	"context"
	"slices"
)

// The codecs of a Rendition, by their names in bridge.Codec.
const (
	H264 = "H264"
	VP8  = "VP8"
)

// RenditionConfig configures a Rendition.
type RenditionConfig struct {
	Codec         string
	Width, Height int // even
	Bitrate       int // upper limit, in kbit/s
	FrameStep     int // 2 encodes every second frame; 0: all
	// Sink receives the frames, one at a time, until Close returns. It may call only RequestKeyFrame.
	Sink func(Frame)
	// OnFailure is called, at most once, if the process keeps failing. The rendition then ends. It must not block.
	OnFailure func(error)
}

// A Rendition is one encoding of a picture's video, with its own process.
type Rendition struct {
	stream *videoStream
	stop   context.CancelFunc
	done   chan struct{}
}

// AddRendition starts a rendition, whose first frame is a key frame. It does not wait for the process.
func (p *Picture) AddRendition(cfg RenditionConfig) (*Rendition, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil, errEnded()
	}
	ctx, stop := context.WithCancel(p.ctx)
	r := &Rendition{stream: newVideoStream(p, cfg), stop: stop, done: make(chan struct{})}
	p.videos = append(p.videos, r.stream)
	p.renditions.Go(func() {
		defer close(r.done)
		e := newEncoder(p, cfg.Codec, r.stream)
		err := e.launch()
		if err == nil {
			err = e.supervise(ctx)
		}
		if err != nil {
			cfg.OnFailure(err)
		}
		p.mu.Lock()
		defer p.mu.Unlock()
		p.videos = slices.DeleteFunc(p.videos, func(v *videoStream) bool { return v == r.stream })
		r.stream.discardQueue()
	})
	return r, nil
}

// RequestKeyFrame is like Picture.RequestKeyFrame.
func (r *Rendition) RequestKeyFrame() { r.stream.keyRequested.Store(true) }

// Close ends the rendition, and waits for its process. It is idempotent.
func (r *Rendition) Close() {
	r.stop()
	<-r.done
}

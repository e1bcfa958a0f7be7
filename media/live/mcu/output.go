package mcu

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/rtp/codecs"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/forward"
	"dragoman/media/frames"
	"dragoman/media/live"
	"dragoman/media/scene"
)

const (
	// layerLinger is how long a smaller layer is encoded after its last viewer. A line's estimate often returns to it.
	layerLinger = 10 * time.Second
	maxPayload  = 1150 // bytes; leaves room for header extensions, RTX and TURN
	// sourceAge is the usual time from a camera's frame to the start of the frame that shows it.
	sourceAge      = 60 * time.Millisecond
	reportInterval = time.Second
)

// layerFormat is the format of a simulcast layer.
type layerFormat struct {
	rid                string
	divisor, frameStep int // of the picture's size and frame rate
	bitrate            int // kbit/s
}

// layerFormats lists the layers, lowest first. The last one always runs, and the others on demand.
var layerFormats = [...]layerFormat{{"q", 4, 2, 120}, {"h", 2, 1, 500}, {"f", 1, 1, 1700}}

func (f layerFormat) size() (width, height int) {
	return scene.DefaultWidth / f.divisor, scene.DefaultHeight / f.divisor
}

// output is the publication that carries a picture in one codec. It exists only in this node's engine.
type output struct {
	id       bridge.PublicationID
	codec    string
	live     *live.Picture
	inlet    *media.Inlet
	onChange func() // of isReady or failure
	failure  atomic.Pointer[error]
	isReady  atomic.Bool // an encoder has emitted a frame
	layers   [len(layerFormats)]atomic.Pointer[layer]
}

// layer packetizes a rendition.
type layer struct {
	rendition *live.Rendition
	stream    *media.InletStream
	wanted    time.Time // when a viewer last needed it

	// Only the rendition's sink uses these.
	payloader  rtp.Payloader
	header     rtp.Header
	buffer     []byte
	nextReport time.Duration
}

func openOutput(c *composer, codec string) (o *output, err error) {
	o = &output{id: bridge.NewPublicationID(), codec: codec, live: c.live, onChange: c.signal}
	if o.inlet, err = c.service.cfg.Media.NewInlet(o.id, o.requestKeyFrame); err != nil {
		return nil, err
	}
	available := media.Availability{Open: [2]bool{bridge.Video: true}}
	for _, f := range layerFormats {
		width, height := f.size()
		available.Layers = append(available.Layers, forward.Offer{RID: f.rid, Width: width, Height: height, Bitrate: f.bitrate * 1000})
	}
	o.inlet.SetOrigin()
	o.inlet.SetAvailability(available)
	o.syncLayers()
	return o, nil
}

func (o *output) requestKeyFrame(rid string) {
	for i, f := range layerFormats {
		if l := o.layers[i].Load(); l != nil && f.rid == rid {
			l.rendition.RequestKeyFrame()
		}
	}
}

// syncLayers starts and stops the encoders.
func (o *output) syncLayers() {
	wanted := o.inlet.WantedLayers()
	for i, f := range layerFormats {
		l := o.layers[i].Load()
		switch isWanted := i == len(layerFormats)-1 || slices.Contains(wanted, f.rid); {
		case isWanted && l == nil:
			o.startLayer(i)
		case isWanted:
			l.wanted = time.Now()
		case l != nil && time.Since(l.wanted) > layerLinger:
			o.stopLayer(i)
		}
	}
}

// startLayer fails only if the picture or the engine has been closed.
func (o *output) startLayer(i int) {
	f, format := layerFormats[i], o.codec
	l := &layer{wanted: time.Now(), payloader: &codecs.VP8Payloader{EnablePictureID: true}, header: rtp.Header{Version: 2}}
	if o.codec == live.H264 {
		format, l.payloader = "H264;packetization-mode=1;profile-level-id=42e01f", &codecs.H264Payloader{}
	}
	var err error
	if l.stream, err = o.inlet.AddStream(bridge.Video, f.rid, format); err != nil {
		return
	}
	width, height := f.size()
	l.rendition, err = o.live.AddRendition(live.RenditionConfig{
		Codec: o.codec, Width: width, Height: height, Bitrate: f.bitrate, FrameStep: f.frameStep,
		Sink: func(frame live.Frame) {
			l.write(frame, o.live.Started())
			if !o.isReady.Swap(true) {
				o.onChange()
			}
		},
		OnFailure: func(err error) {
			o.failure.Store(&err)
			o.onChange()
		},
	})
	if err != nil {
		l.stream.Close()
		return
	}
	o.layers[i].Store(l)
}

func (o *output) stopLayer(i int) {
	if l := o.layers[i].Swap(nil); l != nil {
		l.rendition.Close()
		l.stream.Close()
	}
}

func (o *output) close() {
	for i := range o.layers {
		o.stopLayer(i)
	}
	o.inlet.Close()
}

func toTicks(d time.Duration) uint32 {
	return uint32(d.Microseconds() * (frames.VideoRate / 1000) / 1000)
}

// write forwards a frame of a picture that has started at the given time.
func (l *layer) write(f live.Frame, started time.Time) {
	payloads := l.payloader.Payload(maxPayload, f.VP8)
	for _, unit := range f.NALUs {
		payloads = append(payloads, l.payloader.Payload(maxPayload, unit)...)
	}
	l.header.Timestamp = toTicks(f.Time)
	for i, payload := range payloads {
		l.header.SequenceNumber++
		l.header.Marker = i == len(payloads)-1
		l.buffer = slices.Grow(l.buffer[:0], l.header.MarshalSize())[:l.header.MarshalSize()]
		_, _ = l.header.MarshalTo(l.buffer) // the buffer has the header's size
		l.buffer = append(l.buffer, payload...)
		_ = l.stream.Write(l.buffer, 0, false) // fails only after the engine has been closed
	}
	if f.Time >= l.nextReport { // the report dates the frames back to their cameras, for lip sync with the viewer's mix
		now := time.Now()
		l.stream.SenderReport(forward.NTPTime(now), toTicks(now.Sub(started)+sourceAge))
		l.nextReport = f.Time + reportInterval
	}
}

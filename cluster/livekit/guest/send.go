package guest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"github.com/pion/interceptor"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"
	"github.com/pion/webrtc/v4/pkg/media"

	"dragoman/media/synth"
)

// Short names for LiveKit's track sources.
const (
	Camera      = livekit.TrackSource_CAMERA
	Microphone  = livekit.TrackSource_MICROPHONE
	Screen      = livekit.TrackSource_SCREEN_SHARE
	ScreenSound = livekit.TrackSource_SCREEN_SHARE_AUDIO
)

// device is one published source. It writes samples, because the SDK pauses unwanted layers only for samples.
// LocalTrack.WriteRTP keeps sending even if the track is muted or unwanted.
type device struct {
	layers []*videoSource
	tracks []*lksdk.LocalTrack
}

// Publish publishes a camera, microphone, screen or screen audio track. It returns when the server has accepted
// it.
func (c *Client) Publish(src livekit.TrackSource) error {
	opts := &lksdk.TrackPublicationOptions{Name: src.String(), Source: src, DisableDTX: true}
	d := &device{}
	var err error
	switch src {
	case Microphone, ScreenSound:
		err = c.addMicrophone(d)
	case Camera:
		err = c.addVideo(d, opts, c.o.Media.Simulcast)
	case Screen:
		err = c.addVideo(d, opts, false)
	default:
		return fmt.Errorf("%v cannot be published", src)
	}
	if err != nil {
		return err
	}
	c.update(func() { c.sends[src], c.muted[src] = d, false })
	if len(d.tracks) > 1 {
		_, err = c.Room.LocalParticipant.PublishSimulcastTrack(d.tracks, opts)
	} else {
		_, err = c.Room.LocalParticipant.PublishTrack(d.tracks[0], opts)
	}
	return err
}

// Unpublish unpublishes a source.
func (c *Client) Unpublish(src livekit.TrackSource) error {
	pub := c.Room.LocalParticipant.GetTrackPublication(src)
	if pub == nil {
		return fmt.Errorf("%v is not published", src)
	}
	c.update(func() { delete(c.sends, src) })
	return c.Room.LocalParticipant.UnpublishTrack(pub.SID())
}

// Mute mutes or unmutes one of the client's sources as LiveKit clients do: it notifies the server and stops
// sending.
func (c *Client) Mute(src livekit.TrackSource, on bool) error {
	pub, ok := c.Room.LocalParticipant.GetTrackPublication(src).(*lksdk.LocalTrackPublication)
	if !ok {
		return fmt.Errorf("%v is not published", src)
	}
	c.update(func() { c.muted[src] = on })
	pub.SetMuted(on)
	return nil
}

// SentBytes returns the payload bytes of a layer sent on the current connection. rid is "q", "h" or "f", or ""
// without simulcast.
func (c *Client) SentBytes(src livekit.TrackSource, rid string) int64 {
	c.mu.Lock()
	d := c.sends[src]
	c.mu.Unlock()
	if d == nil {
		return 0
	}
	for _, t := range d.tracks {
		if t.RID() == rid {
			return c.sent.of(uint32(t.SSRC()))
		}
	}
	return 0
}

// KeyRequests returns how often the server has requested a key frame of a layer.
func (c *Client) KeyRequests(src livekit.TrackSource, rid string) int {
	c.mu.Lock()
	d := c.sends[src]
	c.mu.Unlock()
	if d == nil {
		return 0
	}
	for i, t := range d.tracks {
		if t.RID() == rid && i < len(d.layers) {
			return int(d.layers[i].asked.Load())
		}
	}
	return 0
}

func (c *Client) addMicrophone(d *device) error {
	t, err := lksdk.NewLocalTrack(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus, ClockRate: 48000, Channels: 2, SDPFmtpLine: "minptime=10;useinbandfec=1"})
	if err != nil {
		return err
	}
	d.tracks = []*lksdk.LocalTrack{t}
	m := &mic{feeder: feeder{gone: &c.over}, sound: c.o.Sound, source: c.source, step: uint32(c.o.Media.SoundStep())}
	if c.o.NoLevels {
		return t.StartWrite(m, nil)
	}
	return t.StartWrite(&meter{m, c.o.Media.Level}, nil)
}

// feeder is the common part of the sample providers.
type feeder struct {
	lksdk.BaseSampleProvider
	gone *atomic.Bool // the client has left; the SDK does not end a writer that is just starting
}

// err returns the error that stops the SDK's writer, or nil.
func (f feeder) err(ctx context.Context) error {
	if f.gone.Load() {
		return io.EOF
	}
	return ctx.Err()
}

// mic generates audio. It implements lksdk.SampleProvider.
type mic struct {
	feeder
	sound  [][]byte // nil: synthetic
	source uint32
	n      uint32
	step   uint32 // increment of n per sample
}

// NextSample implements lksdk.SampleProvider.
func (m *mic) NextSample(ctx context.Context) (media.Sample, error) {
	m.n += m.step
	data := synth.Sound(m.source, m.n)
	if len(m.sound) > 0 {
		data = m.sound[int(m.n)%len(m.sound)]
	}
	return media.Sample{Data: data, Duration: time.Duration(m.step) * synth.SoundGap}, m.err(ctx)
}

// meter is a microphone that reports its audio level. It implements lksdk.AudioSampleProvider.
type meter struct {
	*mic
	level uint8
}

// CurrentAudioLevel implements lksdk.AudioSampleProvider.
func (m *meter) CurrentAudioLevel() uint8 { return m.level }

// screenLayer marks the frames of screens, as package synth does.
const screenLayer = 3

func (c *Client) addVideo(d *device, opts *lksdk.TrackPublicationOptions, simulcast bool) error {
	layers := []*videoSource{{width: 640, bitrate: c.o.Media.Bitrate}}
	if simulcast {
		layers = nil
		for i := range 3 {
			layers = append(layers, &videoSource{layer: uint8(i), width: 160 << i, bitrate: c.o.Media.Bitrate >> (2 * (2 - i))})
		}
	}
	if opts.Source == Screen {
		layers = []*videoSource{{layer: screenLayer, width: 1280, bitrate: c.o.Media.Bitrate}}
	}
	best := layers[len(layers)-1]
	opts.VideoWidth, opts.VideoHeight = best.width, best.height()
	d.layers = layers
	id := fmt.Sprintf("camera-%08x", rand.Uint32())
	var errs []error
	for i, p := range layers {
		p.gone, p.source, p.fps, p.real = &c.over, c.source, c.o.Media.FPS, c.o.Picture
		options := []lksdk.LocalTrackOptions{lksdk.WithRTCPHandler(p.handleRTCP)}
		if simulcast {
			options = append(options, lksdk.WithSimulcast(id, &livekit.VideoLayer{
				Quality: livekit.VideoQuality(i), Width: uint32(p.width), Height: uint32(p.height()), Bitrate: uint32(p.bitrate),
			}))
		}
		t, err := lksdk.NewLocalTrack(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeVP8, ClockRate: 90000}, options...)
		if err != nil {
			return err
		}
		d.tracks = append(d.tracks, t)
		errs = append(errs, t.StartWrite(p, nil))
	}
	return errors.Join(errs...)
}

// videoSource generates one camera layer or a screen. It implements lksdk.SampleProvider.
type videoSource struct {
	feeder
	source              uint32
	layer               uint8
	width, bitrate, fps int
	number              uint32
	real                []byte // nil: synthetic
	key                 atomic.Bool
	asked               atomic.Int64
}

func (p *videoSource) height() int { return p.width * 9 / 16 }

func (p *videoSource) handleRTCP(packet rtcp.Packet) {
	switch packet.(type) {
	case *rtcp.PictureLossIndication, *rtcp.FullIntraRequest:
		p.asked.Add(1)
		p.key.Store(true)
	}
}

// NextSample implements lksdk.SampleProvider.
func (p *videoSource) NextSample(ctx context.Context) (media.Sample, error) {
	if p.real != nil {
		return media.Sample{Data: p.real, Duration: time.Second / time.Duration(p.fps)}, p.err(ctx)
	}
	f := synth.Frame{
		Key: p.key.Swap(false) || p.number == 0, Width: p.width, Height: p.height(),
		Source: p.source, Layer: p.layer, Number: p.number, Sent: time.Now(),
	}
	p.number++
	size := p.bitrate / 8 / p.fps
	if f.Key {
		size *= 3
	}
	return media.Sample{Data: f.Append(nil, size), Duration: time.Second / time.Duration(p.fps)}, p.err(ctx)
}

// counter counts the sent payload bytes by SSRC. It implements interceptor.Factory.
type counter struct {
	interceptor.NoOp
	mu    sync.Mutex
	bytes map[uint32]*atomic.Int64
}

func newCounter() *counter { return &counter{bytes: map[uint32]*atomic.Int64{}} }

// NewInterceptor implements interceptor.Factory. All connections share this counter.
func (c *counter) NewInterceptor(string) (interceptor.Interceptor, error) { return c, nil }

// BindLocalStream implements interceptor.Interceptor.
func (c *counter) BindLocalStream(info *interceptor.StreamInfo, next interceptor.RTPWriter) interceptor.RTPWriter {
	n := &atomic.Int64{}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.bytes[info.SSRC] = n
	return interceptor.RTPWriterFunc(func(h *rtp.Header, payload []byte, a interceptor.Attributes) (int, error) {
		n.Add(int64(len(payload)))
		return next.Write(h, payload, a)
	})
}

func (c *counter) of(ssrc uint32) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := c.bytes[ssrc]; n != nil {
		return n.Load()
	}
	return 0
}

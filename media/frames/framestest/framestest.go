// Package framestest simulates publishers for the consumers of package frames. Packets pass through package forward, which
// evaluates the sender reports. The engine itself needs sockets, and so cannot run in virtual time.
package framestest

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/rtp/codecs"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/forward"
	"dragoman/media/frames"
	"dragoman/media/h264/h264test"
)

// Network connects publishers and outlets. Its WaitGroup holds the goroutines that send.
type Network struct {
	sync.WaitGroup
	Epoch time.Time // of package forward's clock

	start time.Time
	pubs  map[bridge.PublicationID]*Publisher
	quit  atomic.Bool
}

// NewNetwork returns a Network that starts now. The caller must call Close.
func NewNetwork() *Network {
	return &Network{Epoch: time.Now().Add(-time.Hour), start: time.Now(), pubs: map[bridge.PublicationID]*Publisher{}}
}

// Now returns the time for package forward.
func (r *Network) Now() int64 { return int64(time.Since(r.Epoch)) }

// Close stops all streams.
func (r *Network) Close() {
	r.quit.Store(true)
	r.Wait()
}

// FindFormat returns the forward.Spec.Format of a codec.
func FindFormat(codec string) (format int) {
	for formats[format].name != codec {
		format++
	}
	return format
}

var formats = []struct {
	name      string
	codec     forward.Codec
	rate      int
	payloader func() rtp.Payloader
}{
	{"opus", forward.Sound, 48000, func() rtp.Payloader { return &codecs.OpusPayloader{} }},
	{"PCMU", forward.Sound, 8000, func() rtp.Payloader { return &codecs.G711Payloader{} }},
	{"PCMA", forward.Sound, 8000, func() rtp.Payloader { return &codecs.G711Payloader{} }},
	{"G722", forward.Sound, 8000, func() rtp.Payloader { return &codecs.G722Payloader{} }},
	{"VP8", forward.VP8, 90000, func() rtp.Payloader { return &codecs.VP8Payloader{} }},
	{"VP9", forward.VP9, 90000, func() rtp.Payloader { return &codecs.VP9Payloader{} }},
	{"AV1", forward.AV1, 90000, func() rtp.Payloader { return &codecs.AV1Payloader{} }},
	{"H264", forward.H264, 90000, func() rtp.Payloader { return &codecs.H264Payloader{} }},
}

// Outlet implements frames.Outlet.
type Outlet struct {
	r     *Network
	pub   *Publisher
	track *forward.Track
	Down  *forward.Down
	write func(*media.TimedPacket)
}

// Subscribe is a frames.SubscribeFunc.
func (r *Network) Subscribe(cfg media.OutletConfig) (frames.Outlet, error) {
	pub := r.pubs[cfg.Publication]
	o := &Outlet{r: r, pub: pub, track: pub.Tracks[cfg.Track], write: cfg.WriteTimed}
	o.Down = forward.NewDown(forward.DownConfig{Sound: cfg.Track == bridge.Audio, Writer: o, Recordable: true})
	o.Down.SetFormats(forward.Formats{})
	o.Down.SetLive(true)
	o.track.Add(o.Down, r.Now())
	return o, nil
}

// Write implements forward.Writer.
func (o *Outlet) Write(p *forward.Packet) error {
	format, sampled, _ := o.Down.Origin(p)
	o.write(&media.TimedPacket{
		Codec: formats[format].name, Rate: formats[format].rate, Seq: p.Seq, Timestamp: p.TS, Marker: p.Marker,
		Payload: append(bytes.Clone(p.Head), p.Body...),
		Arrived: o.r.Epoch.Add(time.Duration(p.At)), Sampled: o.r.Epoch.Add(time.Duration(sampled)), Outdated: o.Down.IsOriginOutdated(),
	})
	return nil
}

// RequestKeyFrame sets Publisher.WantKey.
func (o *Outlet) RequestKeyFrame() { o.pub.RequestKey(nil) }

// Received returns the payload bytes of the track.
func (o *Outlet) Received() uint64 { return o.track.Received() }

// Fit returns the only layer.
func (*Outlet) Fit(int, int) string { return "" }

// Close ends the subscription.
func (o *Outlet) Close() {
	o.Down.SetLive(false)
	o.track.Remove(o.Down)
}

// Publisher sends the tracks of one publication.
type Publisher struct {
	Clock   forward.Clock
	Tracks  [2]*forward.Track // by bridge.Track
	WantKey atomic.Bool       // a key frame was requested

	r  *Network
	mu sync.Mutex // one goroutine at a time may push
}

// NewPublisher adds a publisher. It must not run concurrently with Subscribe.
func (r *Network) NewPublisher(id bridge.PublicationID) *Publisher {
	r.pubs[id] = &Publisher{r: r, Tracks: [2]*forward.Track{forward.NewTrack(), forward.NewTrack()}}
	return r.pubs[id]
}

// RequestKey implements forward.Upstream.
func (p *Publisher) RequestKey(*forward.Layer) { p.WantKey.Store(true) }

// Began implements forward.Upstream.
func (*Publisher) Began(*forward.Source, *forward.Layer) {}

// Stream describes what a publisher sends on one track.
type Stream struct {
	Codec    string
	Interval time.Duration
	// Frame returns the frame for a time since the start of the Network, or nil to send nothing.
	Frame   func(at time.Duration) []byte
	Drift   float64       // of the RTP clock against real time
	Latency time.Duration // from sampling to sending
	// Delay returns a packet's time in the network, or a negative value if it is lost.
	Delay func(at time.Duration) time.Duration
	// SendAt, if set, returns when the packets and the report of a time are sent.
	SendAt    func(at time.Duration) time.Duration
	Jump      func(at time.Duration) time.Duration // if set, it is added to the timestamps
	NoReports bool
	ReportGap time.Duration // default 1 s
	Suspends  bool          // jump also applies to the clock of the reports
}

// Send sends a stream, with a sender report every second, until the Network is closed or stop is called.
func (p *Publisher) Send(s Stream) (stop func()) {
	format := FindFormat(s.Codec)
	c, track := formats[format], bridge.Video
	if c.codec == forward.Sound {
		track = bridge.Audio
	}
	source := forward.NewSource(p, &p.Clock)
	layer := source.Add(forward.Spec{Codec: c.codec, Format: format, Rate: c.rate})
	p.Tracks[track].Feed(source, p.r.Now())
	var stopped atomic.Bool
	begin, payloader := time.Since(p.r.start), c.payloader()
	seq, ts0 := uint16(65500), -uint32(c.rate) // both wrap soon
	p.r.Go(func() {
		for n := time.Duration(0); !stopped.Load() && !p.r.quit.Load(); n++ {
			at := begin + time.Duration(float64(n*s.Interval)/(1+s.Drift))
			time.Sleep(at + s.Latency - time.Since(p.r.start)) //nolint:forbidigo // virtual time
			ts := ts0 + uint32(int64((n*s.Interval).Seconds()*float64(c.rate)+0.5))
			ntp := uint64((p.r.start.Sub(p.r.Epoch) + at + s.Latency).Seconds() * (1 + 50e-6) * (1 << 32))
			if s.SendAt != nil {
				time.Sleep(s.SendAt(at) - time.Since(p.r.start)) //nolint:forbidigo // virtual time
			}
			if s.Jump != nil {
				ts += uint32(int64(s.Jump(at).Seconds() * float64(c.rate)))
			}
			if s.Suspends {
				ntp += uint64(int64(s.Jump(at).Seconds() * (1 << 32)))
			}
			if n*s.Interval%cmp.Or(s.ReportGap, time.Second) < s.Interval && !s.NoReports {
				layer.SenderReport(ntp, ts+uint32(s.Latency.Seconds()*float64(c.rate)), p.r.Now())
			}
			payloads := payloader.Payload(1100, s.Frame(at))
			for i, payload := range payloads {
				if seq++; len(payload) == 0 {
					continue
				}
				p.Deliver(layer, &forward.Header{Seq: seq, TS: ts, Marker: i == len(payloads)-1, Payload: payload}, s, at)
			}
		}
	})
	return func() { stopped.Store(true) }
}

// Deliver pushes a packet after the Delay of a stream.
func (p *Publisher) Deliver(layer *forward.Layer, h *forward.Header, s Stream, at time.Duration) {
	push := func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		layer.Push(h, forward.Arrival{At: p.r.Now()})
	}
	var delay time.Duration
	if s.Delay != nil {
		delay = s.Delay(at)
	}
	if delay == 0 {
		push()
	} else if delay > 0 {
		p.r.Go(func() {
			time.Sleep(delay) //nolint:forbidigo // virtual time
			push()
		})
	}
}

// Retransmitted delays a share of the packets, as loss and retransmission do.
func Retransmitted(share float64) func(time.Duration) time.Duration {
	random := rand.New(rand.NewPCG(1, 2))
	return func(at time.Duration) time.Duration {
		if at > time.Second && random.Float64() < share {
			return time.Duration(50+random.IntN(250)) * time.Millisecond
		}
		return 0
	}
}

// FakeVP8 is 25 frames a second of three packets, with key frames on request. They end with their time.
func (p *Publisher) FakeVP8() Stream {
	p.WantKey.Store(true)
	return Stream{Codec: "VP8", Interval: 40 * time.Millisecond, Frame: func(at time.Duration) []byte {
		data := make([]byte, 3000)
		if data[0] = 1; p.WantKey.Swap(false) {
			copy(data, []byte{0, 0, 0, 0x9d, 0x01, 0x2a, 64, 1, 180, 0})
		}
		return binary.BigEndian.AppendUint64(data, uint64(at))
	}}
}

// FakeOpus is DTX packets of 20 ms, which cost the mixer nothing.
func FakeOpus() Stream {
	return Stream{Codec: "opus", Interval: 20 * time.Millisecond, Frame: func(time.Duration) []byte { return []byte{0x78} }}
}

// SendH264 sends a stream, whose time 0 is the start of the Network, with a sender report each second if reports is set.
// Packets without a payload are lost.
func (p *Publisher) SendH264(s *h264test.Stream, reports bool) {
	source := forward.NewSource(p, &p.Clock)
	layer, seq := source.Add(forward.Spec{Codec: forward.H264, Format: FindFormat("H264"), Rate: frames.VideoRate}), uint16(0)
	p.Tracks[bridge.Video].Feed(source, p.r.Now())
	for i, f := range s.Frames {
		time.Sleep(f.SendAt - time.Since(p.r.start)) //nolint:forbidigo // virtual time
		if reports && i%25 == 0 {
			layer.SenderReport(uint64(time.Since(p.r.Epoch).Seconds()*(1+50e-6)*(1<<32)), uint32(f.SendAt*frames.VideoRate/time.Second), p.r.Now())
		}
		for _, sent := range f.Packets {
			if seq++; sent.Payload == nil {
				continue
			}
			p.Deliver(layer, &forward.Header{Seq: seq, TS: sent.Timestamp, Marker: sent.Marker, Payload: sent.Payload}, Stream{}, 0)
		}
	}
	time.Sleep(time.Second) //nolint:forbidigo // virtual time; the consumer gets the last frames
}

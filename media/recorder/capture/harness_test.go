package capture

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/rtp/codecs"

	"dragoman/bridge"
	"dragoman/media"
	"dragoman/media/forward"
	"dragoman/media/frames"
)

func TestMain(m *testing.M) {
	ServeMix()
	os.Exit(m.Run())
}

// rig is a capture of simulated publishers, for a synctest bubble. Packets pass through package forward, which
// evaluates the sender reports; the engine itself needs sockets and so cannot run in virtual time.
type rig struct {
	*Capture
	t     testing.TB
	dir   string
	epoch time.Time
	pubs  map[bridge.PublicationID]*publisher
	quit  atomic.Bool
	wg    sync.WaitGroup
}

func newRig(t testing.TB, create createFunc) *rig {
	r := &rig{t: t, dir: t.TempDir(), epoch: time.Now().Add(-time.Hour), pubs: map[bridge.PublicationID]*publisher{}}
	var err error
	if r.Capture, err = start(Config{Dir: r.dir}, r.subscribe, create); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		r.quit.Store(true)
		r.Close()
		r.wg.Wait()
	})
	return r
}

func (r *rig) now() int64 { return int64(time.Since(r.epoch)) }

// finish closes the capture and returns its index.
func (r *rig) finish() *Index {
	r.t.Helper()
	if err := r.Close(); err != nil {
		r.t.Fatal(err)
	}
	x, err := ReadIndex(r.dir)
	if err != nil {
		r.t.Fatal(err)
	}
	return x
}

var testCodecs = []struct {
	name      string
	codec     forward.Codec
	rate      int
	payloader func() rtp.Payloader
}{
	{"opus", forward.Sound, 48000, func() rtp.Payloader { return &codecs.OpusPayloader{} }},
	{"PCMU", forward.Sound, 8000, func() rtp.Payloader { return &codecs.G711Payloader{} }},
	{"G722", forward.Sound, 8000, func() rtp.Payloader { return &codecs.G722Payloader{} }},
	{"VP8", forward.VP8, 90000, func() rtp.Payloader { return &codecs.VP8Payloader{} }},
	{"VP9", forward.VP9, 90000, func() rtp.Payloader { return &codecs.VP9Payloader{} }},
	{"AV1", forward.AV1, 90000, func() rtp.Payloader { return &codecs.AV1Payloader{} }},
	{"H264", forward.H264, 90000, func() rtp.Payloader { return &codecs.H264Payloader{} }},
}

type testOutlet struct {
	r     *rig
	pub   *publisher
	track *forward.Track
	down  *forward.Down
	write func(*media.TimedPacket)
}

func (r *rig) subscribe(cfg media.OutletConfig) (frames.Outlet, error) {
	pub := r.pubs[cfg.Publication]
	o := &testOutlet{r: r, pub: pub, track: pub.tracks[cfg.Track], write: cfg.WriteTimed}
	o.down = forward.NewDown(forward.DownConfig{Sound: cfg.Track == bridge.Audio, Writer: o, Recordable: true})
	o.down.SetFormats(forward.Formats{})
	o.down.SetLive(true)
	o.track.Add(o.down, r.now())
	return o, nil
}

func (o *testOutlet) Write(p *forward.Packet) error {
	format, sampled, _ := o.down.Origin(p)
	o.write(&media.TimedPacket{
		Codec: testCodecs[format].name, Rate: testCodecs[format].rate, Seq: p.Seq, Timestamp: p.TS, Marker: p.Marker,
		Payload: append(bytes.Clone(p.Head), p.Body...),
		Arrived: o.r.epoch.Add(time.Duration(p.At)), Sampled: o.r.epoch.Add(time.Duration(sampled)), Outdated: o.down.IsOriginOutdated(),
	})
	return nil
}

func (o *testOutlet) RequestKeyFrame() { o.pub.RequestKey(nil) }

func (o *testOutlet) Received() uint64 { return o.track.Received() }

func (*testOutlet) Fit(int, int) string { return "" }

func (o *testOutlet) Close() {
	o.down.SetLive(false)
	o.track.Remove(o.down)
}

type publisher struct {
	Source
	r       *rig
	clock   forward.Clock
	tracks  [2]*forward.Track
	wantKey atomic.Bool
	mu      sync.Mutex // one goroutine at a time may push
}

func (p *publisher) RequestKey(*forward.Layer)           { p.wantKey.Store(true) }
func (*publisher) Began(*forward.Source, *forward.Layer) {}

// publish adds a source to the capture.
func (r *rig) publish(name string, kind bridge.Source, audio, video bridge.TrackState) *publisher {
	p := r.newPublisher(name, kind)
	p.set(audio, video)
	return p
}

func (r *rig) newPublisher(name string, kind bridge.Source) *publisher {
	p := &publisher{r: r, tracks: [2]*forward.Track{forward.NewTrack(), forward.NewTrack()}}
	p.Source = Source{Publication: bridge.NewPublicationID(), Participant: bridge.NewParticipantID(), Name: name, Kind: kind}
	r.pubs[p.Publication] = p
	return p
}

func (p *publisher) set(audio, video bridge.TrackState) {
	p.Audio, p.Video = audio, video
	if err := p.r.Set(p.Source); err != nil {
		p.r.t.Fatal(err)
	}
}

// stream describes what a publisher sends on one track.
type stream struct {
	codec    string
	interval time.Duration
	// frame returns the frame for a time since the start of the capture, or nil to send nothing.
	frame   func(at time.Duration) []byte
	drift   float64       // of the RTP clock against real time
	latency time.Duration // from sampling to sending
	// delay returns a packet's time in the network, or a negative value if it is lost.
	delay func(at time.Duration) time.Duration
	// sendAt, if set, returns when the packets and the report of a time are sent.
	sendAt    func(at time.Duration) time.Duration
	jump      func(at time.Duration) time.Duration // if set, it is added to the timestamps
	noReports bool
	reportGap time.Duration // default 1 s
	suspends  bool          // jump also applies to the clock of the reports
}

// send sends a stream, with a sender report every second, until the test ends or stop is called.
func (p *publisher) send(s stream) (stop func()) {
	format := 0
	for testCodecs[format].name != s.codec {
		format++
	}
	c, track := testCodecs[format], bridge.Video
	if c.codec == forward.Sound {
		track = bridge.Audio
	}
	source := forward.NewSource(p, &p.clock)
	layer := source.Add(forward.Spec{Codec: c.codec, Format: format, Rate: c.rate})
	p.tracks[track].Feed(source, p.r.now())
	var stopped atomic.Bool
	begin, payloader := time.Since(p.r.start), c.payloader()
	seq, ts0 := uint16(65500), -uint32(c.rate) // both wrap soon
	p.r.wg.Go(func() {
		for n := time.Duration(0); !stopped.Load() && !p.r.quit.Load(); n++ {
			at := begin + time.Duration(float64(n*s.interval)/(1+s.drift))
			time.Sleep(at + s.latency - time.Since(p.r.start)) // virtual time
			ts := ts0 + uint32(int64((n*s.interval).Seconds()*float64(c.rate)+0.5))
			ntp := uint64((p.r.start.Sub(p.r.epoch) + at + s.latency).Seconds() * (1 + 50e-6) * (1 << 32))
			if s.sendAt != nil {
				time.Sleep(s.sendAt(at) - time.Since(p.r.start)) // virtual time
			}
			if s.jump != nil {
				ts += uint32(int64(s.jump(at).Seconds() * float64(c.rate)))
			}
			if s.suspends {
				ntp += uint64(int64(s.jump(at).Seconds() * (1 << 32)))
			}
			if n*s.interval%cmp.Or(s.reportGap, time.Second) < s.interval && !s.noReports {
				layer.SenderReport(ntp, ts+uint32(s.latency.Seconds()*float64(c.rate)), p.r.now())
			}
			payloads := payloader.Payload(1100, s.frame(at))
			for i, payload := range payloads {
				if seq++; len(payload) == 0 {
					continue
				}
				p.deliver(layer, &forward.Header{Seq: seq, TS: ts, Marker: i == len(payloads)-1, Payload: payload}, s, at)
			}
		}
	})
	return func() { stopped.Store(true) }
}

func (p *publisher) deliver(layer *forward.Layer, h *forward.Header, s stream, at time.Duration) {
	push := func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		layer.Push(h, forward.Arrival{At: p.r.now()})
	}
	var delay time.Duration
	if s.delay != nil {
		delay = s.delay(at)
	}
	if delay == 0 {
		push()
	} else if delay > 0 {
		p.r.wg.Go(func() {
			time.Sleep(delay) // virtual time
			push()
		})
	}
}

// retransmitted delays a share of the packets, as loss and retransmission do.
func retransmitted(share float64) func(time.Duration) time.Duration {
	random := rand.New(rand.NewPCG(1, 2))
	return func(at time.Duration) time.Duration {
		if at > time.Second && random.Float64() < share {
			return time.Duration(50+random.IntN(250)) * time.Millisecond
		}
		return 0
	}
}

// fakeVP8 is 25 frames a second of three packets, with key frames on request. They end with their time.
func (p *publisher) fakeVP8() stream {
	p.wantKey.Store(true)
	return stream{codec: "VP8", interval: 40 * time.Millisecond, frame: func(at time.Duration) []byte {
		data := make([]byte, 3000)
		if data[0] = 1; p.wantKey.Swap(false) {
			copy(data, []byte{0, 0, 0, 0x9d, 0x01, 0x2a, 64, 1, 180, 0})
		}
		return binary.BigEndian.AppendUint64(data, uint64(at))
	}}
}

// fakeOpus is DTX packets of 20 ms, which cost the mixer nothing.
func fakeOpus() stream {
	return stream{codec: "opus", interval: audioFrame, frame: func(time.Duration) []byte { return []byte{0x78} }}
}

type block struct {
	at   time.Duration // on the capture's clock
	key  bool
	data []byte
}

// sent returns the time that fakeVP8 wrote into a frame.
func (b block) sent() time.Duration {
	return time.Duration(binary.BigEndian.Uint64(b.data[len(b.data)-8:]))
}

// readWebM returns the blocks of a file.
func readWebM(t testing.TB, dir string, f File) (audio, video []block) {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(dir, f.Name))
	if err != nil {
		t.Fatal(err)
	}
	_, segmentAt := webmHeader(0, 0, 0)
	if size := binary.BigEndian.Uint64(b[segmentAt-8:]) & unknownSize; int64(size) != int64(len(b))-segmentAt {
		t.Fatalf("the segment has size %d in a file of %d bytes", size, len(b))
	}
	for b = b[bytes.Index(b, []byte(idCluster)):]; bytes.HasPrefix(b, []byte(idCluster)); {
		end := topHeaderSize + binary.BigEndian.Uint64(b[4:])&unknownSize
		for c := b[clusterBlocksAt:end]; len(c) > 0; {
			next := blockHeaderSize + binary.BigEndian.Uint32(c[1:])&(1<<28-1)
			ms := int64(binary.BigEndian.Uint64(b[clusterTimeAt:])) + int64(int16(binary.BigEndian.Uint16(c[6:])))
			found := block{at: f.Start + time.Duration(ms)*time.Millisecond, key: c[8]&blockKeyFlag != 0, data: c[9:next]}
			if c[5] == 0x80|videoTrackID {
				video = append(video, found)
			} else {
				audio = append(audio, found)
			}
			c = c[next:]
		}
		b = b[end:]
	}
	if len(video) > 0 && !bytes.HasPrefix(b, []byte(idCues)) {
		t.Fatal("no cues follow the clusters")
	}
	return audio, video
}

func eventsOf(x *Index, kind string) (all []Event) {
	for _, e := range x.Events {
		if e.Type == kind {
			all = append(all, e)
		}
	}
	return all
}

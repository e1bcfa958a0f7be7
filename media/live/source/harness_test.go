package source

import (
	"encoding/binary"
	"errors"
	"image"
	"io"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/zaf/g711"

	"dragoman/bridge"
	"dragoman/media/ffmpeg"
	"dragoman/media/frames/framestest"
	"dragoman/media/mix"
)

const (
	tick       = 40 * time.Millisecond
	beepPeriod = 2 * time.Second
	live       = bridge.Live
	absent     = bridge.Absent
)

var testBox = image.Pt(32, 18)

// rig is a Group with simulated publishers. Its methods belong to the test's goroutine, which acts as the picture's clock.
type rig struct {
	*Group
	t    *testing.T
	net  *framestest.Network
	next time.Duration // the next tick

	mu       sync.Mutex
	decoders []*fakeDecoder
	prepare  func(*fakeDecoder) error // may be nil
	beeps    []time.Duration          // when the mix became loud
	loudEnd  time.Duration
}

// newRig uses fake decoders if start is nil.
func newRig(t *testing.T, start ffmpeg.StartFunc) *rig {
	r := &rig{t: t, net: framestest.NewNetwork(), loudEnd: -time.Second}
	if start == nil {
		start = r.startFake
	}
	var err error
	if r.Group, err = newGroup(Config{Start: start, WriteAudio: r.findBeeps}, r.net.Subscribe); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		r.Close()
		r.net.Close()
	})
	return r
}

func (r *rig) findBeeps(at time.Time, pcm []int16) {
	if i := slices.IndexFunc(pcm, func(s int16) bool { return s > 3000 }); i >= 0 {
		r.mu.Lock()
		defer r.mu.Unlock()
		from := at.Sub(r.start)
		if from-r.loudEnd > 500*time.Millisecond {
			r.beeps = append(r.beeps, from+time.Duration(i)*time.Second/SampleRate)
		}
		r.loudEnd = from + mix.FrameDuration
	}
}

func (r *rig) heard() (beeps []time.Duration, until time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.beeps), r.loudEnd
}

// run advances the clock. each may be nil.
func (r *rig) run(d time.Duration, each func(now time.Duration)) {
	for end := r.next + d; r.next < end; {
		time.Sleep(r.next - r.now()) // virtual time
		if each != nil {
			each(r.next)
		}
		for _, p := range r.pubs {
			if p.video != nil { // as the engine does, for the cached packets
				p.video.assembler.Input().Outlet.(*framestest.Outlet).Down.Tick(r.net.Now())
			}
		}
		r.next += tick
		r.Advance(r.start.Add(r.next))
	}
}

type publisher struct {
	Publication
	*framestest.Publisher
	r *rig
}

// newPublisher returns a publisher that the group does not know yet.
func (r *rig) newPublisher() *publisher {
	id := bridge.NewPublicationID()
	return &publisher{Publication{ID: id, Participant: bridge.NewParticipantID(), Kind: bridge.Camera}, r.net.NewPublisher(id), r}
}

func (p *publisher) set(audio, video bridge.TrackState) *publisher {
	p.Audio, p.Video = audio, video
	if err := p.r.Set(p.Publication); err != nil {
		p.r.t.Fatal(err)
	}
	return p
}

// showCamera starts a fake camera in a box.
func (r *rig) showCamera() *publisher {
	p, _ := r.showCountedCamera()
	return p
}

// showCountedCamera also returns the number of its key frames.
func (r *rig) showCountedCamera() (*publisher, *atomic.Int64) {
	p := r.newPublisher().set(absent, live)
	r.Show(p.ID, testBox)
	s, keys := countKeyFrames(p.FakeVP8())
	p.Send(s)
	return p, keys
}

func countKeyFrames(s framestest.Stream) (framestest.Stream, *atomic.Int64) {
	frame, keys := s.Frame, new(atomic.Int64)
	s.Frame = func(at time.Duration) []byte {
		data := frame(at)
		keys.Add(int64(1 - data[0]))
		return data
	}
	return s, keys
}

// look returns the size of the publisher's image, and the time that FakeVP8 has written into it.
func (p *publisher) look() (size image.Point, sampled time.Duration, ok bool) {
	ok = p.r.View(p.ID, func(img Image) { size, sampled = img.Rect.Size(), time.Duration(binary.BigEndian.Uint64(img.Y)) })
	return size, sampled, ok
}

// wantCurrent checks that the image is the one for a tick.
func (p *publisher) wantCurrent(now time.Duration) {
	p.r.t.Helper()
	if _, sampled, ok := p.look(); !ok || (now-defaultLatency-sampled).Abs() > tick {
		p.r.t.Fatalf("at %v, the image is from %v (%v)", now, sampled, ok)
	}
}

// makeTone returns 20 ms of 400 Hz in a telephone's codec.
func makeTone(codec string, amplitude float64) (payload []byte) {
	pcm := make([]int16, map[bool]int{false: 160, true: 320}[codec == "G722"])
	for i := range pcm {
		pcm[i] = int16(amplitude * math.Sin(2*math.Pi*8*float64(i)/float64(len(pcm))))
	}
	if codec == "G722" {
		return mix.NewG722Coder().Encode(nil, pcm)
	}
	encode := map[string]func(int16) uint8{"PCMU": g711.EncodeUlawFrame, "PCMA": g711.EncodeAlawFrame}[codec]
	for _, s := range pcm {
		payload = append(payload, encode(s))
	}
	return payload
}

func steadyTone(codec string) framestest.Stream {
	tone := makeTone(codec, 10000)
	return framestest.Stream{Codec: codec, Interval: mix.FrameDuration, Frame: func(time.Duration) []byte { return tone }}
}

// beeping has a beep at each multiple of beepPeriod. It hums in between, so that the mixer finds no pause for corrections.
func beeping() framestest.Stream {
	s, hum, beep := steadyTone("PCMU"), makeTone("PCMU", 1000), makeTone("PCMU", 10000)
	s.Frame = func(at time.Duration) []byte {
		if (at+mix.FrameDuration/2)%beepPeriod < 200*time.Millisecond {
			return beep
		}
		return hum
	}
	return s
}

// fakeDecoder reads IVF, and writes images that start with the last 8 bytes of their frames.
type fakeDecoder struct {
	io.Reader
	io.Writer
	stop   func()
	closed chan struct{}

	mu      sync.Mutex
	cost    time.Duration // of a frame
	fed     [][]byte
	kept    int           // images
	starved chan struct{} // closed when it gets a CPU again; nil: it has one
}

func (r *rig) startFake(ffmpeg.Job) (ffmpeg.Process, error) {
	in, toChild := io.Pipe()
	fromChild, out := io.Pipe()
	d := &fakeDecoder{Reader: fromChild, Writer: toChild, closed: make(chan struct{})}
	d.stop = sync.OnceFunc(func() {
		in.Close()
		out.Close()
		close(d.closed)
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	r.decoders = append(r.decoders, d)
	if r.prepare != nil {
		if err := r.prepare(d); err != nil {
			d.stop()
			return nil, err
		}
	}
	go d.decode(in, out)
	return d, nil
}

func (d *fakeDecoder) decode(in io.Reader, out io.Writer) {
	header := make([]byte, 32)
	io.ReadFull(in, header)
	img := make([]byte, int(binary.LittleEndian.Uint16(header[12:]))*int(binary.LittleEndian.Uint16(header[14:]))*3/2)
	for {
		if _, err := io.ReadFull(in, header[:12]); err != nil {
			return
		}
		frame, shown := make([]byte, binary.LittleEndian.Uint32(header)), header[4]%2 == 0
		io.ReadFull(in, frame)
		copy(img, frame[max(len(frame)-8, 0):])
		d.mu.Lock()
		cost, starved := max(d.cost, time.Millisecond), d.starved
		if len(d.fed) < 1000 {
			d.fed = append(d.fed, frame)
		}
		if shown {
			d.kept++
		}
		d.mu.Unlock()
		if starved != nil {
			select {
			case <-starved:
			case <-d.closed:
			}
		}
		select {
		case <-time.After(cost): // virtual time
		case <-d.closed:
		}
		if shown {
			out.Write(img)
		}
	}
}

func (d *fakeDecoder) setCost(cost time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.cost = cost
}

// starve makes the decoder wait for a CPU, from its next frame until some time has passed.
func (d *fakeDecoder) starve(length time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.starved = make(chan struct{})
	time.AfterFunc(length, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		close(d.starved)
		d.starved = nil
	})
}

func (d *fakeDecoder) Activity() ffmpeg.Activity {
	d.mu.Lock()
	defer d.mu.Unlock()
	return ffmpeg.Activity{Busy: d.starved != nil}
}

func (d *fakeDecoder) input() (fed [][]byte, kept int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.fed, d.kept
}

func (d *fakeDecoder) Close() error {
	d.stop()
	return errors.New("killed")
}

// listDecoders returns all decoders that were started, and the number of those that run.
func (r *rig) listDecoders() (all []*fakeDecoder, running int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, d := range r.decoders {
		select {
		case <-d.closed:
		default:
			running++
		}
	}
	return slices.Clone(r.decoders), running
}

func (r *rig) wantDecoders(started, running int) []*fakeDecoder {
	r.t.Helper()
	all, n := r.listDecoders()
	if len(all) != started || n != running {
		r.t.Fatalf("%d decoders were started and %d run; want %d and %d", len(all), n, started, running)
	}
	return all
}

func (r *rig) setPrepare(f func(*fakeDecoder) error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.prepare = f
}

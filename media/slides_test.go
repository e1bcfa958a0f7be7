//go:build !race || long

package media

import (
	"math"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
)

// simSlides is a presentation as Chromium encodes it. A new slide is a large delta frame. Smaller frames refine it,
// as they do a key frame, and tiny ones follow. The third byte of each packet is the slide's number.
type simSlides struct {
	*simCamera
	size     int // of a slide's first frame, in bytes
	interval time.Duration
	coarse   bool       // a slide starts with half of size, and its refinements have twice that size
	mirror   *simCamera // the publication on another node, or nil

	changedAt   []int64 // by slide
	refinements int     // frames that are still to come
	keyFrames   int
	unrefined   int // bytes that are still to come if coarse is set
}

// addSlides adds a presenter, and a participant with only a microphone.
func (s *simulation) addSlides(size int, interval time.Duration) *simSlides {
	p := &simSlides{simCamera: s.addIdleCamera(), size: size, interval: interval, changedAt: []int64{s.engine.now()}}
	p.screen = true
	s.addIdleCamera()
	return p
}

func (s *simulation) addIdleCamera() *simCamera {
	s.addCameras(1)
	c := s.cameras[len(s.cameras)-1]
	c.nextFrame = math.MaxInt64
	return c
}

// addRemoteViewer adds a viewer who gets the slides through a relay's subscription.
func (p *simSlides) addRemoteViewer(network simLine) *simViewer {
	s := p.sim
	p.mirror = s.addIdleCamera()
	p.mirror.screen = true
	relay := forward.NewDown(forward.DownConfig{Exact: true, Writer: p})
	relay.SetFormats(codec.DefaultTypes())
	relay.SetLive(true)
	p.pub.tracks[bridge.Video].Add(relay, s.engine.now())
	all := s.cameras
	s.cameras = []*simCamera{p.mirror, all[1]}
	v := s.addViewer(network)
	s.cameras = all
	p.mirror.pub.tracks[bridge.Video].SetScreen(false) // only the publisher's node knows
	return v
}

func (p *simSlides) Write(o *forward.Packet) error {
	h := forward.Header{Marker: o.Marker, Seq: o.Seq, TS: o.TS, Payload: slices.Concat(o.Head, o.Body)}
	p.mirror.video.Push(&h, forward.Arrival{At: o.At})
	return nil
}

func (p *simSlides) encodeSlide(now int64) {
	if p.mirror != nil && p.mirror.keyWanted {
		p.keyWanted, p.mirror.keyWanted = true, false
	}
	isNew := now-p.changedAt[len(p.changedAt)-1] >= int64(p.interval)
	if isNew {
		p.changedAt = append(p.changedAt, now)
	}
	size := 100
	switch {
	case p.coarse && p.keyWanted:
		size, p.unrefined = p.size, max(p.unrefined-p.size/2, p.size)
	case p.coarse && isNew:
		size, p.unrefined = p.size/2, 2*p.size
	case p.coarse:
		size += p.unrefined / 7
		p.unrefined -= p.unrefined / 7
	case isNew || p.keyWanted:
		size, p.refinements = p.size, 7
	case p.refinements > 0:
		size = p.size / 10
		p.refinements--
	}
	packets := size/1150 + 1
	for range packets {
		payload := make([]byte, size/packets)
		payload[2] = byte(len(p.changedAt) - 1)
		p.queue = append(p.queue, payload)
	}
	copy(p.queue[0], []byte{0x10, 1})
	if p.keyWanted {
		p.keyWanted = false
		p.keyFrames++
		p.queue[0][1] = 0x10
		copy(p.queue[0][4:], []byte{0x9d, 0x01, 0x2a, 0x80, 0x02, 0x68, 0x01})
	}
	p.ts = videoTimestamp(now)
}

// slideResult is a viewer's experience of a presentation.
type slideResult struct {
	missed, keyFrames int
	latency, gap      time.Duration // the longest from a change to its display, and between two new slides
}

// present runs the simulation, and watches one viewer.
func (p *simSlides) present(d time.Duration, v *simViewer) (r slideResult) {
	s, c := p.sim, v.connections[0]
	shown, shownAt := c.slide, s.engine.now()
	p.keyFrames = 0
	s.onStep = func(now int64) {
		if isEvery(200*time.Millisecond, now) && len(p.queue) == 0 {
			p.encodeSlide(now)
		}
		if c.lines[1].out.sub.Starved() && !s.Failed() {
			s.Error("the slides are paused")
		}
		r.gap = max(r.gap, time.Duration(now-shownAt))
		if c.slide != shown {
			r.missed += int(c.slide - shown - 1)
			r.latency = max(r.latency, time.Duration(now-p.changedAt[c.slide]))
			shown, shownAt = c.slide, now
		}
	}
	s.run(d)
	r.keyFrames = p.keyFrames
	lost, delay := v.audioQuality()
	s.Logf("%d missed, %d key frames, latency %s, gap %s; audio: %.1f %% lost, %s late; %.0f of an estimated %d kbit/s",
		r.missed, r.keyFrames, r.latency, r.gap, 100*lost, delay, float64(v.bytes)/125/d.Seconds(), c.flow.viewer.readLine(s.engine.now()).Estimate/1000)
	return r
}

func (r slideResult) expectAtMost(s *simulation, limit slideResult) {
	s.Helper()
	if r.missed > limit.missed || r.keyFrames > limit.keyFrames || r.latency > limit.latency || r.gap > limit.gap {
		s.Errorf("got %+v, want at most %+v", r, limit)
	}
}

func TestSlidesOnSlowLines(t *testing.T) {
	const dense, second = 190_000, time.Second
	every := slideResult{latency: 5 * second, gap: 7 * second}
	current := slideResult{missed: 6, keyFrames: 8, latency: 13 * second, gap: 10 * second}
	for name, test := range map[string]struct {
		network  simLine
		size     int
		interval time.Duration
		limit    slideResult
		remote   bool
		others   int // further slow viewers
	}{
		"800 kbit":                 {simLine{rate: 800e3}, dense, 5 * second, every, false, 0},
		"800 kbit without RTX":     {simLine{rate: 800e3, noRTX: true}, dense, 5 * second, every, false, 0},
		"800 kbit on another node": {simLine{rate: 800e3}, dense, 5 * second, every, true, 0},
		"1200 kbit with loss":      {simLine{rate: 1200e3, loss: 0.02}, dense, 5 * second, every, false, 0},
		"2 Mbit":                   {simLine{rate: 2e6}, dense, 5 * second, every, false, 0},
		"400 kbit":                 {simLine{rate: 400e3}, dense, 5 * second, current, false, 0},
		"400 kbit on another node": {simLine{rate: 400e3}, dense, 5 * second, current, true, 0},
		"400 kbit, five viewers":   {simLine{rate: 400e3}, dense, 5 * second, current, false, 4},
		"400 kbit, slower slides":  {simLine{rate: 400e3}, dense, 20 * second, slideResult{latency: 9 * second, gap: 22 * second}, false, 0},
		"4K":                       {simLine{rate: 800e3}, 900_000, 30 * second, slideResult{latency: 17 * second, gap: 32 * second}, false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(s *simulation) {
				p := s.addSlides(test.size, test.interval)
				s.addViewer(simLine{})
				for i := range test.others {
					s.addViewer(simLine{rate: 350e3 + 70e3*float64(i)})
				}
				add := s.addViewer
				if test.remote {
					add = p.addRemoteViewer
				}
				v := add(test.network)
				p.present(max(20*second, test.interval), v)
				p.present(time.Minute, v).expectAtMost(s, test.limit)
				v.expectCall()
				if p.limit < 850e3 || test.others == 0 && p.limit < simBitrate && v.rate < 1e6 {
					s.Errorf("the presenter is limited to %.0f bit/s", p.limit)
				}
			})
		})
	}
}

// With these sizes, which Chromium produces for dense text, the stream exceeds both lines.
func TestSlidesWithLongRefinement(t *testing.T) {
	for rate, limit := range map[float64]slideResult{
		800e3: {keyFrames: 5, latency: 5 * time.Second, gap: 8 * time.Second},
		400e3: {missed: 6, keyFrames: 8, latency: 13 * time.Second, gap: 10 * time.Second},
	} {
		simulate(t, func(s *simulation) {
			p := s.addSlides(170_000, 5*time.Second)
			p.coarse = true
			s.addViewer(simLine{})
			v := s.addViewer(simLine{rate: rate})
			p.present(20*time.Second, v)
			p.present(time.Minute, v).expectAtMost(s, limit)
			v.expectCall()
		})
	}
}

func TestSlidesFollowTheLine(t *testing.T) {
	simulate(t, func(s *simulation) {
		p := s.addSlides(190_000, 5*time.Second)
		s.addViewer(simLine{})
		v := s.addViewer(simLine{})
		p.present(12*time.Second, v)
		v.rate = 400e3
		p.present(30*time.Second, v)
		v.rate = 0
		p.present(20*time.Second, v)
		p.present(20*time.Second, v).expectAtMost(s, slideResult{latency: time.Second, gap: 6 * time.Second})
	})
}

func TestFilmOnAScreenBecomesStills(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.addCameras(2)
		s.cameras[0].screen = true
		s.addViewer(simLine{})
		v := s.addViewer(simLine{rate: 700e3})
		s.run(20 * time.Second)
		s.run(20 * time.Second)
		v.expectCall(1)
		if c := v.connections[0]; c.frames == 0 || !c.lines[1].out.sub.Starved() {
			s.Errorf("the screen has %d frames, and no stills", c.frames)
		}
	})
}

func TestCameraMovesBesideSlides(t *testing.T) {
	simulate(t, func(s *simulation) {
		p := s.addSlides(190_000, 10*time.Second)
		s.addCameras(1)
		s.addViewer(simLine{})
		v := s.addViewer(simLine{rate: 1500e3})
		p.present(20*time.Second, v)
		p.present(time.Minute, v).expectAtMost(s, slideResult{latency: 5 * time.Second, gap: 12 * time.Second})
		v.expectCall(2)
	})
}

// Lip sync must return after each slide, and the other viewers must get no key frame for it.
func TestCameraCatchesUpAfterSlide(t *testing.T) {
	simulate(t, func(s *simulation) {
		p := s.addSlides(190_000, 10*time.Second)
		speaker := s.addCamera(browserSender(1500e3, false))
		speaker.talks = true
		s.addViewer(simLine{})
		v := s.addViewer(simLine{rate: 2e6})
		p.present(20*time.Second, v)
		var lags []time.Duration
		v.connections[2].onFrame = func(f simFrame) { lags = append(lags, time.Duration(f.at-f.stamp)) }
		speaker.keyCount = 0
		p.present(time.Minute, v).expectAtMost(s, slideResult{latency: 3 * time.Second, gap: 12 * time.Second})
		slices.Sort(lags)
		if usual, most := lags[len(lags)*2/3], lags[len(lags)-1]; usual > 200*time.Millisecond || most > 500*time.Millisecond || speaker.keyCount > 0 {
			s.Errorf("the camera is usually %s late, and at most %s; it has sent %d key frames", usual, most, speaker.keyCount)
		}
	})
}

func TestDownloadDoesNotStopSlides(t *testing.T) {
	simulate(t, func(s *simulation) {
		p := s.addSlides(190_000, 5*time.Second)
		s.addViewer(simLine{})
		v := s.addViewer(simLine{rate: 10e6, roundTrip: 40 * time.Millisecond})
		p.present(12*time.Second, v)
		v.startDownloads(1, math.MaxInt)
		p.present(time.Minute, v).expectAtMost(s, slideResult{keyFrames: 2, latency: 5 * time.Second, gap: 10 * time.Second})
	})
}

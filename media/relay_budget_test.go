//go:build !race || long

package media

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/layer"
)

var distantLink = simLine{roundTrip: 100 * time.Millisecond, queue: 100 * time.Millisecond}

// startMeeting relays new cameras, of which the last one talks, and returns their viewer on the far node. They also have a
// local viewer. Named layers select simulcast.
func (s *simSites) startMeeting(n int, rids ...string) *simViewer {
	for range n {
		s.addCamera(browserSender(800e3, rids[0] != ""))
	}
	cameras := s.cameras[len(s.cameras)-n:]
	cameras[n-1].talks = true
	s.addViewerOn(s.addLink(simLine{namesTiles: true}), cameras...)
	s.pull(cameras, rids...)
	return s.addFarViewer(simLine{}, cameras...)
}

// narrowLink is a link with a part of the bandwidth that a meeting of three needs.
type narrowLink struct {
	part        float64
	queue       time.Duration
	rids        []string
	ignoresREMB bool
	moving      []int
}

var narrowLinks = map[string]narrowLink{
	"one encoding":     {0.75, 100 * time.Millisecond, []string{""}, false, []int{0, 1, 2}},
	"simulcast":        {0.75, 100 * time.Millisecond, []string{"f"}, false, []int{0, 1, 2}},
	"two layers":       {0.4, 100 * time.Millisecond, []string{"q", "f"}, false, []int{0, 1, 2}},
	"fixed bitrate":    {0.75, 100 * time.Millisecond, []string{""}, true, []int{2}},
	"a short queue":    {0.75, 30 * time.Millisecond, []string{""}, false, []int{2}},
	"a tunnel's queue": {0.75, 8 * time.Second, []string{""}, false, []int{0, 1, 2}},
}

func (l narrowLink) check(s *simSites) {
	s.link.queue = l.queue
	v := s.startMeeting(3, l.rids...)
	for _, c := range s.cameras {
		c.ignoresREMB = l.ignoresREMB
	}
	s.narrow(l.part)
	s.run(12 * time.Second)
	s.run(10 * time.Second)
	s.expectMeeting(v, l.moving...)
	if !s.limited {
		s.Error("the limit is not reported")
	}
	s.link.rate = 0
	s.run(15 * time.Second)
	s.expectFullQuality()
}

func TestNarrowRelay(t *testing.T) {
	for name, link := range narrowLinks {
		t.Run(name, func(t *testing.T) { simulateSites(t, distantLink, link.check) })
	}
}

// checkRecovery takes the row cluster/in/single of e2e/sites through its phases.
func checkRecovery(t *testing.T, seed uint64) {
	const top = 700e3
	simulateSites(t, distantLink, func(s *simSites) {
		s.random, s.order = rand.New(rand.NewPCG(seed, 5)), rand.New(rand.NewPCG(seed, 6))
		s.startMeeting(1, "")
		s.startMeeting(2, "")
		s.cameras[2].talks = false
		for _, c := range s.cameras {
			c.top, c.limit, c.bitrate = top, top, top
		}
		s.run(3 * time.Second)
		s.narrow(0.75)
		narrow := s.link.rate
		s.link.rate, s.link.loss = 0, 0.02
		s.run(20*time.Second + time.Duration(s.random.IntN(200))*simStep)
		s.link.rate, s.link.loss = narrow, 0
		s.run(35 * time.Second)
		s.link.rate = 20e6
		s.run(15 * time.Second)
		for i, c := range s.cameras {
			if c.bitrate < 0.85*top {
				s.Errorf("camera %d sends only %.0f bit/s after the link has widened", i, c.bitrate)
			}
		}
	})
}

// With this seed, a probe overflows the queue, which then shows two thirds of the link's capacity.
func TestRelayRecoversFromUnderstatedCapacity(t *testing.T) { checkRecovery(t, 17) }

var wideLinks = map[string]simLine{
	"random loss": {roundTrip: 100 * time.Millisecond, loss: 0.02},
	"a busy host": {rate: 1e9, roundTrip: time.Millisecond, jitter: 40 * time.Millisecond, stall: 700 * time.Millisecond, burst: 100 * time.Millisecond},
}

func checkWideLink(s *simSites) {
	v := s.startMeeting(2, "")
	s.run(2 * time.Second)
	s.run(30 * time.Second)
	s.expectFullQuality()
	if s.limited {
		s.Error("the link was limited")
	}
	if heard := len(v.audioDelays); s.link.loss > 0 && heard < 2*30*50*995/1000 {
		s.Errorf("only %d audio packets have arrived", heard)
	}
}

func TestWideRelayLowersNothing(t *testing.T) {
	for name, line := range wideLinks {
		t.Run(name, func(t *testing.T) { simulateSites(t, line, checkWideLink) })
	}
}

func TestRelayLowersLayersBeforeSenders(t *testing.T) {
	simulateSites(t, distantLink, func(s *simSites) {
		first, second := s.startMeeting(1, ""), s.startMeeting(3, "f")
		s.cameras[0].talks = false
		s.narrow(0.8)
		s.run(12 * time.Second)
		s.run(5 * time.Second)
		s.expectMeeting(first, 0)
		s.expectMeeting(second, 0, 1, 2)
		if c := s.cameras[0]; c.limit < 0.9*c.top {
			s.Errorf("the camera without layers is limited to %.0f bit/s", c.limit)
		}
	})
}

func TestRelayCarriesEachCameraBeforeSecondLayers(t *testing.T) {
	simulateSites(t, distantLink, func(s *simSites) {
		fast := s.startMeeting(3, "q", "f")
		slow := s.addFarViewer(simLine{rate: 700e3}, s.cameras...)
		s.run(3 * time.Second)
		s.from.meter.Store(nil) // a fixed estimate replaces it
		s.stepRelay = func(now int64) {
			s.step(now)
			if isEvery(everyTenth*tick, now) {
				s.from.budget.updateSubscriptions(now)
				s.from.budget.divide(layer.Budget{Estimate: 520e3, Confirmed: true, Link: true}, now)
			}
		}
		s.run(8 * time.Second)
		s.run(5 * time.Second)
		s.expectMeeting(fast, 0, 1, 2)
		s.expectMeeting(slow, 0, 1, 2)
	})
}

func TestRelaySlowsOnlySendersThatItCarries(t *testing.T) {
	simulateSites(t, distantLink, func(s *simSites) {
		v := s.startMeeting(3, "")
		s.link.rate = 550e3
		s.run(15 * time.Second)
		s.run(15 * time.Second)
		s.expectMeeting(v, 2)
		if c := s.cameras[1]; c.limit < c.top || s.cameras[2].limit < 150e3 {
			s.Errorf("a paused camera is limited to %.0f bit/s, and the speaker to %.0f", c.limit, s.cameras[2].limit)
		}
		s.cameras[1].talks, s.cameras[2].talks = true, false
		s.run(10 * time.Second)
		s.run(5 * time.Second)
		s.expectMeeting(v, 1)
	})
}

func TestNarrowRelayReconnectsAndRecovers(t *testing.T) {
	simulateSites(t, distantLink, func(s *simSites) {
		v := s.startMeeting(2, "f")
		s.narrow(0.75)
		s.run(8 * time.Second)
		s.from.release()
		s.to.release()
		s.connect()
		s.pull(s.cameras, "f")
		s.run(10 * time.Second)
		late := s.startMeeting(1, "f")
		s.run(5 * time.Second)
		s.run(5 * time.Second)
		s.expectMeeting(v, 0, 1)
		s.expectMeeting(late, 0)
		s.link.rate = 0
		s.run(35 * time.Second)
		s.run(time.Second)
		s.expectFullQuality()
		if drops := s.to.shards[0].counts().Dropped; s.measured || drops.Unrouted > 0 {
			s.Errorf("still measured: %t; %+v", s.measured, drops)
		}
	})
}

func TestRetransmissionsDoNotMultiplyRelayedAudio(t *testing.T) {
	simulateSites(t, distantLink, func(s *simSites) {
		for range 5 {
			s.addIdleCamera()
		}
		s.pull(s.cameras)
		s.narrow(0.75)
		before := s.link.packets
		s.run(3 * time.Second)
		s.run(3 * time.Second)
		if s.link.packets > 7*before/4 {
			s.Errorf("%d packets were sent in place of %d", s.link.packets, before)
		}
	})
}

func TestRecordingBehindNarrowRelayMoves(t *testing.T) {
	simulateSites(t, distantLink, func(s *simSites) {
		s.addCameras(1)
		s.addViewer(simLine{})
		s.pull(s.cameras, "")
		v := s.addFarViewer(simLine{kind: bridge.Recorder}, s.cameras...)
		s.narrow(0.75)
		s.run(12 * time.Second)
		s.run(5 * time.Second)
		s.expectMeeting(v, 0)
	})
}

func TestSlidesCrossNarrowRelay(t *testing.T) {
	simulateSites(t, distantLink, func(s *simSites) {
		p := s.addSlides(190_000, 10*time.Second)
		s.addViewer(simLine{})
		s.link.rate = 1200e3
		s.pull(s.cameras, "")
		v := s.addFarViewer(simLine{rate: 800e3}, s.cameras...)
		p.present(30*time.Second, v)
		s.run(0)
		p.present(time.Minute, v).expectAtMost(s.simulation, slideResult{keyFrames: 2, latency: 8 * time.Second, gap: 14 * time.Second})
		s.expectMeeting(v)
	})
}

func TestDownloadDoesNotStopRelayedVideo(t *testing.T) {
	simulateSites(t, simLine{rate: 10e6, roundTrip: 40 * time.Millisecond}, func(s *simSites) {
		v := s.startMeeting(2, "")
		s.run(2 * time.Second)
		s.link.startDownloads(1, math.MaxInt)
		s.run(10 * time.Second)
		s.run(10 * time.Second)
		s.expectMeeting(v, 0, 1)
	})
}

// Two different packets under one GCM nonce would reveal the authentication key.
func TestRelayRetransmitsIdenticallyAcrossMeasurements(t *testing.T) {
	simulateSites(t, simLine{roundTrip: time.Hour}, func(s *simSites) {
		s.startMeeting(1, "")
		down := s.from.budget.layers[1].down
		for _, omit := range []bool{true, false, true, false} {
			down.OmitNumbers(omit)
			s.run(200 * time.Millisecond)
		}
		forms := map[int]bool{}
		for _, sent := range s.link.inFlight {
			var h forward.Header
			if h.Parse(sent.data) != nil || h.SSRC != down.SSRC() {
				continue
			}
			forms[len(h.Extension(relayNumber))] = true
			down.Tick(s.engine.now())
			down.Repeat([]uint16{h.Seq}, s.engine.now(), nil)
			if !slices.Equal(s.link.inFlight[len(s.link.inFlight)-1].data, sent.data) {
				s.Fatalf("the retransmission of packet %d differs or is missing", h.Seq)
			}
		}
		if len(forms) != 2 {
			s.Errorf("sizes of the extension: %v", forms)
		}
	})
}

// BenchmarkRelay measures a video packet through both ends of a relay, with their periodic work but without sockets.
func BenchmarkRelay(b *testing.B) {
	for _, state := range []string{"unmetered", "uncongested", "measured"} {
		b.Run(state, func(b *testing.B) {
			s := newBenchmarkSites(b, state != "unmetered")
			n := 0
			b.ReportAllocs()
			for b.Loop() {
				now := int64(time.Minute) + int64(n)*int64(tick)/200 // 10 000 packets a second
				e := s.cameras[n%len(s.cameras)].simEncoder
				e.ts += 3000
				e.seq++
				e.video.Push(&forward.Header{Marker: true, Seq: e.seq, TS: e.ts, Payload: simKeyStart[:]}, forward.Arrival{At: now})
				if state == "measured" {
					s.from.budget.neededAt = now
				}
				if n%200 == 0 {
					s.from.flow.tick(now)
					s.to.shards[0].tick(now)
				}
				n++
			}
			if got := s.to.shards[0].packetsIn.Load(); got != uint64(n) {
				b.Fatalf("%d of %d packets have arrived", got, n)
			}
		})
	}
}

func newBenchmarkSites(b *testing.B, metered bool) *simSites {
	s := &simSites{simulation: newSimulation(nil)}
	s.engine.pubs.pubs = map[bridge.PublicationID]*publication{}
	s.from, s.to = newRelayFlows(s.engine, 1), newRelayFlows(newSimulation(nil).engine, 1)
	new(simWire).connect(b, s.from, s.to)
	new(simWire).connect(b, s.to, s.from)
	if !metered {
		s.from.meter.Store(nil)
	}
	s.addCameras(50)
	s.pull(s.cameras, "")
	return s
}

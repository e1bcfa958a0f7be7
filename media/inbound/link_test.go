package inbound

import (
	"testing"
	"time"

	"dragoman/media/forward"
	"dragoman/media/layer"
)

var (
	single    = []forward.Offer{{Bitrate: 700_000}}
	simulcast = []forward.Offer{{RID: "q", Bitrate: 70_000}, {RID: "h", Bitrate: 233_000}, {RID: "f", Bitrate: 700_000}}
)

func TestNarrowLink(t *testing.T) {
	for name, c := range map[string]struct {
		layers   []forward.Offer
		basePart float64
		cameras  int
		frames   int // of the speaker, in 20 s
	}{
		"simulcast":            {simulcast, 0, 1, 290},
		"three with simulcast": {simulcast, 0, 3, 290},
		"three without":        {single, 0, 3, 290},
		"temporal layers":      {single, 0.4, 1, 290},
		"only stills fit":      {single, 0, 1, 3},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(s *server) {
				audio := s.addTrack(0)
				for range c.cameras - 1 {
					s.addTrack(layer.Camera, c.layers...)
				}
				speaker := s.addTrack(layer.Speaker, c.layers...)
				speaker.BasePart = c.basePart
				s.run(5 * time.Second)
				s.rate = 0.75 * float64(60_000+c.cameras*730_000)
				s.run(15 * time.Second)
				s.run(20 * time.Second)
				t.Logf("audio %d of %d, %d frames, dropped %d of %d, budget %d", audio.received, audio.sent, speaker.frames, s.dropped, s.sent, s.link.Budget())
				if audio.received < audio.sent*98/100 || speaker.frames < c.frames || s.dropped > s.sent/20 || s.link.Budget() == 0 {
					t.Error("the streams do not fit the link")
				}
				s.rate = 100e6
				s.run(15 * time.Second)
				if budget := s.link.Budget(); budget != 0 {
					t.Errorf("the wide link has a budget of %d bit/s", budget)
				}
			})
		})
	}
}

func TestRandomLossIsRepairedOnce(t *testing.T) {
	simulate(t, func(s *server) {
		s.addTrack(0)
		s.addTrack(layer.Camera, simulcast...)
		s.loss = 0.02
		s.run(time.Minute)
		for _, got := range s.tracks {
			if got.received < got.sent*995/1000 || got.repeated > got.sent*3/100 || got.changes > 0 {
				t.Errorf("%d of %d packets, %d retransmissions, %d changes", got.received, got.sent, got.repeated, got.changes)
			}
		}
	})
}

func TestOtherFaultsLowerNothing(t *testing.T) {
	for name, disturb := range map[string]func(s *server, second int){
		"the publisher's loss": func(s *server, _ int) { s.tracks[0].uplinkLoss = 0.3 },
		"a busy host":          func(s *server, second int) { s.lag, s.loss = time.Duration(second%5)*250*time.Millisecond, 0.02 },
		"an outage":            func(s *server, second int) { s.loss = map[int]float64{5: 1, 6: 1}[second] },
	} {
		simulate(t, func(s *server) {
			video := s.addTrack(layer.Camera, simulcast...)
			for second := range 20 {
				disturb(s, second)
				s.run(time.Second)
				if video.changes > 0 {
					s.Fatalf("%s leads to %+v", name, video.Choice())
				}
			}
		})
	}
}

func TestPausedVideoIsMeasuredAgain(t *testing.T) {
	simulate(t, func(s *server) {
		video := s.addTrack(layer.Screen, forward.Offer{Bitrate: 1_000_000})
		s.rate = 600e3
		s.run(10 * time.Second)
		video.Layers = []forward.Offer{{Bitrate: 200_000}}
		s.run(rateMemory + stillGap)
		if budget := s.link.Budget(); budget != 0 {
			s.Errorf("the budget of %d bit/s still pauses the screen", budget)
		}
	})
}

func TestLinkThatIsTooNarrowForAudio(t *testing.T) {
	simulate(t, func(s *server) {
		for range 3 {
			s.addTrack(0)
			s.addTrack(layer.Camera, single...)
		}
		s.run(3 * time.Second)
		s.rate = 150e3
		s.run(30 * time.Second)
		if audio := s.tracks[0]; audio.repeated > audio.sent/5 {
			s.Errorf("%d of %d audio packets are retransmitted", audio.repeated, audio.sent)
		}
		s.rate = 100e6
		s.run(20 * time.Second)
		if budget := s.link.Budget(); budget != 0 {
			s.Errorf("the wide link has a budget of %d bit/s", budget)
		}
	})
}

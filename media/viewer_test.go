package media

import (
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
)

// expectCall checks the viewer's audio in the last run, and that the cameras with the given indexes move.
func (v *simViewer) expectCall(moving ...int) {
	v.sim.Helper()
	if lost, delay := v.audioQuality(); lost > v.loss+0.02 || delay > 200*time.Millisecond {
		v.sim.Errorf("%.1f %% of the audio is lost, and its delay is %s", 100*lost, delay)
	}
	if fps := v.frameRates(); slices.ContainsFunc(moving, func(i int) bool { return fps[i] < 13 }) {
		v.sim.Errorf("the frame rates are %.1f; cameras %v should move", fps, moving)
	}
}

func (s *simulation) expectFullBitrate(cameras ...int) {
	s.Helper()
	for _, i := range cameras {
		if got := s.cameras[i].bitrate; got < simBitrate {
			s.Errorf("camera %d sends only %.0f bit/s", i, got)
		}
	}
}

func TestSlowViewerSeesEveryCamera(t *testing.T) {
	for name, network := range map[string]simLine{
		"3 Mbit without RTX": {rate: 3e6, noRTX: true},
		"1 Mbit without RTX": {rate: 1e6, noRTX: true},
		"700 kbit":           {rate: 700e3},
		"a deep queue":       {rate: 1e6, queue: 2 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, func(s *simulation) {
				s.addCameras(2)
				fast, slow := s.addViewer(simLine{}), s.addViewer(network)
				s.run(12 * time.Second)
				s.run(20 * time.Second)
				fast.expectCall(0, 1)
				slow.expectCall(0, 1)
				if used := float64(slow.bytes) * 8 / 20; used < 0.7*slow.rate || slow.redundant > 0 {
					s.Errorf("%.0f bit/s are used, with %d RED packets", used, slow.redundant)
				}
				s.removeViewer(slow)
				s.run(10 * time.Second)
				s.expectFullBitrate(0, 1)
			})
		})
	}
}

func TestVideoRecoversFromStills(t *testing.T) {
	for network, within := range map[simLine]time.Duration{{}: 20 * time.Second, {noRTX: true}: 20 * time.Second, {noTWCC: true, noRTX: true}: time.Minute} {
		simulate(t, func(s *simulation) {
			s.addCameras(2)
			s.addViewer(simLine{})
			v := s.addViewer(network)
			v.rate = 250e3
			s.run(10 * time.Second)
			s.run(10 * time.Second)
			if !network.noTWCC { // only a trial can find more bandwidth there
				v.expectCall()
			}
			v.rate = 0
			s.run(within)
			s.run(2 * time.Second)
			v.expectCall(0, 1)
			s.expectFullBitrate(0, 1)
		})
	}
}

func TestRandomLossDoesNotSlowCameras(t *testing.T) {
	for _, network := range []simLine{{loss: 0.05, noRTX: true}, {loss: 0.12}, {loss: 0.12, noRTX: true, noTWCC: true}} {
		simulate(t, func(s *simulation) {
			s.addCameras(2)
			v := s.addViewer(network)
			s.run(25 * time.Second)
			s.run(15 * time.Second)
			v.expectCall(0, 1)
			s.expectFullBitrate(0, 1)
			if v.redundant == 0 {
				s.Errorf("%+v: audio is sent without RED", network)
			}
		})
	}
}

func TestScreenAndSpeakerComeFirst(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.addCameras(4)
		for _, c := range s.cameras {
			c.ignoresREMB = true
		}
		s.cameras[3].screen = true
		v := s.addViewer(simLine{rate: 5.2e6})
		for _, speaker := range []int{2, 1} {
			s.cameras[speaker].talks = true
			s.run(10 * time.Second)
			s.run(5 * time.Second)
			v.expectCall(3, speaker)
			s.cameras[speaker].talks = false
		}
	})
}

func TestCeilingPausesNoCamera(t *testing.T) {
	for _, test := range []struct{ namesTiles, ignoresREMB bool }{{}, {namesTiles: true}, {ignoresREMB: true}} {
		simulate(t, func(s *simulation) {
			s.addCameras(29)
			for i, c := range s.cameras {
				c.ignoresREMB, c.muted = test.ignoresREMB, i >= s.engine.cfg.MaxSpeakers
			}
			v := s.addViewer(simLine{namesTiles: test.namesTiles})
			s.run(3 * time.Second)
			s.run(time.Second)
			capped := !test.namesTiles && !test.ignoresREMB
			if fps := slices.Min(v.frameRates()); fps < 13 || 8*v.bytes < 8e6 || (8*v.bytes < 12e6) != capped {
				s.Errorf("%+v: the viewer gets %d bit/s, and at least %.0f fps", test, 8*v.bytes, fps)
			}
		})
	}
}

func TestScreenFollowsItsOnlyViewer(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.addCameras(1)
		s.cameras[0].screen = true
		s.addViewer(simLine{kind: bridge.Recorder})
		v := s.addViewer(simLine{})
		for _, v.rate = range []float64{5e6, 700e3, 5e6} {
			s.run(15 * time.Second)
			s.run(5 * time.Second)
			v.expectCall(0)
		}
		s.expectFullBitrate(0)
	})
}

func TestSlowViewerDoesNotDegradeFederatedSite(t *testing.T) {
	simulate(t, func(s *simulation) {
		s.addCameras(1)
		s.addViewer(simLine{kind: bridge.Service, namesTiles: true})
		s.addViewer(simLine{rate: 700e3})
		s.run(10 * time.Second)
		s.expectFullBitrate(0)
	})
}

//go:build !race

package media

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

// changingMeeting is the scenario "changing" of BenchmarkPoorNetworks in e2e/browser.
type changingMeeting struct {
	*simulation
	camera            *simCamera
	dsl, wifi, mobile *simViewer
}

func newChangingMeeting(s *simulation, seed uint64) *changingMeeting {
	s.random = rand.New(rand.NewPCG(seed, 2))
	sender := browserSender(900e3, true)
	sender.lowScale = 0.18
	m := &changingMeeting{simulation: s, camera: s.addCamera(sender)}
	s.addViewer(simLine{})
	line := simLine{bundles: true, namesTiles: true, roundTrip: 40 * time.Millisecond}
	m.dsl, m.wifi, m.mobile = s.addViewer(line), s.addViewer(line), s.addViewer(line)
	s.run(10 * time.Second)
	m.dsl.rate, m.mobile.rate, m.wifi.loss, m.wifi.lossRun = 3e6, 3e6, 0.02, 3
	return m
}

// play runs for some seconds, and returns the key frames and the lowest frame rate of the three viewers.
func (m *changingMeeting) play(seconds int) (keys int, fps float64) {
	var frames [3]int
	before := m.camera.keyCount
	for second := range seconds {
		switch second {
		case 0, 13, 26:
			m.dsl.startDownloads(30, 40_000)
		case 40:
			m.dsl.startDownloads(1, math.MaxInt)
		}
		if second%5 == 0 {
			m.wifi.stallEnd = m.engine.now() + int64(200*time.Millisecond)
		}
		if second >= 4 {
			m.mobile.rate = []float64{450e3, 1500e3, 800e3, 3000e3, 2000e3}[(second/4-1)%5]
		}
		m.run(time.Second)
		for i, v := range []*simViewer{m.dsl, m.wifi, m.mobile} {
			frames[i] += v.connections[0].frames
		}
	}
	return m.camera.keyCount - before, float64(min(frames[0], frames[1], frames[2])) / float64(seconds)
}

func TestChangingLinesCauseFewKeyFrames(t *testing.T) {
	const seeds = 6
	var meanKeys, meanFPS float64
	for seed := range uint64(seeds) {
		simulate(t, func(s *simulation) {
			keys, fps := newChangingMeeting(s, seed).play(80)
			meanKeys += float64(keys) / seeds
			meanFPS += fps / seeds
		})
	}
	t.Logf("%.1f key frames, %.1f fps", meanKeys, meanFPS)
	if meanKeys > 10 || meanFPS < 14.6 {
		t.Errorf("a good viewer gets %.1f key frames in 80 s, and the slowest viewer %.1f fps", meanKeys, meanFPS)
	}
}

func TestLineThatStopsChangingGetsHighLayer(t *testing.T) {
	for seconds, within := range map[int]time.Duration{7: 7 * time.Second, 47: 16 * time.Second, 87: 16 * time.Second} {
		simulate(t, func(s *simulation) {
			m := newChangingMeeting(s, 1)
			m.play(seconds)
			m.mobile.rate = 3e6
			s.run(within)
			if rid, _ := m.mobile.connections[0].lines[1].out.down.Current(); rid != "h" {
				s.Errorf("the line has changed for %d s; %s later, the viewer has layer %q", seconds, within, rid)
			}
		})
	}
}

//go:build long && !race

package media

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"
)

func TestSeededRelays(t *testing.T) {
	for seed := range uint64(10) {
		run := func(name string, line simLine, check func(*simSites)) {
			t.Run(fmt.Sprint(name, "/", seed), func(t *testing.T) {
				simulateSites(t, line, func(s *simSites) {
					s.random = rand.New(rand.NewPCG(seed, 5))
					check(s)
				})
			})
		}
		for name, link := range narrowLinks {
			run(name, distantLink, link.check)
		}
		for name, line := range wideLinks {
			run(name, line, checkWideLink)
		}
	}
}

func TestSeededRelayRecovery(t *testing.T) {
	for seed := range uint64(150) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { checkRecovery(t, seed) })
	}
}

func TestGigabitRelay(t *testing.T) {
	simulateSites(t, distantLink, func(s *simSites) {
		for range 400 {
			s.addCamera(browserSender(2.3e6, false))
		}
		s.pull(s.cameras, "")
		v := s.addFarViewer(simLine{}, s.cameras[0], s.cameras[399])
		s.narrow(0.75)
		s.run(10 * time.Second)
		s.run(5 * time.Second)
		s.expectMeeting(v, 0, 1)
		s.link.rate = 0
		s.run(15 * time.Second)
		s.expectFullQuality()
	})
}

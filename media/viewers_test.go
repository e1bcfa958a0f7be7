package media

import (
	"testing"
	"time"

	"dragoman/bridge"
)

// The speaker's meeting gets the link, although the other camera has a view of its own and does not slow down.
func TestViewsOfOneNodeShareBudget(t *testing.T) {
	simulate(t, func(s *simulation) {
		link := s.addLink(simLine{queue: 100 * time.Millisecond, roundTrip: 100 * time.Millisecond, kind: bridge.Service, namesTiles: true, remoteNode: "east"})
		for range 2 {
			camera := s.addCamera(browserSender(700e3, false))
			camera.ignoresREMB = true
			s.addViewerOn(link, camera)
		}
		s.cameras[1].talks = true
		s.run(3 * time.Second)
		link.rate = 1.2e6
		s.run(15 * time.Second)
		s.run(15 * time.Second)
		s.viewers[0].expectCall()
		s.viewers[1].expectCall(0)
		all := s.engine.viewers.snapshot()
		if len(all) != 1 || all[0].site.limit.Load() == 0 {
			s.Errorf("%d budgets; the first has %d bit/s", len(all), all[0].site.limit.Load())
		}
		link.rate = 0
		s.run(15 * time.Second)
		if budget := all[0].site.limit.Load(); budget != 0 {
			s.Errorf("the wide link has a budget of %d bit/s", budget)
		}
	})
}

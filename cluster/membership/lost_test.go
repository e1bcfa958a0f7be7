package membership_test

import (
	"testing"
	"testing/synctest"
	"time"

	"dragoman/cluster/membership"
)

func TestLostNodes(t *testing.T) {
	for name, c := range map[string]struct{ drains, leaves bool }{
		"killed": {}, "killed while it drains": {drains: true}, "stopped": {leaves: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSwarm(t, 3)
				defer s.close()
				s.await(10*time.Second, 3, s.nodes...)
				s.nodes[2].Drain(c.drains)
				time.Sleep(time.Minute) // virtual time
				stopped := time.Now()
				if c.leaves {
					_ = s.nodes[2].Leave(t.Context())
				}
				s.hosts[2].Kill()
				s.await(10*time.Second, 2, s.nodes[:2]...)
				for _, g := range s.nodes[:2] {
					lost := g.Lost()
					if c.leaves != (len(lost) == 0) {
						t.Fatalf("lost: %+v", lost)
					}
					if !c.leaves && (lost[0].Name != "n002" || stopped.Sub(lost[0].LastContact).Abs() > 2*time.Second) {
						t.Errorf("lost: %+v; it stopped at %v", lost, stopped)
					}
				}
				s.add(func(c *membership.GossipConfig) { c.Node = "n002" })
				s.await(10*time.Second, 3, s.nodes[:2]...)
				if lost := s.nodes[0].Lost(); len(lost) > 0 {
					t.Errorf("lost after the restart: %+v", lost)
				}
			})
		})
	}
}

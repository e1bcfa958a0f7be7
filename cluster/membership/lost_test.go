package membership_test

import (
	"sync"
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

// Gossip picks its recipients at random, so in a large cluster some node usually misses a change of metadata.
func TestScaleDownLosesNoNode(t *testing.T) {
	for range 5 {
		synctest.Test(t, func(t *testing.T) {
			const before, after = 20, 5
			s := newSwarm(t, before)
			defer s.close()
			s.await(time.Minute, before, s.nodes...)
			time.Sleep(3 * time.Second) // virtual time; the joins are no longer gossiped
			var stopping sync.WaitGroup
			for i := after; i < before; i++ {
				stopping.Go(func() {
					_ = s.nodes[i].Leave(t.Context()) // it times out if no recipient remains
					s.hosts[i].Kill()
				})
			}
			stopping.Wait()
			s.await(time.Minute, after, s.nodes[:after]...)
			for _, g := range s.nodes[:after] {
				if lost := g.Lost(); len(lost) > 0 {
					t.Errorf("%s reports %s as lost", g.Self().Name, lost[0].Name)
				}
			}
		})
	}
}

package link_test

import (
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
)

// withIdleLinks runs f on 13 nodes, just after a heartbeat of their idle interval of 6 s.
func withIdleLinks(t *testing.T, f func(t *testing.T, c *nodes)) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t, 13, func(int, string) *link.Identity { return nil })
		defer c.close()
		time.Sleep(12*time.Second + 100*time.Millisecond) // virtual time
		f(t, c)
	})
}

func TestIdleLinksDetectAHungNode(t *testing.T) {
	const normal = 3100 * time.Millisecond
	withIdleLinks(t, func(t *testing.T, c *nodes) {
		c.net.Split(c.hosts[:1], c.hosts[1:])
		if took := c.await(1, 0, false, 11*time.Second); took <= normal {
			t.Errorf("detected after %v: the link was not idle", took)
		}
	})
	withIdleLinks(t, func(t *testing.T, c *nodes) {
		c.mesh[0].SetWatched(true)
		time.Sleep(6 * time.Second) // virtual time
		c.net.Split(c.hosts[:1], c.hosts[1:])
		c.await(1, 0, false, normal)
	})
	for from := range 2 {
		withIdleLinks(t, func(t *testing.T, c *nodes) { // a request after the failure
			c.net.Split(c.hosts[:1], c.hosts[1:])
			go c.mesh[from].Ask(t.Context(), c.all[1-from].ID, link.LookUp{})
			c.await(from, 1-from, false, normal)
		})
		withIdleLinks(t, func(t *testing.T, c *nodes) { // a stream from before the failure
			s, err := c.mesh[from].Open(t.Context(), c.all[1-from].ID)
			if err != nil {
				t.Fatal(err)
			}
			defer s.Close()
			time.Sleep(6 * time.Second) // virtual time
			c.net.Split(c.hosts[:1], c.hosts[1:])
			began := time.Now()
			if _, err := s.Recv(); bridge.CodeOf(err) != bridge.Unavailable || time.Since(began) > normal {
				t.Errorf("from %d: %v after %v", from, err, time.Since(began))
			}
		})
	}
}

func TestIdleLinksAreDetouredWithoutInterruption(t *testing.T) {
	for from := range 2 {
		withIdleLinks(t, func(t *testing.T, c *nodes) {
			changed := c.mesh[from].Changed()
			for _, to := range append(c.hosts[7:], c.hosts[1-from]) {
				c.net.Cut(c.hosts[from], to)
			}
			select {
			case <-changed:
				t.Errorf("from %d: a node became unusable", from)
			case <-time.After(time.Minute):
			}
			if s := c.mesh[from].Stats(); s.Detours != 7 {
				t.Errorf("from %d: %+v", from, s)
			}
		})
	}
}

func TestNoDetourToANodeThatDoesNotKnowTheCaller(t *testing.T) {
	withIdleLinks(t, func(t *testing.T, c *nodes) {
		last := c.mesh[12]
		last.Update(c.all[10:])
		time.Sleep(10 * time.Second) // virtual time
		last.Update(c.all)
		for range 100 {
			time.Sleep(30 * time.Millisecond) // virtual time
			if s := last.Stats(); s.Detours > 0 {
				t.Fatalf("%+v", s)
			}
		}
		c.await(0, 12, true, time.Second)
	})
}

//go:build long && !race

package days

import (
	"testing"
	"time"
)

// A site shrinks to one node for the night, and grows again with the seeds that it has removed. Later all nodes crash.
func TestScalingDownAndUp(t *testing.T) {
	c := installCluster(t, "n1", "n2", "n3")
	removed, last := c.nodes[:2], c.nodes[2]
	last.setSeeds(removed...)
	c.start()
	last.run("room", "create", "night-shift", "--keep")
	link, ann := last.link("night-shift"), last.browser("Ann", "192.0.2.1")
	ann.is(inside, ann.join("night-shift", link))
	for _, n := range removed {
		n.stop()
	}
	awaitCluster(last)

	added := c.install("n4")
	added.setSeeds(removed...)
	if added.start(); len(added.members()) != 2 {
		t.Fatal("the new node is ready, but has not joined the cluster")
	}
	ben := added.browser("Ben", "192.0.2.2")
	ben.is(inside, ben.join("night-shift", link))
	ben.sees("snapshot", `"Ann"`)

	for _, returning := range [][]*clusterNode{{last, added}, {added}} {
		last.crash()
		added.crash()
		crashed := time.Now()
		for _, n := range returning {
			n.launch()
		}
		awaitCluster(returning...)
		took := time.Since(crashed)
		if t.Logf("%d of 2 crashed nodes are ready after %s", len(returning), took); took > 10*time.Second {
			t.Error("that is too late")
		}
		ben.is(inside, ben.reconnect())
	}
}

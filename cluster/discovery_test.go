package cluster_test

import (
	"context"
	"maps"
	"strings"
	"testing"
	"time"

	"dragoman/cluster"
	"dragoman/cluster/clustertest"
	"dragoman/cluster/membership"
)

// addWithDatabase starts a node that finds the others through a registry.
func (c *testCluster) addWithDatabase(r *memoryRegistry, seeds ...*clustertest.Node) *clustertest.Node {
	d := cluster.NewDiscovery(func(context.Context) ([]cluster.Registration, error) { return r.list(time.Hour), nil })
	n, err := c.AddWith(func(g *membership.GossipConfig) {
		g.Directory, g.Seeds = d, nil
		for _, seed := range seeds {
			g.Seeds = append(g.Seeds, seed.Machine.Addr.String())
		}
	}, func(cfg *cluster.Config) { cfg.Discovery = d })
	if err != nil {
		c.t.Fatal(err)
	}
	go n.WatchRegistry(c.t.Context(), r.register)
	n.Gossip.SetCapacity(membership.Capacity{Known: true})
	c.idle(time.Millisecond) // IDs sort by the time of the start
	return n
}

// copy returns a registry with the same rows.
func (r *memoryRegistry) copy() *memoryRegistry {
	r.mu.Lock()
	defer r.mu.Unlock()
	to := &memoryRegistry{entries: maps.Clone(r.entries), renewed: maps.Clone(r.renewed)}
	for id, e := range to.entries {
		e.Confirmed = false
		to.entries[id] = e
	}
	return to
}

func TestANewNodeIsUnreadyUntilItHasJoined(t *testing.T) {
	withCluster(t, 0, func(t *testing.T, c *testCluster) {
		r := watchRegistry(t)
		seed, survivor := c.addWithDatabase(r), c.addWithDatabase(r)
		c.idle(10 * time.Second)
		c.Kill(seed)
		c.idle(time.Minute)
		added := c.addWithDatabase(r, seed)
		c.Net.Split([]*clustertest.Host{survivor.Machine}, []*clustertest.Host{added.Machine})
		for range 300 {
			if got := c.readiness(100 * time.Millisecond)[1:]; got != "+-" {
				t.Fatalf("behind a firewall: readiness %s", got)
			}
		}
		c.Net.Heal()
		c.idle(20 * time.Second)
		last := c.addWithDatabase(r, seed)
		if got := c.readiness(2 * time.Second)[1:]; got != "+++" || len(last.OtherNodes()) != 2 {
			t.Errorf("readiness %s, linked with %v", got, last.OtherNodes())
		}
	})
}

func TestANodeIsReadySoonAfterAllOthersHaveCrashed(t *testing.T) {
	withCluster(t, 0, func(t *testing.T, c *testCluster) {
		r := watchRegistry(t)
		a, b := c.addWithDatabase(r), c.addWithDatabase(r)
		c.idle(time.Minute)
		r.blocked.Store(a.ID(), true)
		r.blocked.Store(b.ID(), true)
		c.Kill(a)
		c.Kill(b)
		n := c.addWithDatabase(r, a, b)
		if c.idle(8 * time.Second); n.CheckLinks() != nil {
			t.Error(n.CheckLinks())
		}
	})
}

func TestACopyOfTheDatabaseFormsItsOwnCluster(t *testing.T) {
	withCluster(t, 0, func(t *testing.T, c *testCluster) {
		r := watchRegistry(t)
		original := c.addWithDatabase(r)
		c.idle(time.Minute)
		views, larger := original.Gossip.Stats().Views, r.copy()
		c.addWithDatabase(larger, original)
		c.addWithDatabase(larger, original)
		c.addWithDatabase(r.copy())
		alone := c.addWithDatabase(r.copy(), original)
		if got := c.readiness(time.Minute); got != "++++-" || !strings.Contains(alone.CheckLinks().Error(), "n0 uses a different database") {
			t.Errorf("readiness %s: %v", got, alone.CheckLinks())
		}
		if original.Gossip.Stats().Views != views {
			t.Error("the original has noticed a copy")
		}
		original.Gossip.SetCapacity(membership.Capacity{Known: true, NoStore: true})
		if c.idle(time.Minute); len(original.Gossip.View().Nodes) != 1 {
			t.Error("a copy has joined during an outage of the original's database")
		}
		c.addWithDatabase(r.copy(), original)
		if c.idle(time.Second); len(original.Gossip.View().Nodes) != 2 {
			t.Error("a node with the promoted standby has not joined")
		}
	})
}

func TestACopyOnASeedsHostLeavesTheOriginalReady(t *testing.T) {
	withCluster(t, 0, func(t *testing.T, c *testCluster) {
		seed := &clustertest.Host{Addr: c.Net.Host().Addr.Next().Next()} // the host after the original's
		original := c.addWithDatabase(watchRegistry(t), &clustertest.Node{Machine: seed})
		c.idle(2 * time.Minute)
		staging := watchRegistry(t)
		c.addWithDatabase(staging)
		c.addWithDatabase(staging)
		if got := c.readiness(time.Minute); got != "+++" || len(original.RegistryFaults()) != 1 {
			t.Errorf("readiness %s, faults %q", got, original.RegistryFaults())
		}
	})
}

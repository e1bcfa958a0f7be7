package cluster_test

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cluster"
	"dragoman/cluster/clustertest"
	"dragoman/cluster/membership"
)

// memoryRegistry stands in for one database.
type memoryRegistry struct {
	mu      sync.Mutex
	entries map[bridge.NodeID]cluster.Registration
	renewed map[bridge.NodeID]time.Time
	blocked sync.Map // IDs of the nodes that cannot reach it
}

func watchRegistry(t *testing.T, nodes ...*clustertest.Node) *memoryRegistry {
	r := &memoryRegistry{entries: map[bridge.NodeID]cluster.Registration{}, renewed: map[bridge.NodeID]time.Time{}}
	for _, n := range nodes {
		go n.WatchRegistry(t.Context(), r.register)
	}
	return r
}

func (r *memoryRegistry) register(_ context.Context, own cluster.Registration) (all []cluster.Registration, err error) {
	if _, blocked := r.blocked.Load(own.Node); blocked {
		return nil, errors.New("unreachable")
	}
	r.mu.Lock()
	own.Confirmed = true
	r.entries[own.Node], r.renewed[own.Node] = own, time.Now()
	r.mu.Unlock()
	return r.list(cluster.RegistryLease), nil
}

func (r *memoryRegistry) list(maxAge time.Duration) (all []cluster.Registration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(r.entries)) {
		e := r.entries[id]
		if e.Age = time.Since(r.renewed[id]); e.Age < maxAge {
			all = append(all, e)
		}
	}
	return all
}

// readiness waits, and returns a "+" for each ready node and a "-" for each other one.
func (c *testCluster) readiness(after time.Duration) (all string) {
	c.idle(after)
	for _, n := range c.Nodes {
		all += map[bool]string{true: "+", false: "-"}[n.CheckLinks() == nil]
	}
	return all
}

func TestOneSideOfAPartitionIsReady(t *testing.T) {
	withCluster(t, 4, func(t *testing.T, c *testCluster) {
		watchRegistry(t, c.Nodes...)
		for sides, want := range map[string]string{"0111": "-+++", "0110": "+--+ -++-", "0123": "+--- -+-- --+- ---+"} {
			groups := make([][]*clustertest.Host, 4)
			for i, side := range sides {
				groups[side-'0'] = append(groups[side-'0'], c.Nodes[i].Machine)
			}
			c.Net.Split(groups...)
			if got := c.readiness(40 * time.Second); !strings.Contains(want, got) {
				t.Errorf("sides %s: readiness %s, want one of %s", sides, got, want)
			}
			c.Net.Heal()
			if got := c.readiness(40 * time.Second); got != "++++" {
				t.Errorf("after sides %s: readiness %s", sides, got)
			}
		}
	})
}

func TestTheSurvivorOfCrashesStaysReady(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		nodes := slices.Clone(c.Nodes)
		watchRegistry(t, nodes...)
		c.idle(10 * time.Second)
		c.Kill(nodes[0])
		c.Kill(nodes[1])
		for range 40 {
			if c.idle(time.Second); len(nodes[2].RegistryFaults()) > 0 {
				t.Fatal(nodes[2].RegistryFaults())
			}
		}
	})
}

func TestIsolationDuringADatabaseOutage(t *testing.T) {
	withCluster(t, 3, func(t *testing.T, c *testCluster) {
		r := watchRegistry(t, c.Nodes...)
		c.idle(10 * time.Second)
		for _, n := range c.Nodes {
			r.blocked.Store(n.ID(), true)
		}
		if got := c.readiness(30 * time.Second); got != "+++" {
			t.Errorf("without the database: readiness %s", got)
		}
		c.Net.Split([]*clustertest.Host{c.Nodes[0].Machine}, []*clustertest.Host{c.Nodes[1].Machine, c.Nodes[2].Machine})
		if got := c.readiness(30 * time.Second); got != "-++" {
			t.Errorf("with an isolated node: readiness %s", got)
		}
	})
}

// The last node does not register.
func TestANodeWithADifferentDatabaseWithdraws(t *testing.T) {
	withCluster(t, 4, func(t *testing.T, c *testCluster) {
		watchRegistry(t, c.Nodes[1:3]...)
		c.idle(10 * time.Second)
		watchRegistry(t, c.Nodes[0])
		if got := c.readiness(10 * time.Second); got != "-+++" {
			t.Errorf("readiness %s", got)
		}
		if got := c.Nodes[1].RegistryFaults(); len(got) != 1 || !strings.HasPrefix(got[0], "n0 uses a different database") {
			t.Errorf("faults = %q", got)
		} else if !strings.Contains(got[0], "cluster.key_file") { // other seeds do not stop a node from joining a former member's address
			t.Errorf("the advice does not separate a copy: %s", got[0])
		}
		if n, _ := c.Nodes[1].Gossip.View().Get(c.Nodes[0].ID()); n.State != membership.Draining {
			t.Error("the node still accepts rooms")
		}
	})
}

func TestOnlyNodesOfTheDatabaseHaveRegistered(t *testing.T) {
	withCluster(t, 0, func(t *testing.T, c *testCluster) {
		r := watchRegistry(t)
		running := c.addWithDatabase(r)
		c.idle(10 * time.Second)
		r.blocked.Store(running.ID(), true)
		running.Gossip.SetCapacity(membership.Capacity{Known: true, NoStore: true})
		c.idle(time.Minute) // its registration expires
		staging, started := c.addWithDatabase(r.copy(), running), c.addWithDatabase(r, running)
		for _, phase := range []string{"with the database", "without the database"} {
			c.idle(time.Minute)
			if _, joined := started.Gossip.View().Get(staging.ID()); !joined || started.HasRegistered(staging.ID()) || !started.HasRegistered(running.ID()) {
				t.Errorf("%s: staging has joined: %t, has registered: %t; the running node has registered: %t",
					phase, joined, started.HasRegistered(staging.ID()), started.HasRegistered(running.ID()))
			}
			r.blocked.Store(started.ID(), true)
		}
	})
}

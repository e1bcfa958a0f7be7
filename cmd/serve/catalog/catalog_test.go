package catalog

import (
	"crypto/rand"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/store"
)

type cluster struct {
	*testing.T
	db    *store.DB
	nodes map[string]*Catalog
	older map[bridge.NodeID]string
}

func inCluster(t *testing.T, f func(c *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		db, err := store.Open(t.Context(), store.Config{URL: "sqlite:" + filepath.Join(t.TempDir(), "db"), Key: "a key of this test, and no other"})
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		f(&cluster{T: t, db: db, nodes: map[string]*Catalog{}})
	})
}

// start starts or restarts a node, whose file has the room "r" if a password is given.
func (c *cluster) start(name string, password ...bridge.Secret) {
	var rooms []bridge.Spec
	for _, p := range password {
		rooms = append(rooms, bridge.Spec{ID: "r", Secrets: bridge.WithRoomPassword(nil, p)})
	}
	c.nodes[name] = New(Config{
		DB: c.db, Node: bridge.NodeID(rand.Text()), Name: name,
		Rooms: func() []bridge.Spec { return rooms }, Members: func() map[bridge.NodeID]string { return c.older },
	})
	c.run(2 * Interval)
}

func (c *cluster) run(d time.Duration) {
	for range d / Interval {
		time.Sleep(Interval) // virtual time
		for _, n := range c.nodes {
			if err := n.Refresh(c.Context()); err != nil {
				c.Fatal(err)
			}
		}
	}
}

func (c *cluster) expect(password bridge.Secret, differing int) {
	c.Helper()
	for name, n := range c.nodes {
		r, ok := n.View().Rooms["r"]
		if got := r.Spec().Secrets[bridge.Speaker]; !ok || got != password || len(n.View().Differing()) != differing {
			c.Errorf("%s: defined %v, password %q, others %v", name, ok, string(got), r.Others)
		}
	}
}

func TestStricterAndThenNewerDefinitionApplies(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.start("a", "one")
		c.start("b")
		c.expect("one", 1)
		c.start("b", "two")
		c.expect("two", 1)
		c.start("a", "two")
		c.expect("two", 0)
		c.start("a", "one") // an outdated file
		c.expect("two", 1)
		c.start("b", "one") // the change is reverted
		c.expect("one", 0)
		c.start("a", "two")
		c.expect("one", 1)
		c.start("a", "")
		c.expect("one", 1)
		c.start("b", "")
		c.expect("", 0)
	})
}

func TestRoomIsRemovedWithItsLastNode(t *testing.T) {
	inCluster(t, func(c *cluster) {
		c.start("a", "one")
		c.start("b")
		delete(c.nodes, "a")
		time.Sleep(time.Hour) // virtual time: an outage of the database, after which a may return
		c.run(settleTime)
		c.expect("one", 1)
		c.older = map[bridge.NodeID]string{"old-1": "old"}
		c.run(settleTime)
		if v := c.nodes["b"].View(); !v.Former["r"] || v.IsRemoved("r") {
			c.Errorf("beside an older version: %+v", v)
		}
		c.older = nil
		c.run(Interval)
		if v := c.nodes["b"].View(); !v.IsRemoved("r") {
			c.Errorf("alone: %+v", v)
		}
	})
}

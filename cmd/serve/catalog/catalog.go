// Package catalog combines the configured rooms of all running nodes, whose files differ during a rollout. The nodes
// exchange their definitions through the database, and each selects the same one for a room.
package catalog

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"sync/atomic"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/store"
)

const (
	// Interval is the time between the periodic calls of Refresh.
	Interval = 2 * time.Second
	// settleTime is how long the other nodes may take to renew their records after an outage of the database.
	settleTime = 5 * Interval
	// recordInterval keeps unchanged definitions from expiring.
	recordInterval = 24 * time.Hour
)

// Config holds the dependencies of a Catalog. Without a cluster, only DB and Rooms are set.
type Config struct {
	DB      *store.DB
	Rooms   func() []bridge.Spec // this node's configured rooms
	Cluster string
	Node    bridge.NodeID
	Name    string
	Members func() map[bridge.NodeID]string // the names of the cluster's nodes, by gossip
}

// Catalog holds the current View.
type Catalog struct {
	cfg  Config
	view atomic.Pointer[View]

	lock     chan struct{} // capacity 1; guards the fields below
	own      store.NodeRooms
	others   []store.NodeRooms
	used     []bridge.RoomID // see store.DB.ListConfiguredNames
	recorded time.Time       // when own.Rooms were recorded; zero after a change
	renewed  time.Time       // of the last successful exchange
	steady   time.Time       // since when the exchanges have succeeded
}

// New returns a Catalog with only this node's rooms; see Refresh.
func New(cfg Config) *Catalog {
	c := &Catalog{cfg: cfg, lock: make(chan struct{}, 1), own: store.NodeRooms{Node: cfg.Node, Name: cfg.Name}}
	c.readOwn()
	c.updateView()
	return c
}

// View returns the result of the last Refresh.
func (c *Catalog) View() *View { return c.view.Load() }

// IsOwn reports whether this node has the definition that applies.
func (c *Catalog) IsOwn(r Room) bool { return slices.Contains(r.Nodes, c.cfg.Name) }

// Reload is Refresh after a change of Config.Rooms. The View has the change even if the database fails.
func (c *Catalog) Reload(ctx context.Context) error {
	c.lock <- struct{}{}
	defer func() { <-c.lock }()
	c.readOwn()
	return c.refresh(ctx)
}

// Refresh publishes this node's rooms and reads those of the others. After an error, their last known rooms apply.
func (c *Catalog) Refresh(ctx context.Context) error {
	select {
	case c.lock <- struct{}{}:
		defer func() { <-c.lock }()
		return c.refresh(ctx)
	case <-ctx.Done():
		return &bridge.Error{Code: bridge.Unavailable, Msg: "reading the configured rooms timed out", Err: ctx.Err()}
	}
}

func (c *Catalog) readOwn() {
	since := map[string]int64{}
	for _, d := range c.own.Rooms {
		since[d.Digest] = d.Since
	}
	c.own.Rooms, c.recorded = nil, time.Time{}
	for _, s := range c.cfg.Rooms() {
		d := c.cfg.DB.NewDefinition(s)
		d.Since = cmp.Or(since[d.Digest], d.Since)
		c.own.Rooms = append(c.own.Rooms, d)
	}
}

func (c *Catalog) refresh(ctx context.Context) error {
	defer c.updateView()
	// The names come first: a name that another node adds meanwhile must not look removed.
	used, err := c.cfg.DB.ListConfiguredNames(ctx)
	if err != nil {
		return err
	}
	if c.cfg.Members == nil {
		err = c.recordOwn(ctx)
	} else {
		err = c.exchange(ctx)
	}
	if err == nil {
		c.used = used
	}
	return err
}

func (c *Catalog) exchange(ctx context.Context) error {
	all, err := c.cfg.DB.ListNodeRooms(ctx, c.cfg.Cluster, append(slices.Clip(c.others), c.own))
	if err != nil {
		return err
	}
	if time.Since(c.renewed) > settleTime {
		c.steady = time.Now()
	}
	c.others = slices.DeleteFunc(slices.Clone(all), func(n store.NodeRooms) bool { return n.Node == c.own.Node || c.hasStopped(n) })
	if err := c.recordOwn(ctx); err != nil {
		return err
	}
	var outdated []string
	for _, n := range all {
		if n.ID != c.own.ID && !slices.ContainsFunc(c.others, func(o store.NodeRooms) bool { return o.ID == n.ID }) {
			outdated = append(outdated, n.ID)
		}
	}
	if err := c.cfg.DB.PutNodeRooms(ctx, c.cfg.Cluster, c.own, outdated); err != nil {
		return err
	}
	c.renewed = time.Now()
	return nil
}

// hasStopped reports whether a record is from this node's previous process, or from a node that has disappeared from both
// gossip and the database.
func (c *Catalog) hasStopped(n store.NodeRooms) bool {
	if c.renewed.IsZero() && n.Name == c.own.Name {
		return true
	}
	_, member := c.cfg.Members()[n.Node]
	return !member && n.Age > store.NodeLease && time.Since(c.steady) > settleTime
}

func (c *Catalog) recordOwn(ctx context.Context) error {
	if time.Since(c.recorded) < recordInterval {
		return nil
	}
	remote := groupByRoom(c.others)
	rooms, err := c.cfg.DB.RecordDefinitions(ctx, c.own.Rooms, func(d store.Definition) bool {
		return slices.ContainsFunc(remote[d.Room], func(o candidate) bool { return o.Digest != d.Digest })
	})
	if err == nil {
		c.own.ID, c.own.Rooms, c.recorded = rand.Text(), rooms, time.Now()
	}
	return err
}

func (c *Catalog) updateView() {
	var members map[bridge.NodeID]string
	if c.cfg.Members != nil {
		members = c.cfg.Members()
	}
	c.view.Store(newView(append(slices.Clip(c.others), c.own), members, c.used))
}

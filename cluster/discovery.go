package cluster

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/membership"
)

const (
	// confirmTime is the time in which a running node of any version writes to its database.
	confirmTime     = 12 * time.Second
	confirmInterval = 250 * time.Millisecond
	// strangerFaultTime covers two of gossip's attempts to join.
	strangerFaultTime = 25 * time.Second
	strangerLife      = time.Hour
	// settleTime is the time after its start in which a node suspects its own store.url. A stranger that appears later,
	// such as a staging system on a former seed's host, leaves it ready.
	settleTime = time.Minute
)

// ListRegistrations returns the registrations in this node's database, including expired ones.
type ListRegistrations func(context.Context) ([]Registration, error)

// Discovery is the membership.Directory of a node with a database. It finds the registered nodes, and keeps this node
// from joining nodes that use another database, such as the original of a restored copy.
type Discovery struct {
	list    ListRegistrations
	started time.Time
	changed chan struct{} // signals a new stranger; capacity 1

	mu        sync.Mutex
	strangers map[string]stranger // by gossip address
}

// stranger is a cluster that is not known to use this node's database.
type stranger struct {
	nodes   []membership.Node
	seen    time.Time
	pending bool // its nodes may still write to the database
	early   bool // it was first seen within settleTime
}

// NewDiscovery returns a Discovery for both GossipConfig.Directory and Config.Discovery.
func NewDiscovery(list ListRegistrations) *Discovery {
	return &Discovery{list: list, started: time.Now(), changed: make(chan struct{}, 1), strangers: map[string]stranger{}}
}

// Addresses implements membership.Directory.
func (d *Discovery) Addresses(ctx context.Context) (addrs []string) {
	entries, _ := d.list.withTimeout(ctx) // the store's health check reports an outage
	for _, e := range entries {
		if e.Confirmed && e.Age < RegistryLease && e.Gossip != "" {
			addrs = append(addrs, e.Gossip)
		}
	}
	return addrs
}

// MayJoin implements membership.Directory. Nodes that have lost their database are joined, because this node may have
// the promoted standby, unless they have been seen with another database.
func (d *Discovery) MayJoin(ctx context.Context, addr string, nodes []membership.Node) bool {
	d.mu.Lock()
	was, known := d.strangers[addr]
	d.mu.Unlock()
	known = known && !was.pending
	if !known && !slices.ContainsFunc(nodes, hasDatabase) {
		return true
	}
	shared, listed, err := d.list.find(ctx, nodes)
	if listed && !shared && !known {
		d.addStranger(addr, stranger{nodes: nodes, pending: true})
		shared, err = d.list.awaitWrite(ctx, nodes)
	}
	switch {
	case shared:
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.strangers, addr)
	case err == nil:
		d.addStranger(addr, stranger{nodes: nodes})
	}
	return shared
}

func hasDatabase(n membership.Node) bool { return n.Capacity.Known && !n.Capacity.NoStore }

func (d *Discovery) addStranger(addr string, s stranger) {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.strangers, func(_ string, old stranger) bool { return time.Since(old.seen) > strangerLife })
	s.seen, s.early = time.Now(), d.strangers[addr].early || time.Since(d.started) < settleTime
	d.strangers[addr] = s
	signal(d.changed)
}

// listStrangers returns the recently seen strangers that have not joined this node by themselves.
func (d *Discovery) listStrangers(view *membership.View) (all []stranger) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, addr := range slices.Sorted(maps.Keys(d.strangers)) {
		s := d.strangers[addr]
		if _, member := view.Get(groupOf(s.nodes).oldest); !member && time.Since(s.seen) < strangerFaultTime {
			all = append(all, s)
		}
	}
	return all
}

func (list ListRegistrations) withTimeout(ctx context.Context) ([]Registration, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return list(ctx)
}

// find reports whether one of the nodes has written to this database, and whether one has a registration at all.
func (list ListRegistrations) find(ctx context.Context, nodes []membership.Node) (shared, listed bool, err error) {
	entries, err := list.withTimeout(ctx)
	for _, e := range entries {
		if slices.ContainsFunc(nodes, func(n membership.Node) bool { return n.ID == e.Node }) {
			shared, listed = shared || e.Confirmed, true
		}
	}
	return shared, listed, err
}

// awaitWrite reports whether one of the nodes writes to this database within confirmTime.
func (list ListRegistrations) awaitWrite(ctx context.Context, nodes []membership.Node) (shared bool, err error) {
	for end := time.Now().Add(confirmTime); !shared && ctx.Err() == nil && time.Now().Before(end); {
		bridge.Sleep(ctx, confirmInterval)
		shared, _, err = list.find(ctx, nodes)
	}
	return shared, err
}

// FindsOriginal reports whether the database is a copy whose original is in use: no node has written to it, and the
// registered nodes or the seeds run with another one. Nothing else distinguishes a physical copy from a promoted standby.
func FindsOriginal(ctx context.Context, s Settings, network Network, list ListRegistrations) (bool, error) {
	entries, err := list(ctx)
	if err != nil || len(entries) == 0 || slices.ContainsFunc(entries, func(e Registration) bool { return e.Confirmed }) {
		return false, err
	}
	cfg := membership.GossipConfig{Cluster: s.Name, Seeds: slices.Clone(s.Seeds), Transport: network.Gossip}
	if cfg.Keys, err = s.readKeys(); err != nil {
		return false, err
	}
	for _, e := range entries {
		if e.Gossip != "" {
			cfg.Seeds = append(cfg.Seeds, e.Gossip)
		}
	}
	nodes := membership.Peek(ctx, cfg)
	if !slices.ContainsFunc(nodes, hasDatabase) {
		return false, nil
	}
	shared, err := list.awaitWrite(ctx, nodes)
	return !shared && err == nil, err
}

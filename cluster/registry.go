package cluster

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/membership"
)

const (
	// RegistryLease is how long a Registration lasts.
	RegistryLease    = 3 * registryInterval
	registryInterval = 5 * time.Second
	// partitionDelay is the time in which the other side of a partition notices it too.
	partitionDelay = 3 * time.Second
	// overdueAge is the age of a Registration from which a new node no longer waits for its node.
	overdueAge = registryInterval + 2*time.Second
	// joiningInterval replaces registryInterval until the node has joined.
	joiningInterval = 250 * time.Millisecond
	// maxRegistered bounds registryState.registered.
	maxRegistered = 1024
)

const differentDatabase = " uses a different database; set the same store.url on all nodes, stop a former primary, " +
	"or give a copy its own cluster.name or cluster.key_file"

// Registration is a node's entry in the database.
type Registration struct {
	Node      bridge.NodeID
	Reaches   int           // nodes that it reaches, including itself
	Oldest    bridge.NodeID // the one of them that started first
	Draining  bool
	Age       time.Duration // since the last renewal
	Gossip    string        // host:port; a stored row may lack it
	Confirmed bool          // the node has written it to this very database, so it was not copied from another
}

// Register stores a registration for RegistryLease, and returns those of all nodes of the cluster, sorted.
type Register func(context.Context, Registration) ([]Registration, error)

// nodeGroup describes one side of a divided cluster.
type nodeGroup struct {
	size   int
	oldest bridge.NodeID
}

func groupOf(nodes []membership.Node) nodeGroup {
	g := nodeGroup{size: len(nodes)}
	for _, n := range nodes {
		if g.oldest == "" || startOrder(n.ID) < startOrder(g.oldest) {
			g.oldest = n.ID
		}
	}
	return g
}

// outranks reports whether g serves new clients instead of other. Age breaks a tie, so that a misconfigured new node
// does not displace a running one.
func (g nodeGroup) outranks(other nodeGroup) bool {
	return g.size > other.size || g.size == other.size && startOrder(g.oldest) < startOrder(other.oldest)
}

// startOrder returns the suffix of an ID, which sorts by start time.
func startOrder(id bridge.NodeID) string { return strings.TrimPrefix(string(id), link.NameOf(id)) }

// registryState is the result of one comparison of the registry with the membership. It is immutable once published.
type registryState struct {
	renewed    time.Time
	entries    []Registration
	registered []bridge.NodeID             // see HasRegistered; the latest first
	sharing    nodeGroup                   // the reachable nodes among entries
	missing    map[bridge.NodeID]time.Time // since when a registered node has been no member
	faults     []string
	unready    error
	joining    error // not nil until this node has linked with the nodes that started before it
	withdrawn  bool  // this node has the wrong database or release
}

func (r *registryState) has(n membership.Node) bool {
	return slices.ContainsFunc(r.entries, func(e Registration) bool { return e.Node == n.ID })
}

func (r *registryState) addFault(text string, unready bool) {
	if !slices.Contains(r.faults, text) {
		r.faults = append(r.faults, text)
	}
	if unready && r.unready == nil {
		r.unready = bridge.Errorf(bridge.Unavailable, "%s", text)
	}
}

// RegistryFaults describes the faults that WatchRegistry has found, including those that leave this node ready.
func (h *Host) RegistryFaults() []string { return slices.Clone(h.registry.Load().faults) }

// HasRegistered reports whether a node has been in this node's registry, even with an expired registration. Being a member
// does not show that, because a node with a copy of the database can join during an outage.
func (h *Host) HasRegistered(id bridge.NodeID) bool {
	return slices.Contains(h.registry.Load().registered, id)
}

// mergeRegistered returns the nodes of entries, followed by the other earlier ones.
func mergeRegistered(entries []Registration, earlier []bridge.NodeID) (all []bridge.NodeID) {
	for _, e := range entries {
		all = append(all, e.Node)
	}
	for _, id := range earlier {
		if len(all) < maxRegistered && !slices.Contains(all[:len(entries)], id) {
			all = append(all, id)
		}
	}
	return all
}

// listRegistered returns before.registered, or else the nodes that the database lists. In a former primary, the
// registrations of the running nodes have expired.
func (h *Host) listRegistered(ctx context.Context, before *registryState) []bridge.NodeID {
	if before.registered != nil || h.cfg.Discovery.list == nil {
		return before.registered
	}
	entries, _ := h.cfg.Discovery.list(ctx) // the store's health check reports an outage
	return mergeRegistered(entries, nil)
}

// WatchRegistry keeps this node registered in the database until ctx ends. It detects two faults that gossip cannot: a
// running node that is no member, and a member with a different database. CheckLinks fails on the smaller side.
func (h *Host) WatchRegistry(ctx context.Context, register Register) {
	for {
		before, changed := h.registry.Load(), h.mesh.Changed()
		now := h.compareRegistry(ctx, before, register)
		if ctx.Err() != nil || h.ctx.Err() != nil {
			return
		}
		h.applyRegistry(before, now)
		interval := registryInterval
		if now.joining != nil && now.unready == nil {
			interval = joiningInterval
		}
		select {
		case <-changed:
			if now.joining == nil {
				bridge.Sleep(ctx, time.Second) // links change in bursts
			}
		case <-h.cfg.Discovery.changed:
		case <-time.After(interval):
		case <-ctx.Done():
			return
		}
	}
}

// applyRegistry publishes a new state, and logs its differences.
func (h *Host) applyRegistry(before, now *registryState) {
	h.registry.Store(now)
	if now.withdrawn != before.withdrawn {
		h.announceWithdrawal()
	}
	if gossip, ok := h.cfg.Members.(*membership.Gossip); ok && len(now.missing) > len(before.missing) {
		gossip.Rejoin()
	}
	for _, fault := range now.faults {
		if !slices.Contains(before.faults, fault) {
			h.log.Error("cluster is divided", "reason", fault, "ready", now.unready == nil)
		}
	}
	if len(now.faults) == 0 && len(before.faults) > 0 {
		h.log.Info("cluster is no longer divided")
	}
}

// compareRegistry renews this node's registration and returns the new state.
func (h *Host) compareRegistry(ctx context.Context, before *registryState, register Register) *registryState {
	nodes := h.usableNodes(false)
	// The requests come first: a node that reports a registration must then be in the registry.
	unknown := requestAll[link.Inspected](ctx, h, slices.DeleteFunc(slices.Clone(nodes), before.has), link.Inspect{})
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	reached, started := groupOf(nodes), time.Now()
	self, _ := h.cfg.Members.View().Get(h.self)
	registered := h.listRegistered(ctx, before)
	entries, err := register(ctx, Registration{Node: h.self, Gossip: self.Gossip, Reaches: reached.size, Oldest: reached.oldest, Draining: h.isDraining()})
	if err != nil { // the store's health check reports the outage
		return before.withoutDatabase(reached)
	}
	r := &registryState{renewed: started, entries: entries, registered: mergeRegistered(entries, registered), missing: map[bridge.NodeID]time.Time{}}
	r.sharing = groupOf(slices.DeleteFunc(slices.Clone(nodes), func(n membership.Node) bool { return !r.has(n) }))
	for _, n := range nodes {
		if is := unknown[n.ID]; is.Registered > 0 && !r.has(n) && time.Since(started) < requestTimeout {
			r.addFault(n.Name+differentDatabase, nodeGroup{is.Registered, is.Oldest}.outranks(r.sharing))
		}
	}
	if before.joining != nil {
		r.joining = r.findAwaited(nodes)
	}
	r.addStrangers(h.cfg.Discovery.listStrangers(h.cfg.Members.View()))
	r.addUnsupported(h.cfg.Members.View(), reached, self.Version)
	r.withdrawn = r.unready != nil
	r.findPartition(before, h.cfg.Members.View(), reached)
	return r
}

// addStrangers reports the seeds that Discovery has not joined.
func (r *registryState) addStrangers(all []stranger) {
	for _, s := range all {
		other := groupOf(s.nodes)
		name, outranked := link.NameOf(other.oldest), s.early && other.outranks(r.sharing)
		if !s.pending {
			r.addFault(name+differentDatabase, outranked)
		} else if outranked {
			r.joining = bridge.Errorf(bridge.Unavailable, "joining the cluster: checking that %s uses this database", name)
		}
	}
}

// findAwaited returns an error if a registered node that may be running is not among the linked ones, and its side
// would serve the clients in a partition. A node has ended if a later one has its name or its address.
func (r *registryState) findAwaited(linked []membership.Node) error {
	for _, e := range r.entries {
		replaced := slices.ContainsFunc(r.entries, func(o Registration) bool {
			sameAddress := o.Gossip != "" && o.Gossip == e.Gossip
			return startOrder(o.Node) > startOrder(e.Node) && (link.NameOf(o.Node) == link.NameOf(e.Node) || sameAddress)
		})
		expected := !replaced && !e.Draining && e.Age <= overdueAge
		if !expected || slices.ContainsFunc(linked, func(n membership.Node) bool { return n.ID == e.Node }) {
			continue
		}
		if (nodeGroup{e.Reaches, e.Oldest}).outranks(groupOf(linked)) {
			return bridge.Errorf(bridge.Unavailable, "joining the cluster: waiting for a link to %s", link.NameOf(e.Node))
		}
	}
	return nil
}

// findPartition adds a fault for each node that has renewed its registration since it went missing. A crashed node
// does not, although its registration lasts for a while.
func (r *registryState) findPartition(before *registryState, view *membership.View, reached nodeGroup) {
	for _, e := range r.entries {
		if _, member := view.Get(e.Node); member || e.Draining {
			continue
		}
		r.missing[e.Node] = cmp.Or(before.missing[e.Node], r.renewed)
		if r.renewed.Sub(r.missing[e.Node])-e.Age >= partitionDelay {
			r.addFault(link.NameOf(e.Node)+" is running but unreachable; check the firewall, cluster.seeds, cluster.advertise and the cluster keys",
				nodeGroup{e.Reaches, e.Oldest}.outranks(reached))
		}
	}
}

// withoutDatabase returns the state that follows r while the registry is unavailable. A node that has lost the
// database and at least two other nodes is more likely cut off than the only survivor.
func (r *registryState) withoutDatabase(reached nodeGroup) *registryState {
	if r.withdrawn {
		return r
	}
	next := &registryState{entries: r.entries, registered: r.registered, missing: r.missing}
	if reached.size == 1 {
		next.joining = r.joining
	}
	serving := slices.DeleteFunc(slices.Clone(r.entries), func(e Registration) bool { return e.Draining })
	if reached.size == 1 && len(serving) > 2 {
		next.addFault("this node reaches neither the database nor another node; check its network", true)
	}
	return next
}

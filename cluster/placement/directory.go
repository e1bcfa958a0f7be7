package placement

import (
	"context"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/membership"
)

// Timeouts of the directory.
const (
	// distrustTime is how long after a membership change a home node treats its entries as incomplete and queries
	// all nodes for unknown rooms.
	distrustTime = 3 * time.Second
	// ReservationTime is how long a placement stays valid until the owner announces the room.
	ReservationTime = 10 * time.Second
	// AskTimeout bounds one request to another node.
	AskTimeout = 2 * time.Second
)

// Cluster gives a Directory access to the other nodes.
type Cluster struct {
	// Nodes returns the reachable nodes. If place is true, it returns only those that accept new rooms.
	Nodes func(place bool) []membership.Node
	// Usable reports whether a node is reachable.
	Usable func(bridge.NodeID) bool
	// Ask sends a request of package link to a node, which may be this one.
	Ask func(ctx context.Context, id bridge.NodeID, question any) (any, error)
}

// Directory records the owners of the rooms whose home is this node. It is not replicated: a new home node queries
// the other nodes, and owners announce their rooms to it.
type Directory struct {
	clock   *Clock
	cluster Cluster

	mu      sync.Mutex
	entries map[bridge.RoomID]entry
	flights map[bridge.RoomID]chan struct{} // lookups in progress
	changed time.Time                       // time of the last membership change
}

// entry records a room's owner. It lasts until the owner is unreachable or reports the room's end. An unconfirmed
// placement lasts until expires.
type entry struct {
	link.Holding
	expires time.Time // zero once the owner has announced the room
}

// NewDirectory returns an empty directory, which at first queries all nodes for unknown rooms.
func NewDirectory(clock *Clock, cluster Cluster) *Directory {
	return &Directory{
		clock: clock, cluster: cluster, changed: time.Now(),
		entries: map[bridge.RoomID]entry{}, flights: map[bridge.RoomID]chan struct{}{},
	}
}

// Len returns the number of rooms in the directory.
func (d *Directory) Len() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.entries)
}

// MembershipChanged records that the cluster's membership has changed.
func (d *Directory) MembershipChanged() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changed = time.Now()
}

// get returns a room's entry. If the entry has expired or its owner is unreachable, get deletes it and reports
// dropped. The caller holds mu until it has acted on the result.
func (d *Directory) get(room bridge.RoomID) (e entry, ok, dropped bool) {
	e, ok = d.entries[room]
	if ok && (!e.expires.IsZero() && !time.Now().Before(e.expires) || !d.cluster.Usable(e.Owner)) {
		delete(d.entries, room)
		return entry{}, false, true
	}
	return e, ok, false
}

// put records where a room was found or placed, unless an owner has announced it meanwhile. It returns the entry
// in effect.
func (d *Directory) put(h link.Holding, expires time.Time) link.Located {
	d.mu.Lock()
	defer d.mu.Unlock()
	e, ok, _ := d.get(h.Room)
	if !ok {
		e = entry{Holding: h, expires: expires}
		d.entries[h.Room] = e
	}
	return link.Located{Owner: e.Owner, Epoch: e.Epoch}
}

// Locate returns a room's owner. If there is none, it places the room when create is true and returns NotFound
// otherwise. Concurrent calls for one room share one lookup.
func (d *Directory) Locate(ctx context.Context, room bridge.RoomID, create bool) (link.Located, error) {
	for {
		d.mu.Lock()
		e, ok, dropped := d.get(room)
		if ok {
			d.mu.Unlock()
			return link.Located{Owner: e.Owner, Epoch: e.Epoch}, nil
		}
		flight, flying := d.flights[room]
		if !flying {
			flight = make(chan struct{})
			d.flights[room] = flight
		}
		sure := time.Since(d.changed) > distrustTime && !dropped
		d.mu.Unlock()
		if !flying {
			found, err := d.find(ctx, room, create, sure)
			d.mu.Lock()
			delete(d.flights, room)
			d.mu.Unlock()
			close(flight)
			return found, err
		}
		select {
		case <-flight:
		case <-ctx.Done():
			return link.Located{}, &bridge.Error{Code: bridge.Unavailable, Msg: "the cluster did not respond in time", Err: ctx.Err()}
		}
	}
}

// find looks up or places a room that has no entry.
func (d *Directory) find(ctx context.Context, room bridge.RoomID, create, sure bool) (link.Located, error) {
	if !sure {
		if h, ok := d.queryOwners(ctx, room); ok {
			return d.put(h, time.Time{}), nil
		}
	}
	if !create {
		return link.Located{}, bridge.Errorf(bridge.NotFound, "room not found")
	}
	n, ok := PickNode(room, d.cluster.Nodes(true))
	if !ok {
		return link.Located{}, bridge.Errorf(bridge.Unavailable, "no cluster node is accepting new rooms")
	}
	h := link.Holding{Room: room, Owner: n.ID, Epoch: d.clock.Now()}
	return d.put(h, time.Now().Add(ReservationTime)), nil
}

// queryOwners asks every node whether it owns a room, and returns the oldest owner.
func (d *Directory) queryOwners(ctx context.Context, room bridge.RoomID) (oldest link.Holding, found bool) {
	ctx, cancel := context.WithTimeout(ctx, AskTimeout)
	defer cancel()
	var all sync.WaitGroup
	var mu sync.Mutex
	for _, n := range d.cluster.Nodes(false) {
		all.Go(func() {
			answer, err := d.cluster.Ask(ctx, n.ID, link.Holds{Room: room})
			at, ok := answer.(link.Located)
			if err != nil || !ok {
				return
			}
			d.clock.Observe(at.Epoch)
			h := link.Holding{Room: room, Owner: at.Owner, Epoch: at.Epoch}
			mu.Lock()
			defer mu.Unlock()
			if !found || Older(h, oldest) {
				oldest, found = h, true
			}
		})
	}
	all.Wait()
	return oldest, found
}

// Older reports whether a wins over b, another holding of the same room.
func Older(a, b link.Holding) bool {
	return a.Epoch < b.Epoch || a.Epoch == b.Epoch && a.Owner < b.Owner
}

// Moved records a handover, if the directory has an entry for the room.
func (d *Directory) Moved(to link.Holding) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, ok := d.entries[to.Room]; ok {
		d.entries[to.Room] = entry{Holding: to, expires: time.Now().Add(ReservationTime)}
	}
}

// Announced applies an owner's announcement. lost lists the older owners to which the announcer must hand rooms
// over. won lists the younger owners that must hand rooms over to the announcer.
func (d *Directory) Announced(from bridge.NodeID, a link.Announce) (lost []link.Holding, won []link.Holding) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, h := range a.Have {
		h.Owner = from
		d.clock.Observe(h.Epoch)
		was, ok, _ := d.get(h.Room)
		switch {
		case !ok || was.Owner == from || !was.expires.IsZero() && Older(h, was.Holding):
			d.entries[h.Room] = entry{Holding: h}
		case Older(h, was.Holding):
			d.entries[h.Room] = entry{Holding: h}
			won = append(won, was.Holding)
		default:
			lost = append(lost, was.Holding)
		}
	}
	for _, room := range a.Gone {
		if d.entries[room].Owner == from {
			delete(d.entries, room)
		}
	}
	return lost, won
}

// Sweep deletes expired placements, entries of unreachable owners, and rooms that now have another home node.
// Their owners announce them to that node.
func (d *Directory) Sweep(self bridge.NodeID) {
	nodes := d.cluster.Nodes(true)
	d.mu.Lock()
	defer d.mu.Unlock()
	for room := range d.entries {
		if home, ok := Home(room, nodes); ok && home.ID != self {
			delete(d.entries, room)
		} else {
			d.get(room)
		}
	}
}

package placement

import (
	"context"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/cluster/membership"
)

// The times of the directory.
const (
	// distrustTime is how long after a change of the cluster a home does not trust that it
	// knows of all its rooms, and asks everybody.
	distrustTime = 3 * time.Second
	// ReservationTime is how long a place that was given to a new room is kept for it.
	ReservationTime = 10 * time.Second
	// AskTimeout bounds one question to another node.
	AskTimeout = 2 * time.Second
)

// Cluster is what a Directory needs of the other nodes.
type Cluster struct {
	// Nodes returns the nodes that answer; with place, only those that take new rooms.
	Nodes func(place bool) []membership.Node
	// Usable reports whether a node answers.
	Usable func(bridge.NodeID) bool
	// Ask sends a question of package link to a node, which may be this one.
	Ask func(ctx context.Context, id bridge.NodeID, question any) (any, error)
}

// Directory is what a node knows as the home of rooms: who owns them. It is not
// replicated; a home that is new asks, and owners tell it.
type Directory struct {
	clock   *Clock
	cluster Cluster

	mu      sync.Mutex
	entries map[bridge.RoomID]entry
	flights map[bridge.RoomID]chan struct{} // rooms that are being looked for
	changed time.Time                       // of the cluster
}

// entry is a room and its owner. It is kept until its owner is gone or says that the
// room is; a place that was only given is kept until expires.
type entry struct {
	link.Holding
	expires time.Time // zero: the owner has announced it
}

// NewDirectory returns an empty directory, which at first asks all nodes for unknown rooms.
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

// MembershipChanged notes that the cluster has changed.
func (d *Directory) MembershipChanged() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.changed = time.Now()
}

// get returns a valid entry, or says that there was one: those of owners that are gone
// are dropped, and those of owners that have not announced the room. The caller holds mu
// until it has acted on the answer.
func (d *Directory) get(room bridge.RoomID) (e entry, ok, dropped bool) {
	e, ok = d.entries[room]
	if ok && (!e.expires.IsZero() && !time.Now().Before(e.expires) || !d.cluster.Usable(e.Owner)) {
		delete(d.entries, room)
		return entry{}, false, true
	}
	return e, ok, false
}

// put notes where a room was found or placed, and returns where it is: an owner may have
// announced it meanwhile.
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

// Locate answers who owns a room; with create it gives a place to one that nobody
// has. NotFound: nobody has it. Of several who ask for one room at once, one looks
// for it.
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
			return link.Located{}, &bridge.Error{Code: bridge.Unavailable, Msg: "the cluster did not answer in time", Err: ctx.Err()}
		}
	}
}

// find looks for a room that has no entry.
func (d *Directory) find(ctx context.Context, room bridge.RoomID, create, sure bool) (link.Located, error) {
	if !sure {
		if h, ok := d.askAll(ctx, room); ok {
			return d.put(h, time.Time{}), nil
		}
	}
	if !create {
		return link.Located{}, bridge.Errorf(bridge.NotFound, "there is no such room")
	}
	n, ok := PickNode(room, d.cluster.Nodes(true))
	if !ok {
		return link.Located{}, bridge.Errorf(bridge.Unavailable, "no node takes new rooms")
	}
	h := link.Holding{Room: room, Owner: n.ID, Epoch: d.clock.Now()}
	return d.put(h, time.Now().Add(ReservationTime)), nil
}

// askAll asks every node whether it owns a room, and returns the oldest owner.
func (d *Directory) askAll(ctx context.Context, room bridge.RoomID) (oldest link.Holding, found bool) {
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

// Older reports whether a holding wins over another one of the same room.
func Older(a, b link.Holding) bool {
	return a.Epoch < b.Epoch || a.Epoch == b.Epoch && a.Owner < b.Owner
}

// Moved notes that a room was handed over, if this node is asked about it.
func (d *Directory) Moved(to link.Holding) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, ok := d.entries[to.Room]; ok {
		d.entries[to.Room] = entry{Holding: to, expires: time.Now().Add(ReservationTime)}
	}
}

// Announced takes in what an owner has and had. It returns the rooms that the owner
// must hand over to older ones, and those that others must hand over to it.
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

// Sweep drops places that nobody has taken, owners that are gone, and rooms whose home
// is another node now: their owners tell that one.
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

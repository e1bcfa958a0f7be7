package relay

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/cluster/link"
	"dragoman/media"
)

// origins caches the origin node of each publication. It queries the room's owner once per publication, and again
// if the publication disappears from its origin.
type origins struct {
	relays *Relays

	mu     sync.Mutex
	known  map[bridge.PublicationID]origin
	asking map[bridge.RoomID]bool
}

// origin is a publication's cached origin node.
type origin struct {
	node bridge.NodeID // empty if unknown
	wait time.Duration // backoff between queries
	next time.Time     // earliest time of the next query
}

func newOrigins(r *Relays) *origins {
	return &origins{relays: r, known: map[bridge.PublicationID]origin{}, asking: map[bridge.RoomID]bool{}}
}

// find returns the known origins of the demanded publications and starts queries for the others. It evicts
// publications that have no demand.
func (o *origins) find(wishes map[bridge.PublicationID]media.Demand, now time.Time) map[bridge.PublicationID]bridge.NodeID {
	o.mu.Lock()
	defer o.mu.Unlock()
	at := map[bridge.PublicationID]bridge.NodeID{}
	ask := map[bridge.RoomID][]bridge.PublicationID{}
	for id, w := range wishes {
		if o.relays.cfg.Elsewhere != nil && o.relays.cfg.Elsewhere(w.Room, id) {
			continue
		}
		is := o.known[id]
		switch {
		case o.usableRemote(is.node):
			at[id] = is.node
			continue
		case is.node != "" && is.node != o.relays.cfg.Cluster.Self():
			at[id] = is.node // keep using it until another origin is known
		}
		switch {
		case now.Before(is.next) || o.asking[w.Room]:
		default:
			ask[w.Room] = append(ask[w.Room], id)
		}
	}
	maps.DeleteFunc(o.known, func(id bridge.PublicationID, _ origin) bool {
		_, wanted := wishes[id]
		return !wanted
	})
	for room, ids := range ask {
		if o.relays.ctx.Err() == nil {
			o.asking[room] = true
			o.relays.tasks.Go(func() { o.query(room, ids) })
		}
	}
	return at
}

// usableRemote reports whether node is a reachable node other than this one.
func (o *origins) usableRemote(node bridge.NodeID) bool {
	return node != "" && node != o.relays.cfg.Cluster.Self() && o.relays.cfg.Cluster.Usable(node)
}

// query asks a room's owner for the origins of publications.
func (o *origins) query(room bridge.RoomID, ids []bridge.PublicationID) {
	placed, err := o.relays.cfg.Cluster.Place(o.relays.ctx, link.Place{Room: room, Pubs: ids})
	if err != nil {
		o.relays.log.Debug("could not look up the origin nodes of publications", "room", string(room), "err", err)
		placed.At = make([]bridge.NodeID, len(ids))
	}
	o.mu.Lock()
	delete(o.asking, room)
	for i, id := range ids {
		o.record(id, placed.At[i])
	}
	o.mu.Unlock()
	o.relays.nudge()
}

// record stores the result of a query. The caller holds the mutex.
func (o *origins) record(id bridge.PublicationID, node bridge.NodeID) {
	is := o.known[id]
	is.node = cmp.Or(node, is.node)
	if !o.usableRemote(node) {
		is.wait = min(max(2*is.wait, minWait), maxWait)
		is.next = time.Now().Add(is.wait)
	}
	o.known[id] = is
}

// invalidate records that a node no longer has a publication.
func (o *origins) invalidate(id bridge.PublicationID, node bridge.NodeID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if is := o.known[id]; is.node == node {
		is.node = ""
		o.known[id] = is
		o.record(id, "")
	}
}

// confirm resets a publication's backoff when its origin has confirmed it.
func (o *origins) confirm(id bridge.PublicationID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if is, ok := o.known[id]; ok {
		is.wait = 0
		o.known[id] = is
	}
}

// loudest returns the publications whose audio is relayed: in each room, the current or most recent speakers.
func (r *Relays) loudest(wishes map[bridge.PublicationID]media.Demand, now time.Time) map[bridge.PublicationID]bool {
	rooms := map[bridge.RoomID][]bridge.PublicationID{}
	for id, w := range wishes {
		if w.Sound {
			rooms[w.Room] = append(rooms[w.Room], id)
		}
	}
	r.mu.Lock()
	for _, p := range r.pullers {
		for _, id := range p.talkers() {
			r.spoke[id] = now
		}
	}
	r.mu.Unlock()
	maps.DeleteFunc(r.spoke, func(id bridge.PublicationID, _ time.Time) bool { return !wishes[id].Sound })
	loud := map[bridge.PublicationID]bool{}
	for _, ids := range rooms {
		for _, id := range chooseSpeakers(ids, r.spoke, r.cfg.MaxSpeakers) {
			loud[id] = true
		}
	}
	return loud
}

// chooseSpeakers returns the most recent speakers, limited to most. If most is 0, it returns all.
func chooseSpeakers(ids []bridge.PublicationID, spoke map[bridge.PublicationID]time.Time, most int) []bridge.PublicationID {
	if most == 0 || len(ids) <= most {
		return ids
	}
	slices.SortFunc(ids, func(a, b bridge.PublicationID) int {
		return cmp.Or(spoke[b].Compare(spoke[a]), cmp.Compare(a.String(), b.String()))
	})
	return ids[:most]
}

// checkAccess asks a room's owner which of pubs belong to the room, and whether node has a participant there who
// may subscribe. known is false if the owner does not respond.
func (r *Relays) checkAccess(
	ctx context.Context, room bridge.RoomID, node bridge.NodeID, pubs []bridge.PublicationID,
) (there map[bridge.PublicationID]bool, sits, known bool) {
	there = map[bridge.PublicationID]bool{}
	placed, err := r.cfg.Cluster.Place(ctx, link.Place{Room: room, Node: node, Pubs: pubs})
	code := bridge.CodeOf(err)
	if err != nil && code != bridge.NotFound {
		return there, false, false
	}
	for i, id := range pubs {
		there[id] = err == nil && placed.At[i] != ""
	}
	return there, placed.Sits, true
}

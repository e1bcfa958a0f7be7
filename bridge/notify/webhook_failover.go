package notify

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// This file stores again what a failover of the database to a lagging standby has lost.

const (
	failoverCheckInterval = time.Second
	maxRecoveringRooms    = 4      // concurrently; it leaves connections for joins
	maxCachedRecords      = 20_000 // beyond it, only those of running rooms are cached
)

var (
	errRewound  = errors.New("the room's webhook record lacks this node's last transaction")
	errComplete = errors.New("the room's webhook record needs no change") // aborts a transaction
)

// author is the instance for which a transaction runs. It is zero for other transactions.
type author struct {
	id     string
	roster roster // after the transaction; never modified
}

// recordState is a room's record after a transaction.
type recordState struct {
	updated   time.Time
	number    uint64
	instances []persist.RoomInstance // without their entries
	own       author                 // this node's latest instance
	version   int64                  // of own; endedVersion if the room has ended
	queued    []persist.WebhookEvents
}

const endedVersion = math.MaxInt64

// cachedRecord is the record that this node has last stored for a room.
type cachedRecord struct {
	turn chan struct{} // capacity 1; orders the node's transactions for the room

	// Owned by the holder of turn.
	state       recordState
	unconfirmed *recordState // of an instance's transaction that has reported an error, but may be committed

	// Guarded by recordCache.mu.
	users       int
	written     time.Time     // by this node's clock
	checked     uint64        // the number of failovers before the record was last compared with the store
	undelivered []cachedEvent // as far as this node knows; oldest first
}

// cachedEvent is an event that this node has queued.
type cachedEvent struct {
	persist.WebhookEvent
	receiver string
	limit    int       // see persist.WebhookEvents
	updated  time.Time // of its transaction
	cached   time.Time // by this node's clock
}

// recordCache holds the records of this node's rooms, until persist.EndedRoomLife after their end.
type recordCache struct {
	mu     sync.Mutex
	rooms  map[bridge.RoomID]*cachedRecord
	events int // in all records
}

// withRecord runs f while no other transaction of this node uses the room.
func (w *Webhooks) withRecord(ctx context.Context, room bridge.RoomID, f func(*cachedRecord) error) error {
	cache := &w.cache
	cache.mu.Lock()
	c := cache.rooms[room]
	if c == nil {
		c = &cachedRecord{turn: make(chan struct{}, 1), checked: w.opts.Failovers()}
		cache.rooms[room] = c
	}
	c.users++
	cache.mu.Unlock()
	defer func() {
		cache.mu.Lock()
		defer cache.mu.Unlock()
		c.users--
		if c.users == 0 && len(cache.rooms) > maxCachedRecords && !c.state.isRunning() {
			cache.events -= len(c.undelivered)
			delete(cache.rooms, room)
		}
	}()
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
		return f(c)
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *recordState) isRunning() bool {
	return slices.ContainsFunc(s.instances, func(in persist.RoomInstance) bool { return in.ID == s.own.id && !in.Retired })
}

func findInstance(r *persist.ReportedRoom, id string) *persist.RoomInstance {
	if i := slices.IndexFunc(r.Instances, func(in *persist.RoomInstance) bool { return in.ID == id }); i >= 0 {
		return r.Instances[i]
	}
	return nil
}

// next returns the state that a transaction stores.
func (s *recordState) next(r *persist.ReportedRoom, by author) *recordState {
	next := &recordState{updated: r.NextUpdated, number: r.Number, own: s.own, version: s.version, queued: r.Enqueue}
	for _, in := range r.Instances {
		next.instances = append(next.instances, persist.RoomInstance{ID: in.ID, Started: in.Started, Retired: in.Retired})
	}
	switch own := findInstance(r, by.id); {
	case own != nil:
		next.own, next.version = by, own.Version
	case by.id != "":
		next.own, next.version = author{id: by.id}, endedVersion
	case s.version != endedVersion && findInstance(r, s.own.id) == nil: // its lease has expired
		next.own, next.version = author{}, 0
	}
	return next
}

// confirm caches the state of a committed transaction.
func (w *Webhooks) confirm(c *cachedRecord, s *recordState) {
	w.cache.mu.Lock()
	defer w.cache.mu.Unlock()
	c.written = time.Now()
	for _, q := range s.queued {
		for _, e := range q.Events[:max(0, min(len(q.Events), int(w.maxUnstored.Load())-w.cache.events))] {
			c.undelivered = append(c.undelivered, cachedEvent{e, q.Receiver, q.Limit, s.updated, c.written})
			w.cache.events++
		}
	}
	c.state, c.unconfirmed = *s, nil
	c.state.queued = nil
}

// evictDelivered evicts a receiver's events of a room up to the one with the given ID.
func (cache *recordCache) evictDelivered(room bridge.RoomID, receiver, id string) {
	cache.mu.Lock()
	defer cache.mu.Unlock()
	c := cache.rooms[room]
	if c == nil {
		return
	}
	n := 1 + slices.IndexFunc(c.undelivered, func(e cachedEvent) bool { return e.receiver == receiver && e.ID == id })
	others := slices.DeleteFunc(c.undelivered[:n], func(e cachedEvent) bool { return e.receiver == receiver })
	c.undelivered = slices.Concat(others, c.undelivered[n:])
	cache.events -= n - len(others)
}

// isRewound reports whether a record lacks this node's last transaction. It first settles the unconfirmed one.
func (w *Webhooks) isRewound(c *cachedRecord, r *persist.ReportedRoom) bool {
	if s := c.unconfirmed; s != nil && s.version != 0 {
		if own := findInstance(r, s.own.id); own != nil && own.Version == s.version {
			w.confirm(c, s)
		}
	}
	s := &c.state
	if own := findInstance(r, s.own.id); own != nil && own.Version < s.version {
		return true
	}
	w.cache.mu.Lock()
	defer w.cache.mu.Unlock()
	mayBePruned := !r.Known && r.Now.Sub(s.updated) >= persist.EndedRoomLife && c.checked == w.opts.Failovers()
	return r.Updated.Before(s.updated) && !mayBePruned
}

// restoreRecord stores the cached state if the room's record lacks it. That causes no new events.
func (w *Webhooks) restoreRecord(ctx context.Context, room bridge.RoomID, c *cachedRecord) error {
	failovers := w.opts.Failovers()
	err := w.updateStored(ctx, room, "", func(r *persist.ReportedRoom) error {
		if !w.isRewound(c, r) {
			return errComplete
		}
		w.requeueLost(c, r)
		return c.state.restore(r)
	})
	if err != nil && !errors.Is(err, errComplete) {
		return err
	}
	w.cache.mu.Lock()
	defer w.cache.mu.Unlock()
	c.checked = failovers
	return nil
}

// requeueLost queues the undelivered events that a rewound record may lack. They keep their IDs, because another node may
// have delivered them.
func (w *Webhooks) requeueLost(c *cachedRecord, r *persist.ReportedRoom) {
	w.cache.mu.Lock()
	defer w.cache.mu.Unlock()
	for _, e := range c.undelivered {
		isStored := !e.updated.After(r.Updated) && r.Updated.Before(c.state.updated)
		isErased := slices.ContainsFunc(e.Users, func(u bridge.UserID) bool { return u != "" && e.updated.Before(r.Erased[persist.AccountOf(u)]) })
		if isStored || isErased {
			continue
		}
		i := slices.IndexFunc(r.Enqueue, func(q persist.WebhookEvents) bool { return q.Receiver == e.receiver })
		if i < 0 {
			i, r.Enqueue = len(r.Enqueue), append(r.Enqueue, persist.WebhookEvents{Receiver: e.receiver, Limit: e.limit})
		}
		r.Enqueue[i].Events = append(r.Enqueue[i].Events, e.WebhookEvent)
	}
}

// restore changes a rewound record to this state. The record gets the time of the state, so of several nodes that restore
// it, the one that has written last wins.
func (s *recordState) restore(r *persist.ReportedRoom) error {
	isLatest := r.Updated.Before(s.updated)
	err := s.restoreInstances(r, isLatest)
	r.NextUpdated = r.Updated
	switch {
	case isLatest:
		r.Number, r.NextUpdated = s.number, s.updated
	case slices.ContainsFunc(r.Instances, func(in *persist.RoomInstance) bool { return in.Version > 0 }):
		r.Number = max(r.Number, s.number)
	default: // the room has ended
		r.Number = 0
	}
	return err
}

func (s *recordState) restoreInstances(r *persist.ReportedRoom, isLatest bool) (err error) {
	r.Instances = slices.DeleteFunc(r.Instances, func(in *persist.RoomInstance) bool {
		wasPresent := slices.ContainsFunc(s.instances, func(was persist.RoomInstance) bool { return was.ID == in.ID })
		return !wasPresent && (isLatest || in.ID == s.own.id || in.Started.Before(s.updated))
	})
	for _, was := range s.instances {
		in := findInstance(r, was.ID)
		if in == nil && isLatest { // the version 0 shows another node that its roster is lost
			in = &persist.RoomInstance{ID: was.ID, Started: was.Started, Expires: r.Now.Add(instanceLease)}
			r.Instances = append(r.Instances, in)
		}
		if in != nil && in.ID == s.own.id {
			in.Version, in.Retired, in.Expires = s.version, was.Retired, r.Now.Add(instanceLease)
			in.Changed, err = s.own.roster.encodeChanges(decodeRoster(in.Entries))
		}
	}
	return err
}

// watchFailovers restores the records after a failover, also those of quiet and ended rooms.
func (w *Webhooks) watchFailovers(ctx context.Context) {
	for bridge.Sleep(ctx, failoverCheckInterval) {
		var workers sync.WaitGroup
		slots := make(chan struct{}, maxRecoveringRooms)
		for _, room := range w.cache.listUnchecked(w.opts.Failovers()) {
			slots <- struct{}{}
			workers.Go(func() {
				// The next round repeats a failed attempt, and the store's health check reports it.
				_ = w.withRecord(ctx, room, func(c *cachedRecord) error { return w.restoreRecord(ctx, room, c) })
				<-slots
			})
		}
		workers.Wait()
	}
}

// listUnchecked starts with the rooms that were written last, because a standby lacks the latest writes.
func (cache *recordCache) listUnchecked(failovers uint64) (rooms []bridge.RoomID) {
	if failovers == 0 {
		return nil
	}
	cache.mu.Lock()
	defer cache.mu.Unlock()
	for room, c := range cache.rooms {
		if c.checked != failovers {
			rooms = append(rooms, room)
		}
	}
	slices.SortFunc(rooms, func(a, b bridge.RoomID) int { return cache.rooms[b].written.Compare(cache.rooms[a].written) })
	return rooms
}

// evictExpired evicts old events, and the records of rooms that have ended. It is called only while the store is available.
func (w *Webhooks) evictExpired() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cache.mu.Lock()
	defer w.cache.mu.Unlock()
	before, failovers := time.Now().Add(-persist.EndedRoomLife), w.opts.Failovers()
	maps.DeleteFunc(w.cache.rooms, func(room bridge.RoomID, c *cachedRecord) bool {
		if c.checked != failovers {
			return false
		}
		w.cache.events -= len(c.undelivered)
		c.undelivered = slices.DeleteFunc(c.undelivered, func(e cachedEvent) bool { return e.cached.Before(before) })
		w.cache.events += len(c.undelivered)
		return c.users == 0 && c.written.Before(before) && w.latest[room] == nil
	})
}

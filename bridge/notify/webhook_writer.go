package notify

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

const (
	maxStepsPerUpdate = 500
	writeInterval     = 20 * time.Millisecond // between the transactions of one room, so that bursts share one
	maxWriteBackoff   = time.Second
	handoverGrace     = 5 * time.Second // for the next owner to register before the previous one's roster is removed
)

// step is an event of a room, with its effect on the roster.
type step struct {
	event bridge.Event
	at    time.Time
	key   string
	value *entry
}

// roomUpdate is the content of one transaction. Its parts apply in the order of the fields.
type roomUpdate struct {
	steps []step
	state roster // replaces the roster after steps were dropped; may be nil
	end   *step  // may be nil
}

// roomWriter stores the changes of one instance of a room. The room never waits for the store.
type roomWriter struct {
	hooks  *Webhooks
	room   bridge.RoomID
	id     string
	opened time.Time
	wake   chan struct{} // capacity 1
	done   chan struct{}
	cancel context.CancelFunc

	// Owned by run.
	stored  roster               // as of the last transaction
	version int64                // of the last transaction
	leases  map[string]time.Time // of the other instances, as first seen while waiting to register

	mu      sync.Mutex
	live    roster // nil after run has returned
	pending []step
	dropped bool // steps were dropped after pending
	end     *step
}

// Observe implements bridge.LocalConfig.Observe.
func (w *Webhooks) Observe(at bridge.Snapshot) bridge.Observer {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.unused {
		return nil
	}
	ctx, cancel := context.WithCancel(w.ctx)
	t := &roomWriter{
		hooks: w, room: at.Room.ID, id: rand.Text(), opened: time.Now(), stored: rosterOf(at), leases: map[string]time.Time{},
		wake: make(chan struct{}, 1), done: make(chan struct{}), cancel: cancel,
	}
	t.live = maps.Clone(t.stored)
	previous := w.latest[t.room]
	w.running[t.id], w.latest[t.room] = t, t
	w.writers.Go(func() {
		defer w.removeWriter(t)
		if !await(ctx, w.started) || previous != nil && !await(ctx, previous.done) {
			return
		}
		previous = nil // or a room that is reopened often would retain all of its writers
		if w.wanted(t.room) {
			t.run(ctx)
		}
	})
	return t.observe
}

func await(ctx context.Context, c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	case <-ctx.Done():
		return false
	}
}

// wanted reports whether any receiver gets the events of a room.
func (w *Webhooks) wanted(room bridge.RoomID) bool {
	return slices.ContainsFunc(w.outputs, func(out output) bool {
		return slices.ContainsFunc(out.Receivers, func(r Receiver) bool { return r.wants(room) })
	})
}

func (w *Webhooks) removeWriter(t *roomWriter) {
	t.cancel()
	t.mu.Lock()
	w.unstored.Add(-int64(len(t.pending)))
	if t.end != nil {
		w.unstored.Add(-1)
	}
	t.live, t.pending = nil, nil
	t.mu.Unlock()
	w.mu.Lock()
	delete(w.running, t.id)
	if w.latest[t.room] == t {
		delete(w.latest, t.room)
	}
	w.mu.Unlock()
	close(t.done)
}

const storeBehind = "webhook events cannot be stored fast enough; merging changes: check the database or raise webhooks[].queue"

// observe implements bridge.Observer.
func (w *roomWriter) observe(e bridge.Event) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.live == nil {
		return
	}
	defer signalOnce(w.wake)
	s := step{event: e, at: time.Now()}
	if _, ended := e.(bridge.Ended); ended {
		if w.end = &s; w.hooks.unstored.Add(1) > 2*w.hooks.maxUnstored.Load() {
			w.hooks.countLost(len(w.pending)+1, storeBehind)
			w.cancel() // the instance expires
		}
		return
	}
	s.key, s.value = w.live.entryAfter(e)
	w.live.set(s.key, s.value)
	if w.dropped = w.dropped || w.hooks.unstored.Load() >= w.hooks.maxUnstored.Load(); w.dropped {
		w.hooks.countLost(1, storeBehind)
		return
	}
	w.hooks.unstored.Add(1)
	w.pending = append(w.pending, s)
}

// nextUpdate removes the oldest changes from the queue.
func (w *roomWriter) nextUpdate() (u roomUpdate) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := min(len(w.pending), maxStepsPerUpdate)
	u.steps, w.pending = w.pending[:n], w.pending[n:]
	w.hooks.unstored.Add(-int64(n))
	if len(w.pending) > 0 {
		signalOnce(w.wake)
		return u
	}
	if w.dropped {
		u.state = maps.Clone(w.live)
	}
	u.end, w.pending, w.dropped = w.end, nil, false
	return u
}

func (w *roomWriter) run(ctx context.Context) {
	for {
		u := w.nextUpdate()
		if !w.write(ctx, u) || u.end != nil || !bridge.Sleep(ctx, writeInterval) || !await(ctx, w.wake) {
			return
		}
	}
}

// errCommitted aborts a transaction whose previous attempt has succeeded although it reported an error.
var errCommitted = errors.New("the update is already stored")

// write stores an update, and retries until ctx ends.
func (w *roomWriter) write(ctx context.Context, u roomUpdate) bool {
	for backoff, logged := writeInterval, false; ; backoff = min(2*backoff, maxWriteBackoff) {
		own := &author{id: w.id}
		err := w.hooks.update(ctx, w.room, own, func(r *persist.ReportedRoom) (err error) {
			own.roster, err = w.applyUpdate(r, u)
			return err
		})
		if err == nil && own.roster != nil || errors.Is(err, errCommitted) {
			w.stored, w.version = own.roster, w.version+1
			clear(w.leases)
			return true
		}
		if err != nil && !logged && ctx.Err() == nil {
			logged = true
			w.hooks.log.Warn("cannot store webhook events; retrying", "room", string(w.room), "err", err)
		}
		if !bridge.Sleep(ctx, backoff) {
			return false
		}
	}
}

// applyUpdate changes the room's record and returns the instance's new roster, or nil if it must wait.
func (w *roomWriter) applyUpdate(r *persist.ReportedRoom, u roomUpdate) (roster, error) {
	own := w.renewInstance(r)
	was, committed := w.stored, own.Version > w.version
	if own.Version == 0 { // new, or removed after its lease expired
		if was = nil; w.mustWait(r) {
			return nil, nil
		}
	}
	l := newLedger(r, map[string]roster{w.id: maps.Clone(was)})
	if own.Version == 0 {
		if l.first = !r.Known && w.version == 0; w.version == 0 {
			l.at = w.opened
		}
		l.reconcile(bridge.ByLoss, func() {
			l.rosters[w.id] = maps.Clone(w.stored)
			l.removeInstances(func(in *persist.RoomInstance) bool { return in.Retired || isExpired(r, in) })
		})
	}
	for _, s := range u.steps {
		l.apply(w.id, s)
	}
	if u.state != nil {
		l.reconcile(bridge.ByLoss, func() { l.rosters[w.id] = u.state })
	}
	if u.end != nil {
		endInstance(l, own, *u.end)
	}
	next := l.rosters[w.id]
	if committed {
		return next, errCommitted
	}
	w.hooks.render(r, w.room, l.changes)
	var err error
	own.Version = w.version + 1
	own.Changed, err = next.encodeChanges(was)
	return next, err
}

// renewInstance returns the record of this instance, and adds it if it is missing.
func (w *roomWriter) renewInstance(r *persist.ReportedRoom) *persist.RoomInstance {
	own := findInstance(r, w.id)
	if own == nil {
		own = &persist.RoomInstance{ID: w.id, Started: r.Now}
		r.Instances = append(r.Instances, own)
	}
	own.Expires, own.Retired = r.Now.Add(instanceLease), false
	return own
}

// mustWait reports whether another instance has neither ended nor renewed its lease since this one first saw it.
// Until then, it is unknown whether this instance replaces the other or runs beside it.
func (w *roomWriter) mustWait(r *persist.ReportedRoom) (wait bool) {
	for _, in := range r.Instances {
		if _, seen := w.leases[in.ID]; !seen {
			w.leases[in.ID] = in.Expires
		}
		wait = wait || in.Version > 0 && !in.Retired && !isExpired(r, in) && in.Expires.Equal(w.leases[in.ID])
	}
	return wait
}

func endInstance(l *ledger, own *persist.RoomInstance, end step) {
	ended, _ := end.event.(bridge.Ended)
	if ended.Reason == bridge.ByMove {
		own.Retired, own.Expires = true, l.record.Now.Add(handoverGrace)
		return
	}
	l.at = end.at
	l.reconcile(ended.Reason, func() {
		l.removeInstances(func(in *persist.RoomInstance) bool { return in == own || in.Retired })
	})
}

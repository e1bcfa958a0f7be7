package notify

import (
	"context"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

const (
	instanceLease = 15 * time.Second
	renewInterval = 2 * time.Second
	// sweepDelay is how long a node must have reached the store before it removes expired instances. After an
	// outage or a failover of the store, all leases have expired, and the nodes need time to renew them.
	sweepDelay    = 3 * renewInterval
	pruneInterval = 10 * time.Minute
	pruneAge      = maxRetryFor + 24*time.Hour
)

func isExpired(r *persist.ReportedRoom, in *persist.RoomInstance) bool {
	return !in.Expires.After(r.Now)
}

// maintain renews the leases of this node's instances, and removes the instances whose leases have expired.
func (w *Webhooks) maintain(ctx context.Context) {
	expired := make(chan []bridge.RoomID) // sweeping asks other nodes, which must not delay a renewal
	defer close(expired)
	w.tasks.Go(func() {
		for rooms := range expired {
			for _, room := range rooms {
				w.sweep(ctx, room)
			}
		}
	})
	var since, last time.Time // the current period in which the store was reachable
	var failovers uint64      // at its start
	for bridge.Sleep(ctx, renewInterval) {
		if err := w.renew(ctx); err != nil {
			continue // the store's health check reports it
		}
		rooms, err := w.opts.Store.Expired(ctx)
		if err != nil {
			continue
		}
		w.evictExpired()
		if n := w.opts.Failovers(); time.Since(last) > sweepDelay || n != failovers {
			since, failovers = time.Now(), n
		}
		if last = time.Now(); last.Sub(since) < sweepDelay || len(rooms) == 0 {
			continue
		}
		select {
		case expired <- rooms:
		default:
		}
	}
}

// renew extends the leases, and makes the writers whose instances have been removed register again.
func (w *Webhooks) renew(ctx context.Context) error {
	w.mu.Lock()
	writers := maps.Clone(w.running)
	w.mu.Unlock()
	if len(writers) == 0 {
		return nil
	}
	held, err := w.opts.Store.Renew(ctx, slices.Sorted(maps.Keys(writers)), instanceLease)
	if err != nil {
		return err
	}
	for _, id := range held {
		delete(writers, id)
	}
	for _, w := range writers {
		signalOnce(w.wake)
	}
	return nil
}

// sweep removes the expired instances of a room, and reports the departure of the participants that only they had.
func (w *Webhooks) sweep(ctx context.Context, room bridge.RoomID) {
	running := w.opts.Running(ctx, room)
	err := w.update(ctx, room, &author{}, func(r *persist.ReportedRoom) error {
		live := slices.DeleteFunc(slices.Clone(r.Instances), func(in *persist.RoomInstance) bool { return isExpired(r, in) })
		switch {
		case slices.ContainsFunc(live, func(in *persist.RoomInstance) bool { return in.Version == 0 }):
			// A new instance is about to replace them.
		case running && !slices.ContainsFunc(live, func(in *persist.RoomInstance) bool { return !in.Retired }):
			// The owner has no webhooks configured, or cannot reach the store.
			for _, in := range r.Instances {
				in.Retired, in.Expires = true, r.Now.Add(instanceLease)
			}
		default:
			l := newLedger(r, nil)
			l.reconcile(bridge.ByLoss, func() { r.Instances = live })
			w.render(r, room, l.changes)
		}
		return nil
	})
	if err != nil && ctx.Err() == nil {
		w.log.Warn("cannot store the webhook events of a lost room; retrying", "room", string(room), "err", err)
	}
}

// prune deletes the records that no node uses, such as the queues of receivers that were removed from the
// configuration.
func (w *Webhooks) prune(ctx context.Context) {
	for bridge.Sleep(ctx, pruneInterval) {
		if err := w.opts.Store.Prune(ctx, pruneAge); err != nil && ctx.Err() == nil {
			w.log.Warn("cannot delete unused webhook queues", "err", err)
		}
	}
}

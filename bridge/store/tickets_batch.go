package store

import (
	"context"
	"database/sql"
	"slices"
	"sync"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// maxSharedPuts is the number of tickets in one transaction.
const maxSharedPuts = 128

// pendingPuts holds the tickets that wait for SQLite's write connection, in the order of their arrival.
type pendingPuts struct {
	mu      sync.Mutex
	waiting []*persist.Ticket
}

func (p *pendingPuts) add(t *persist.Ticket) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting = append(p.waiting, t)
}

func (p *pendingPuts) remove(all ...*persist.Ticket) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.waiting = slices.DeleteFunc(p.waiting, func(t *persist.Ticket) bool { return slices.Contains(all, t) })
}

// listFrom returns a ticket and the next ones, or nil if it no longer waits.
func (p *pendingPuts) listFrom(t *persist.Ticket) []*persist.Ticket {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.Index(p.waiting, t)
	if i < 0 {
		return nil
	}
	return slices.Clone(p.waiting[i:min(i+maxSharedPuts, len(p.waiting))])
}

// putShared stores a ticket in one transaction with those of concurrent callers. When a proxy restarts, each connection
// stores one.
func (db *DB) putShared(ctx context.Context, t *persist.Ticket) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	t.Value = slices.Clone(t.Value) // another caller may read it after this one has given up
	db.puts.add(t)
	defer db.puts.remove(t)
	if err := db.queues.tickets.enter(ctx); err != nil {
		return db.wrapError("ticket", err)
	}
	defer db.queues.tickets.leave()
	batch := db.puts.listFrom(t)
	if batch == nil {
		return nil // an earlier caller has stored it
	}
	err := db.runWrite(ctx, "ticket", func(ctx context.Context, tx *sql.Tx) error {
		batch = db.puts.listFrom(t)
		return db.putTickets(ctx, tx, batch...)
	})
	if err == nil {
		db.puts.remove(batch...)
	}
	return err
}

// ExchangeTicket takes a ticket, and puts those that replace derives from its value, in one transaction. replace may run
// again. Only the database is used, so after any error the caller must use Tickets.
func (f *Fallback) ExchangeTicket(ctx context.Context, old bridge.Secret, replace func([]byte) ([]*persist.Ticket, error)) error {
	hash := f.crypt.hash(old)
	f.mu.Lock()
	holdsNewer := time.Now().Before(f.unstored[hash].at)
	f.mu.Unlock()
	if holdsNewer || f.cfg.Down() {
		return bridge.Errorf(bridge.Unavailable, "the database is unavailable")
	}
	var next []*persist.Ticket
	exchange := func(ctx context.Context, tx *sql.Tx) error {
		value, err := f.takeTicket(ctx, tx, hash)
		if err != nil {
			return err
		}
		if next, err = replace(value); err != nil {
			return callerError{err}
		}
		return f.putTickets(ctx, tx, next...)
	}
	if err := f.runQuery(ctx, func(ctx context.Context) error { return f.writeTx(ctx, "ticket", exchange) }); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.deleteUnstored(copyPrefix + hash)
	for _, t := range next {
		f.deleteUnstored(f.crypt.hash(t.Secret))
	}
	return nil
}

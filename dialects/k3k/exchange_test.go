package k3k_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

// countingStore counts the transactions that write tickets.
type countingStore struct {
	*store.Fallback
	writes atomic.Int64
}

type countedTickets struct {
	persist.Tickets
	writes *atomic.Int64
}

func (s *countingStore) Tickets() persist.Tickets {
	return countedTickets{s.Fallback.Tickets(), &s.writes}
}

func (s *countingStore) ExchangeTicket(ctx context.Context, old bridge.Secret, replace func([]byte) ([]*persist.Ticket, error)) error {
	s.writes.Add(1)
	return s.Fallback.ExchangeTicket(ctx, old, replace)
}

func (s countedTickets) Put(ctx context.Context, kind persist.TicketKind, ticket bridge.Secret, value []byte, expires time.Time) error {
	s.writes.Add(1)
	return s.Tickets.Put(ctx, kind, ticket, value, expires)
}

func (s countedTickets) Take(ctx context.Context, ticket bridge.Secret) ([]byte, error) {
	s.writes.Add(1)
	return s.Tickets.Take(ctx, ticket)
}

func TestReturnWritesAsOftenAsAJoin(t *testing.T) {
	counted := new(countingStore)
	withPreparedPlanner(t, func(p *planner, db *store.DB) {
		counted.Fallback = store.NewFallback(db, store.FallbackConfig{Down: func() bool { return false }, Peers: func() []store.Peer { return nil }})
		p.Env.Store = counted
	}, func(p *planner) {
		place, err := p.rest("ann").Meet(p.t.Context(), "Board", "")
		must(p.t, err)
		s := &site{planner: p, Place: place}
		s.admits(s.asUser("ann"))
		counted.writes.Store(0)
		gus := s.admits(s.asGuest(s.Invite, fields{}))
		gus.drop()
		join := counted.writes.Swap(0)
		back := s.admits(s.resume(gus.resumption), `"join_success","id":"`+gus.id)
		back.drop()
		if got := counted.writes.Load(); got != 4 || join != 4 {
			p.t.Errorf("with the disconnection, a join takes %d writes and a return %d, want 4", join, got)
		}
		s.resume(back.resumption) // its response is lost
		s.admits(s.resume(back.resumption), `"join_success","id":"`+gus.id)
		s.admits(s.resume(back.resumption), `!"join_success","id":"`+gus.id)
	})
}

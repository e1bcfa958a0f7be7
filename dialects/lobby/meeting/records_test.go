package meeting

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects"
)

// countingStore counts the writes of tickets, which take 20 ms, and the reads of whole records.
type countingStore struct {
	persist.Store
	writes, records atomic.Int64
}

type countedTickets struct {
	persist.Tickets
	count *atomic.Int64
}

type countedRecords struct {
	bridge.Checkpoints
	count *atomic.Int64
}

func (s *countingStore) Tickets() persist.Tickets {
	return countedTickets{s.Store.Tickets(), &s.writes}
}

func (s *countingStore) Checkpoints() bridge.Checkpoints {
	return countedRecords{s.Store.Checkpoints(), &s.records}
}

func (s countedTickets) Put(ctx context.Context, kind persist.TicketKind, ticket bridge.Secret, value []byte, expires time.Time) error {
	s.count.Add(1)
	bridge.Sleep(ctx, 20*time.Millisecond)
	return s.Tickets.Put(ctx, kind, ticket, value, expires)
}

func (s countedTickets) Take(ctx context.Context, ticket bridge.Secret) ([]byte, error) {
	s.count.Add(1)
	return s.Tickets.Take(ctx, ticket)
}

func (s countedRecords) Read(ctx context.Context, room bridge.RoomID) (bridge.RoomRecord, error) {
	s.count.Add(1)
	return s.Checkpoints.Read(ctx, room)
}

// cutGuests starts a meeting, and closes the connections of its ten guests.
func (w world) cutGuests() (host *page, guests []*page, store *countingStore) {
	store = &countingStore{Store: w.Env.Store.(persist.Store)}
	w.server.Env.Store, w.server.Env.Returns = store, dialects.NewReturns(1)
	w.T.Cleanup(func() { bridge.Sleep(context.Background(), time.Second) }) // for the writes of the last connections
	host = w.join()
	for range 10 {
		guests = append(guests, w.join(fields{"create": false}))
	}
	for _, p := range guests {
		p.ws.Close()
	}
	synctest.Wait()
	return host, guests, store
}

func TestCostOfReturns(t *testing.T) {
	for away, records := range map[time.Duration]int64{0: 0, time.Minute: 1} {
		t.Run(away.String(), func(t *testing.T) {
			inWorld(t, func(t *testing.T, w world) {
				_, guests, store := w.cutGuests()
				time.Sleep(away) // virtual time
				for i, p := range guests {
					if back := p.reconnect(); back.Self.ID != p.Self.ID || back.Resumed != (away == 0) {
						t.Errorf("guest %d is back as %v; resumed: %t", i, back.Self.ID, back.Resumed)
					}
				}
				if store.writes.Load() != 10 || store.records.Load() != records {
					t.Errorf("%d writes and %d reads of the record, want 10 and %d", store.writes.Load(), store.records.Load(), records)
				}
			})
		})
	}
}

func TestSharedRecordHidesNoDecision(t *testing.T) {
	for request, reason := range map[string]string{"kick": "kicked", "ban": "banned", "end": "closed"} {
		t.Run(request, func(t *testing.T) {
			inWorld(t, func(t *testing.T, w world) {
				host, guests, _ := w.cutGuests()
				w.server.readRecord(t.Context(), "r", recordLife)
				host.expect("", request, guests[0].asTarget())
				guests[0].reconnect().receives("ended", reason)
			})
		})
	}
}

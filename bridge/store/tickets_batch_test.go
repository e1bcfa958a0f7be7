package store_test

import (
	"context"
	"fmt"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/store"
)

func TestConcurrentTicketsShareAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := open(t, "sqlite:"+t.TempDir()+"/db")
		before := db.CountCommits()
		var writers sync.WaitGroup
		writers.Go(func() {
			db.Atomically(t.Context(), func(ctx context.Context) error {
				bridge.Sleep(ctx, 2*time.Second)
				return nil
			})
		})
		impatient, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		for i := range 200 {
			synctest.Wait()
			writers.Go(func() {
				ctx, ticket := []context.Context{impatient, t.Context()}[i%2], bridge.Secret(fmt.Sprint(i))
				err := db.Tickets().Put(ctx, persist.TicketSession, ticket, []byte(ticket), time.Now().Add(time.Hour))
				bridge.Sleep(t.Context(), time.Minute)
				value, _ := db.Tickets().Get(t.Context(), ticket)
				if want := ctx.Err() == nil; (err == nil) != want || (bridge.Secret(value) == ticket) != want {
					t.Errorf("ticket %d: %q after %v", i, value, err)
				}
			})
		}
		writers.Wait()
		same(t, db.CountCommits()-before, uint64(2))
	})
}

func TestExchangeTicket(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		ctx, until := t.Context(), time.Now().Add(time.Hour)
		f := store.NewFallback(db, store.FallbackConfig{Down: func() bool { return false }, Peers: func() []store.Peer { return nil }})
		ok(t, f.Tickets().Put(ctx, persist.TicketSession, "old", []byte("claims"), until))
		f.CopyTicket("old", []byte("claims"), time.Hour)
		exchange := func(failure error) error {
			return f.ExchangeTicket(ctx, "old", func(v []byte) ([]*persist.Ticket, error) {
				return []*persist.Ticket{{Kind: persist.TicketSession, Secret: "a", Expires: until}, {Kind: persist.TicketSession, Secret: "b", Value: v, Expires: until}}, failure
			})
		}
		before := db.CountCommits()
		same(t, exchange(io.EOF) != nil, true)
		ok(t, exchange(nil))
		fails(t, bridge.NotFound, exchange(nil))
		same(t, db.CountCommits()-before, uint64(1))
		same(t, string(must(f.Tickets().Get(ctx, "b"))(t)), "claims")
		ok(t, db.Close())
		_, err := f.Tickets().Take(ctx, "old")
		fails(t, bridge.Internal, err) // the copy is gone too
	})
}

func TestBacklogOfReadsIsNoOutage(t *testing.T) {
	for lastResponse, want := range map[time.Duration]bool{1500 * time.Millisecond: true, 100 * time.Millisecond: false} {
		synctest.Test(t, func(t *testing.T) {
			db := open(t, "sqlite:"+t.TempDir()+"/db")
			ok(t, db.HoldReaders(t.Context(), func() {
				time.AfterFunc(lastResponse, db.RecordRead)
				check, cancel := context.WithTimeout(t.Context(), 2*time.Second)
				defer cancel()
				if err := db.CheckHealth(check, true); (err == nil) != want {
					t.Errorf("with the last response after %v: %v", lastResponse, err)
				}
			}))
		})
	}
}

func TestReadsDoNotHideHangingWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := open(t, "sqlite:"+t.TempDir()+"/db")
		ok(t, db.Atomically(t.Context(), func(context.Context) error {
			time.AfterFunc(1500*time.Millisecond, db.RecordRead)
			check, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			fails(t, bridge.Unavailable, db.CheckHealth(check, true))
			return nil
		}))
		ok(t, db.HoldReaders(t.Context(), func() { // as hanging writes hold PostgreSQL's connections
			time.AfterFunc(1500*time.Millisecond, db.RecordRead)
			check, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			same(t, db.CheckHealth(check, true) != nil, true)
		}))
		ok(t, db.CheckHealth(t.Context(), true))
	})
}

func TestLackOfCPUTimeIsNoOutage(t *testing.T) {
	for latency, want := range map[time.Duration]int{10 * time.Millisecond: 0, time.Second: 5} {
		synctest.Test(t, func(t *testing.T) {
			db := open(t, "sqlite:"+t.TempDir()+"/db")
			db.SetSchedulerLatency(latency)
			ok(t, db.CheckHealth(t.Context(), true))
			ok(t, db.HoldReaders(t.Context(), func() {
				for i := range 8 {
					check, cancel := context.WithTimeout(t.Context(), 2*time.Second)
					same(t, db.CheckHealth(check, true) == nil, i < want)
					cancel()
				}
			}))
		})
	}
}

func TestLackOfCPUTimeDoesNotHideHangingWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := open(t, "sqlite:"+t.TempDir()+"/db")
		db.SetSchedulerLatency(time.Second)
		ok(t, db.CheckHealth(t.Context(), true))
		time.Sleep(time.Second) // virtual time
		ok(t, db.Atomically(t.Context(), func(context.Context) error {
			for i := range 6 {
				check, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
				same(t, db.CheckHealth(check, i == 0) == nil, i < 5)
				cancel()
			}
			return nil
		}))
	})
}

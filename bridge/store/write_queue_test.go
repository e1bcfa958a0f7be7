package store_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/persist"
)

// Each transaction takes a second, as on an overloaded host, and each meeting always has events to store.
func TestWebhooksDoNotStarveOtherWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := open(t, "sqlite:"+t.TempDir()+"/db")
		var meetings sync.WaitGroup
		defer meetings.Wait()
		for i := range 20 {
			meetings.Go(func() {
				for range 2 {
					if _, err := db.Webhooks().Update(t.Context(), bridge.RoomID(fmt.Sprint(i)), "", func(*persist.ReportedRoom) error {
						time.Sleep(time.Second) // virtual time
						return nil
					}); err != nil {
						t.Errorf("meeting %d: %v", i, err)
					}
				}
			})
		}
		for range 10 {
			synctest.Wait()
			start := time.Now()
			if err := db.Tickets().Put(t.Context(), persist.TicketSession, "join", []byte("x"), start.Add(time.Hour)); err != nil || time.Since(start) > time.Second {
				t.Errorf("a join's write took %v: %v", time.Since(start), err)
			}
		}
	})
}

func TestWritesRunInOrderOfArrival(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db := open(t, "sqlite:"+t.TempDir()+"/db")
		var writers sync.WaitGroup
		var order []int
		for i := range 12 {
			writers.Go(func() {
				db.DialIns().Put(t.Context(), "room", func(*persist.DialIn, bool) error {
					order = append(order, i)
					time.Sleep(time.Second) // virtual time
					return nil
				})
			})
			synctest.Wait()
		}
		if writers.Wait(); len(order) != 12 || !slices.IsSorted(order) || db.Stats().Waited != 11 {
			t.Errorf("order %v, %+v", order, db.Stats())
		}
	})
}

func TestBusyDatabaseIsUsable(t *testing.T) {
	for perWrite, want := range map[time.Duration]bool{700 * time.Millisecond: true, 3 * time.Second: false} {
		synctest.Test(t, func(t *testing.T) {
			db := open(t, "sqlite:"+t.TempDir()+"/db")
			var writers sync.WaitGroup
			defer writers.Wait()
			for range 4 {
				writers.Go(func() {
					db.Atomically(t.Context(), func(context.Context) error {
						time.Sleep(perWrite) // virtual time
						return nil
					})
				})
			}
			synctest.Wait()
			check, cancel := context.WithTimeout(t.Context(), 2*time.Second)
			defer cancel()
			if err := db.CheckHealth(check, true); (err == nil) != want {
				t.Errorf("behind writes of %v each: %v", perWrite, err)
			}
		})
	}
}

package store_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/schedule"
	"dragoman/bridge/schedule/mailed"
	"dragoman/bridge/store"
)

// The schedule relies on the lock that a transaction takes by storing a ticket.
func TestOneOfConcurrentCreationsIsRecorded(t *testing.T) {
	forEachDB(t, func(t *testing.T, db *store.DB) {
		service := schedule.New(mailed.Env{Store: db})
		for id := range 10 {
			var requests sync.WaitGroup
			var recorded atomic.Int32
			for _, room := range []bridge.RoomID{"a", "b", "c", "d"} {
				requests.Go(func() {
					err := db.Atomically(t.Context(), func(ctx context.Context) error {
						return service.RecordCreation(ctx, schedule.Actor{}, fmt.Sprint(id), schedule.Creation{Room: room})
					})
					if err == nil {
						recorded.Add(1)
					} else {
						fails(t, bridge.Exists, err)
					}
				})
			}
			requests.Wait()
			same(t, recorded.Load(), int32(1))
		}
	})
}

package bridge_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

func TestListChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, ctx := bridge.NewLocal(bridge.LocalConfig{}), t.Context()
		defer l.Close(ctx)
		var last bridge.RoomChanges
		check := func(err error, since uint64, partial bool, rooms int, ended ...bridge.RoomID) {
			t.Helper()
			synctest.Wait()
			if err == nil {
				last, err = l.ListChanges(ctx, since)
			}
			if err != nil || last.Partial != partial || len(last.Rooms) != rooms || !slices.Equal(last.Ended, ended) {
				t.Fatalf("got %+v, %v", last, err)
			}
		}
		check(l.Create(ctx, bridge.Spec{ID: "kept", Keep: true}), 0, false, 1)
		first := last.Version
		check(l.Create(ctx, bridge.Spec{ID: "unused"}), last.Version, true, 1)
		check(nil, last.Version, true, 0)
		time.Sleep(bridge.DefaultNeverJoined) // virtual time
		check(nil, last.Version, true, 0, "unused")
		check(nil, last.Version+1, false, 1)

		s, err := l.Join(ctx, bridge.ServiceRequest("kept", "test"))
		check(err, last.Version, true, 0)
		for i := range 8200 { // more than the index logs
			if err := s.Do(ctx, bridge.SetMax{Max: i + 1}); err != nil {
				t.Fatal(err)
			}
			_, err := s.Drain(ctx)
			check(err, last.Version, true, 1)
		}
		check(nil, first, false, 1)
	})
}

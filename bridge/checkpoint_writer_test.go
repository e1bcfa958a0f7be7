package bridge_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

// slowCheckpoints delays each write.
type slowCheckpoints struct {
	*memoryCheckpoints
	delay time.Duration
}

func (s slowCheckpoints) Replace(ctx context.Context, room bridge.RoomID, rec bridge.RoomRecord, expires time.Time) (int64, error) {
	if !bridge.Sleep(ctx, s.delay) {
		return 0, bridge.Errorf(bridge.Unavailable, "the database did not answer in time")
	}
	return s.memoryCheckpoints.Replace(ctx, room, rec, expires)
}

func TestSlowCheckpointIsStored(t *testing.T) {
	for name, closes := range map[string]bool{"running room": false, "closed room": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := slowCheckpoints{&memoryCheckpoints{}, 10 * time.Second}
				l := newLocal(t, bridge.LocalConfig{Checkpoints: store})
				expectCode(t, l.Create(t.Context(), bridge.Spec{ID: "room", Keep: true}), 0)
				host, _ := moderate(t, l)
				if closes {
					expectCode(t, host.Do(t.Context(), bridge.CloseRoom{}), 0)
				}
				after(30 * time.Second)
				expectCode(t, joinError(t, startRoom(t, store.afterCrash(), true), userAt("eve", "192.0.2.9")), bridge.Banned)
			})
		})
	}
}

func TestHangingCheckpointDelaysCommandsAndShutdownBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := newLocal(t, bridge.LocalConfig{Checkpoints: slowCheckpoints{&memoryCheckpoints{}, time.Hour}})
		expectCode(t, l.Create(t.Context(), bridge.Spec{ID: "room"}), 0)
		start := time.Now()
		moderate(t, l)
		equal(t, "three commands", time.Since(start), 3*time.Second)
		expectCode(t, joinError(t, l, userAt("eve", "192.0.2.9")), bridge.Banned)
		start = time.Now()
		expectCode(t, l.Close(t.Context()), 0)
		equal(t, "the running write and the last one", time.Since(start), 4*time.Second)
	})
}

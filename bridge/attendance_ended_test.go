package bridge_test

import (
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
)

func TestReconnectDoesNotEnterTheNextMeeting(t *testing.T) {
	for _, keep := range []bool{false, true} {
		for _, restarts := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				store := &memoryCheckpoints{}
				rooms := newLocal(t, bridge.LocalConfig{Checkpoints: store})
				request := func(name string) bridge.JoinRequest {
					return bridge.JoinRequest{Room: "room", Create: &bridge.Spec{Keep: keep}, ID: bridge.NewParticipantID(), Name: name}
				}
				pause := func() {
					time.Sleep(14 * time.Hour) // virtual time
					if restarts {
						store = store.afterCrash()
						rooms = newLocal(t, bridge.LocalConfig{Checkpoints: store})
					}
				}
				sleeper := request("Sam")
				lost := mustJoin(t, rooms, sleeper)
				sleeper.Reconnects = lost.At.Self.Joined
				host := mustJoin(t, rooms, request("Mo"))
				lost.Leave(t.Context(), bridge.ByLoss)
				expectCode(t, host.Do(t.Context(), bridge.CloseRoom{}), 0)
				pause()

				next := mustJoin(t, rooms, request("Nora"))
				if _, err := rooms.Join(t.Context(), sleeper); !bridge.HasMissedEnd(err) {
					t.Fatalf("keep %t, restart %t: the reconnection returned %v", keep, restarts, err)
				}
				if !bridge.WasEnded(t.Context(), rooms, next, sleeper.Reconnects) || bridge.WasEnded(t.Context(), rooms, next, next.At.Self.Joined) {
					t.Errorf("keep %t, restart %t: WasEnded is wrong", keep, restarts)
				}

				// The user's own join works, and so does its return after an outage that the room's meeting has not outlasted.
				sleeper.Reconnects = time.Time{}
				lost = mustJoin(t, rooms, sleeper)
				sleeper.Reconnects = lost.At.Self.Joined
				lost.Leave(t.Context(), bridge.ByLoss)
				next.Leave(t.Context(), bridge.ByLoss)
				pause()
				mustJoin(t, rooms, sleeper)
			})
		}
	}
}

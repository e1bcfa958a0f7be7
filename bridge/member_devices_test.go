package bridge_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
)

// inSpeakingClass calls test with a stored room, in which 30 guests have live microphones.
func inSpeakingClass(t *testing.T, test func(t *testing.T, store *bridgetest.Checkpoints, host *bridge.Session, guests []*bridge.Session)) {
	synctest.Test(t, func(t *testing.T) {
		store := &bridgetest.Checkpoints{}
		rooms := newLocal(t, bridge.LocalConfig{Checkpoints: store})
		expectCode(t, rooms.Create(t.Context(), bridge.Spec{ID: "class", Keep: true, Settings: bridge.Settings{Default: bridge.Speaker}}), 0)
		var guests []*bridge.Session
		for i := range 30 {
			s, err := rooms.Join(t.Context(), bridge.JoinRequest{Room: "class", Name: fmt.Sprint("Guest ", i), Shows: bridge.KeepsHand | bridge.ObeysMute})
			expectCode(t, err, 0)
			expectCode(t, s.Do(t.Context(), bridge.Publish{Publication: bridge.Publication{ID: bridge.NewPublicationID(), Audio: bridge.Live}}), 0)
			guests = append(guests, s)
		}
		host, err := rooms.Join(t.Context(), bridge.ServiceRequest("class", "test"))
		expectCode(t, err, 0)
		time.Sleep(5 * time.Second) // virtual time
		test(t, store, host, guests)
	})
}

func TestUndoableMutesShareOneLaterWrite(t *testing.T) {
	inSpeakingClass(t, func(t *testing.T, store *bridgetest.Checkpoints, host *bridge.Session, guests []*bridge.Session) {
		expect := func(want bridge.Devices, step func(guest *bridge.Session)) {
			t.Helper()
			start, before := time.Now(), store.Writes.Load()
			for _, s := range guests {
				step(s)
			}
			took := time.Since(start)
			time.Sleep(time.Second + bridgetest.WriteTime) // virtual time
			synctest.Wait()
			if writes := store.Writes.Load() - before; took > 0 || writes != 1 {
				t.Errorf("the responses took %s, with %d writes; want no delay and one write", took, writes)
			}
			for _, s := range guests {
				if got := store.FindAttendance("class", s.At.Self.ID).Stay.TurnedOff; got != want {
					t.Fatalf("the store has the devices %b of %s, want %b", got, s.At.Self.Name, want)
				}
			}
		}
		expect(bridge.DeviceOf(bridge.Camera, bridge.Audio), func(s *bridge.Session) {
			expectCode(t, host.Do(t.Context(), bridge.Mute{Targets: []bridge.ParticipantID{s.At.Self.ID}, Once: true}), 0)
		})
		expect(0, func(s *bridge.Session) {
			_, _ = s.Drain(t.Context())
			s.ConfirmOff(t.Context(), s.TurnedOff())
		})
	})
}

// The meeting view's Mute all is a series of two commands for each guest.
func TestMuteAllWritesOnce(t *testing.T) {
	inSpeakingClass(t, func(t *testing.T, store *bridgetest.Checkpoints, host *bridge.Session, guests []*bridge.Session) {
		writes, bytes := store.Writes.Load(), store.Bytes.Load()
		var series bridge.Series
		for _, s := range guests {
			target := []bridge.ParticipantID{s.At.Self.ID}
			expectCode(t, host.Do(series.Bind(t.Context()), bridge.Mute{Targets: target, Once: true}), 0)
			expectCode(t, host.Do(series.Bind(t.Context()), bridge.Mute{Targets: target, Enforce: true}), 0)
		}
		expectCode(t, series.Wait(), 0)
		time.Sleep(5 * time.Second) // virtual time
		writes, bytes = store.Writes.Load()-writes, store.Bytes.Load()-bytes
		t.Logf("%d bytes", bytes)
		if writes != 1 {
			t.Errorf("%d writes, want 1", writes)
		}
	})
}

func TestForcedMuteIsStoredBeforeItsResponse(t *testing.T) {
	inSpeakingClass(t, func(t *testing.T, store *bridgetest.Checkpoints, host *bridge.Session, guests []*bridge.Session) {
		id := guests[0].At.Self.ID
		for _, c := range []bridge.Mute{{Once: true}, {Force: true}, {Off: true}} {
			c.Targets = []bridge.ParticipantID{id}
			expectCode(t, host.Do(t.Context(), c), 0)
			if isStored := store.FindAttendance("class", id).Mutes != 0; isStored != c.Force {
				t.Errorf("after %+v, the store has a forced mute: %t", c, isStored)
			}
		}
	})
}

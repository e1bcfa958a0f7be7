package bridge

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestBurstOfJoinsWakesTheReaderRarely(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, wakeups, events := NewOutbox(0, nil), 0, 0
		read := func(after time.Duration) {
			time.Sleep(after) // virtual time
			synctest.Wait()
			select {
			case <-o.Ready():
				all, _ := o.Drain()
				wakeups, events = wakeups+1, events+len(all)
			default:
			}
		}
		for range 600 {
			o.Push(Joined{})
			read(15 * time.Millisecond)
		}
		if wakeups > 100 {
			t.Errorf("600 joins caused %d wakeups", wakeups)
		}
		o.Push(Talking{})
		if read(0); events != 601 {
			t.Errorf("%d of 601 events were read after one that cannot wait", events)
		}
		o.Push(Left{})
		if read(rosterDelay); events != 602 {
			t.Error("the last event of the burst was not delivered")
		}
		o.Push(Joined{})
		if read(0); events != 603 {
			t.Error("a join after the burst was delayed")
		}
	})
}

func TestLostConnectionsArePacedLikeJoins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, wakeups := NewOutbox(0, nil), 0
		for i := range 500 {
			o.Push(Changed{P: Participant{ID: NewParticipantID(), Away: i%2 == 0}, Changes: PresenceChanged})
			select {
			case <-o.Ready():
				_, _ = o.Drain()
				wakeups++
			default:
			}
		}
		if wakeups < rosterBurst || wakeups > 70 {
			t.Errorf("500 losses and returns caused %d wakeups", wakeups)
		}
	})
}

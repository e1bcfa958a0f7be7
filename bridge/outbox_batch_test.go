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

func TestSlowReturnsPrecedeTheirAnnouncements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLocal(LocalConfig{})
		defer l.Close(t.Context())
		join := func() *Session {
			s, err := l.Join(t.Context(), JoinRequest{Room: "lecture", Create: &Spec{}})
			if err != nil {
				t.Fatal(err)
			}
			return s
		}
		reader, wake := join(), make(chan struct{}, 1)
		reader.WakeBy(wake)
		read := func(after time.Duration) (events []Event) {
			time.Sleep(after) // virtual time
			synctest.Wait()
			select {
			case <-wake:
				events, _ = reader.Drain(t.Context())
			default:
			}
			return events
		}
		var tokens []ResumeToken
		for range 2 * rosterBurst {
			tokens = append(tokens, join().Detach(t.Context(), time.Minute))
		}
		resume := func(token ResumeToken) {
			if _, err := l.Resume(t.Context(), token); err != nil {
				t.Fatal(err)
			}
		}
		read(10 * time.Second)
		for i, token := range tokens[:rosterBurst] {
			if resume(token); len(read(3*rosterGap)) > 0 {
				t.Fatalf("return %d has woken the reader, although many clients have yet to return", i)
			}
		}
		join()
		if n := len(read(0)); n != rosterBurst+1 {
			t.Errorf("a join has delivered %d events, want itself and the %d returns", n, rosterBurst)
		}
		for _, token := range tokens[rosterBurst:] {
			resume(token)
		}
		if n := len(read(presenceDelay)); n != rosterBurst {
			t.Errorf("%d of the last %d returns were delivered", n, rosterBurst)
		}
	})
}

func TestRosterEventsHaveOnlyTheHardLimit(t *testing.T) {
	for want, e := range map[int]Event{burst * DefaultOutbox: Joined{}, DefaultOutbox + 100: Said{}} {
		synctest.Test(t, func(t *testing.T) {
			o, accepted := NewOutbox(0, nil), 0
			for ; o.Push(e); accepted++ {
				time.Sleep(LagTimeout / 100) // virtual time
			}
			if accepted != want {
				t.Errorf("the reader was dropped after %d of %T, want %d", accepted, e, want)
			}
		})
	}
}

func TestMoveRepeatsNoParticipantOfOtherGroups(t *testing.T) {
	stays, renamed := Participant{ID: NewParticipantID()}, Participant{ID: NewParticipantID()}
	was := Snapshot{Elsewhere: []Participant{stays, renamed}}
	renamed.Name = "Ann"
	var last Elsewhere
	for _, e := range diffViews(was, Snapshot{Elsewhere: []Participant{stays, renamed}}) {
		if e, ok := e.(Elsewhere); ok {
			if last = e; e.P.ID == stays.ID {
				t.Errorf("an unchanged participant is sent again: %+v", e)
			}
		}
	}
	if last.Gone || last.P.Name != "Ann" {
		t.Errorf("the changed participant ends as %+v", last)
	}
}

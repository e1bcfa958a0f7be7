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

// cutLecture is a room in which 128 clients have lost their connections. The reader is the first to return.
type cutLecture struct {
	*testing.T
	local  *Local
	reader *Session
	wake   chan struct{}
	tokens []ResumeToken
}

func inCutLecture(t *testing.T, reader Kind, test func(*cutLecture)) {
	synctest.Test(t, func(t *testing.T) {
		c := &cutLecture{T: t, local: NewLocal(LocalConfig{}), wake: make(chan struct{}, 1)}
		defer c.local.Close(t.Context())
		c.tokens = append(c.tokens, c.join(reader).Detach(t.Context(), time.Hour))
		for range 2 * rosterBurst {
			c.tokens = append(c.tokens, c.join(Guest).Detach(t.Context(), time.Hour))
		}
		time.Sleep(10 * time.Second) // virtual time
		c.reader = c.resumeNext()
		c.reader.WakeBy(c.wake)
		c.read(0)
		test(c)
	})
}

func (c *cutLecture) join(kind Kind) *Session {
	s, err := c.local.Join(c.Context(), JoinRequest{Room: "lecture", Kind: kind, Create: &Spec{}})
	if err != nil {
		c.Fatal(err)
	}
	return s
}

func (c *cutLecture) resumeNext() *Session {
	s, err := c.local.Resume(c.Context(), c.tokens[0])
	if err != nil {
		c.Fatal(err)
	}
	c.tokens = c.tokens[1:]
	return s
}

// read returns the number of events for which the reader has been woken.
func (c *cutLecture) read(after time.Duration) int {
	time.Sleep(after) // virtual time
	synctest.Wait()
	select {
	case <-c.wake:
		events, _ := c.reader.Drain(c.Context())
		return len(events)
	default:
		return 0
	}
}

func TestSlowReturnsPrecedeTheirAnnouncements(t *testing.T) {
	inCutLecture(t, Guest, func(c *cutLecture) {
		for i := range rosterBurst {
			if c.resumeNext(); c.read(3*rosterGap) > 0 {
				c.Fatalf("return %d has woken the reader, although many clients have yet to return", i)
			}
		}
		c.join(Guest)
		if n := c.read(0); n != rosterBurst+1 {
			c.Errorf("a join has delivered %d events, want itself and the %d returns", n, rosterBurst)
		}
		for range rosterBurst {
			c.resumeNext()
		}
		if n := c.read(presenceDelay); n != rosterBurst {
			c.Errorf("%d of the last %d returns were delivered", n, rosterBurst)
		}
	})
}

func TestReturnIsAnnouncedWhileOthersStayAway(t *testing.T) {
	for reader, wait := range map[Kind]time.Duration{Recorder: 0, Service: 0, Federated: 0, Person: maxReturnsWait} {
		inCutLecture(t, reader, func(c *cutLecture) {
			if c.resumeNext(); c.read(wait) != 1 {
				c.Errorf("a reader of the kind %v has not received the return after %v", reader, wait)
			}
		})
	}
}

func TestConnectedClientAwaitsNoReturns(t *testing.T) {
	inCutLecture(t, Guest, func(c *cutLecture) {
		c.reader.WakeBy(make(chan struct{}, 1))
		c.reader = c.join(Guest)
		c.reader.WakeBy(c.wake)
		c.read(0)
		if c.resumeNext(); c.read(0) != 1 {
			c.Error("a client that has not lost its connection has not received a return")
		}
	})
}

func TestOwnPresenceAwaitsNoReturns(t *testing.T) {
	inCutLecture(t, Guest, func(c *cutLecture) {
		if err := c.reader.Away(c.Context(), true, time.Minute); err != nil || c.read(0) != 1 {
			c.Errorf("the reader has not received its own change; error: %v", err)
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

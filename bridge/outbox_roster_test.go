package bridge

import (
	"testing"
	"testing/synctest"
)

func TestOnlyAnObjectionInterruptsABurstOfAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := NewOutbox(0, nil)
		for range rosterBurst {
			o.Push(Joined{})
			<-o.Ready()
			_, _ = o.Drain()
		}
		p := Participant{ID: NewParticipantID(), Consent: ConsentYes}
		for _, e := range []Event{Elsewhere{}, Changed{P: p, Changes: HandChanged}, Changed{P: p, Changes: ConsentChanged}} {
			o.Push(e)
			expectSame(t, "wakeups in the burst", len(o.Ready()), 0)
		}
		p.Consent = ConsentNo
		o.Push(Changed{P: p, Changes: ConsentChanged}) // merges into the delayed event
		expectSame(t, "wakeups after the objection", len(o.Ready()), 1)
	})
}

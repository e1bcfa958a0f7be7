package bridge

import (
	"reflect"
	"testing"
	"testing/synctest"
	"time"
)

func ready(o *Outbox) bool {
	select {
	case <-o.Ready():
		return true
	default:
		return false
	}
}

func expect(t *testing.T, o *Outbox, code Code, want ...Event) {
	t.Helper()
	have, err := o.Drain()
	if CodeOf(err) != code {
		t.Errorf("drained with %v, want code %v", err, code)
	}
	if len(have) != len(want) || len(want) > 0 && !reflect.DeepEqual(have, want) {
		t.Errorf("drained\n%+v, want\n%+v", have, want)
	}
}

func TestOutboxMerges(t *testing.T) {
	o := NewOutbox(4, nil)
	a, b := Participant{ID: NewParticipantID()}, Participant{ID: NewParticipantID()}
	renamed := a
	renamed.Name = "new"
	o.Push(Changed{P: a, Changes: HandChanged})
	o.Push(Talking{ID: b.ID, On: true})
	o.Push(ChatCleared{})
	o.Push(Changed{P: renamed, Changes: NameChanged, By: b.ID})
	o.Push(Talking{ID: b.ID})
	o.Push(Talking{ID: a.ID})
	expect(t, o, 0, ChatCleared{}, Changed{P: renamed, Changes: HandChanged | NameChanged, By: b.ID}, Talking{ID: b.ID}, Talking{ID: a.ID})
	o.Push(Talking{ID: b.ID, On: true}) // not merged, because the earlier event was drained
	expect(t, o, 0, Talking{ID: b.ID, On: true})
	if n := o.count.merged.Load(); n != 2 {
		t.Errorf("merged %d", n)
	}
}

func TestOutboxTakesNothingAfterTheLastEvent(t *testing.T) {
	for _, last := range []Event{Kicked{Reason: RevokedReason}, Ended{Reason: ByShutdown}, Relocated{}} {
		o := NewOutbox(4, nil)
		for _, e := range []Event{last, ChatCleared{}, Ended{Reason: ByMove}} {
			if !o.Push(e) {
				t.Errorf("%T after %T is refused as for a slow reader", e, last)
			}
		}
		o.End(Errorf(Closed, "closed"))
		expect(t, o, Closed, last)
	}
}

func TestRestartSupersedesALastEvent(t *testing.T) {
	o := NewOutbox(4, nil)
	o.Push(Kicked{})
	if err := o.Restart(); err != nil {
		t.Fatal(err)
	}
	o.Push(ChatCleared{})
	expect(t, o, 0, ChatCleared{})
}

func TestMergedMuteIsNotTheOwners(t *testing.T) {
	o := NewOutbox(0, nil)
	owner, moderator := NewParticipantID(), NewParticipantID()
	muted := Publication{Owner: owner, Audio: Muted}
	withCodec := Publication{Owner: owner, Audio: Muted, AudioCodec: Codec{Name: "opus"}}
	o.Push(PublicationChanged{Pub: muted, By: moderator})
	o.Push(PublicationChanged{Pub: withCodec, By: owner})
	expect(t, o, 0, PublicationChanged{Pub: withCodec})

	unmute := PublicationChanged{Pub: Publication{Owner: owner, Audio: Live}, By: owner}
	o.Push(PublicationChanged{Pub: muted, By: moderator})
	o.Push(unmute)
	expect(t, o, 0, unmute)
}

// A merged Changed event is never delivered before the Joined of its participant.
func TestOutboxKeepsMembershipOrder(t *testing.T) {
	o := NewOutbox(0, nil)
	p := Participant{ID: NewParticipantID()}
	o.Push(Changed{P: p})
	o.Push(Left{P: p})
	o.Push(Joined{P: p})
	o.Push(Changed{P: p})
	expect(t, o, 0, Left{P: p}, Joined{P: p}, Changed{P: p})
}

// Frequent state changes do not grow the outbox beyond its bound.
func TestOutboxStaysSmall(t *testing.T) {
	o := NewOutbox(4, nil)
	a, b := NewParticipantID(), NewParticipantID()
	o.Push(ChatCleared{})
	for i := range 1000 {
		o.Push(Talking{ID: a, On: i%2 == 0})
		o.Push(Talking{ID: b, On: i%2 == 0})
	}
	if n := len(o.events); n > 8 {
		t.Errorf("the outbox uses %d entries, want at most 8", n)
	}
	expect(t, o, 0, ChatCleared{}, Talking{ID: a}, Talking{ID: b})
}

// A burst of events does not count as a slow reader, but reading nothing for LagTimeout does.
func TestOutboxTakesBursts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := NewOutbox(0, nil)
		crowd := func() {
			for range 2 * DefaultOutbox {
				if !o.Push(Said{}) {
					t.Fatal("a burst was treated as a slow reader")
				}
			}
		}
		for range 3 {
			crowd()
			<-time.After(LagTimeout - 1)
			if events, err := o.Drain(); err != nil || len(events) != 2*DefaultOutbox {
				t.Fatalf("%d events, %v", len(events), err)
			}
		}
		crowd()
		<-time.After(LagTimeout)
		if o.Push(Said{}) {
			t.Error("a reader that does not drain was not dropped")
		}
	})
	o := NewOutbox(2, nil)
	n := 0
	for o.Push(Said{Text: string(make([]byte, MaxText))}) {
		n++
	}
	if n < 2 || n > burst+1 {
		t.Errorf("%d long messages are held", n)
	}
}

// The bytes that are queued for a client that does not read are bounded, not only the events.
func TestOutboxBoundsBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, message, queued := NewOutbox(16, nil), Said{Text: string(make([]byte, MaxText))}, 0
		for o.Push(message) {
			queued += MaxText
		}
		if queued < maxBurstBytes/2 || queued > maxBurstBytes+MaxText {
			t.Errorf("%d MiB are queued, want about %d", queued>>20, maxBurstBytes>>20)
		}
	})
}

func TestOutboxOverflows(t *testing.T) { synctest.Test(t, overflows) }

func overflows(t *testing.T) {
	o := NewOutbox(2, nil)
	if !o.Push(ChatCleared{}) || !o.Push(Ending{}) {
		t.Fatal("the outbox refused an event before it was full")
	}
	if !o.Push(Ending{}) {
		t.Fatal("the full outbox refused an event that can be merged")
	}
	if !ready(o) {
		t.Error("not signalled")
	}
	o.Push(ChatCleared{})
	<-time.After(LagTimeout)
	for _, e := range []Event{ChatCleared{}, ChatCleared{}, Ending{}} {
		if o.Push(e) {
			t.Errorf("the full outbox accepted %T", e)
		}
	}
	if !ready(o) {
		t.Error("the end is not signalled")
	}
	o.End(Errorf(Closed, "too late"))
	expect(t, o, Lagged, ChatCleared{}, Ending{}, ChatCleared{})
	expect(t, o, Lagged)
	if n := o.count.lagged.Load(); n != 1 {
		t.Errorf("lagged %d", n)
	}
}

func TestOutboxSignalsOnce(t *testing.T) {
	shared := make(chan struct{}, 1)
	a, b := NewOutbox(0, shared), NewOutbox(0, shared)
	a.Push(ChatCleared{})
	b.Push(ChatCleared{})
	b.Push(ChatCleared{})
	if !ready(a) || ready(b) {
		t.Error("want exactly one signal on the shared channel")
	}
	expect(t, a, 0, ChatCleared{})
	expect(t, b, 0, ChatCleared{}, ChatCleared{})
	b.Push(ChatCleared{})
	if !ready(a) {
		t.Error("not signalled again")
	}
	own := make(chan struct{}, 1)
	b.setWakeChannel(own)
	if !ready(b) || ready(a) {
		t.Error("the new channel is not signalled")
	}
	expect(t, b, 0, ChatCleared{})
	b.setWakeChannel(own)
	if ready(b) {
		t.Error("the empty outbox was signalled")
	}
	b.End(Errorf(Closed, "x"))
	b.setWakeChannel(shared)
	if !ready(b) {
		t.Error("the end is not signalled")
	}
	expect(t, b, Closed)
}

func TestOutboxRestarts(t *testing.T) {
	o := NewOutbox(0, nil)
	id := NewPeerID()
	o.Push(ChatCleared{})
	o.Push(PeerChanged{Peer: id, State: PeerConnected})
	o.Push(PeerMessage{Peer: id})
	o.Push(PeerHeard{})
	o.Push(PeerSilence{})
	o.Push(Ending{})
	if err := o.Restart(); err != nil {
		t.Fatal(err)
	}
	if old := o.takeDiscarded(); !reflect.DeepEqual(old, []Event{ChatCleared{}, Ending{}}) {
		t.Errorf("outdated %+v", old)
	}
	if old := o.takeDiscarded(); len(old) != 0 {
		t.Errorf("outdated twice: %+v", old)
	}
	o.Push(PeerChanged{Peer: id, State: PeerFailed}) // still merged
	o.Push(ChatCleared{})
	expect(t, o, 0, PeerMessage{Peer: id}, PeerHeard{}, PeerSilence{}, PeerChanged{Peer: id, State: PeerFailed}, ChatCleared{})
	o.End(Errorf(Closed, "x"))
	if CodeOf(o.Restart()) != Closed {
		t.Error("restarted after the end")
	}
}

// Events of different types never share a key. Otherwise one would replace the other.
func TestEventKeys(t *testing.T) {
	of := map[string]Event{}
	for _, e := range allEvents() {
		k := e.key()
		if other, taken := of[k]; k != "" && taken {
			t.Errorf("%T and %T have the same key", e, other)
		}
		of[k] = e
	}
	a, b := NewParticipantID(), NewParticipantID()
	if (TypingNow{From: a, To: b}).key() == (TypingNow{From: b, To: a}).key() {
		t.Error("TypingNow has the same key for both directions")
	}
	if (SeenBy{By: a, Scope: "x"}).key() == (SeenBy{By: a, Scope: "y"}).key() {
		t.Error("SeenBy has the same key for different scopes")
	}
}

func allEvents() []Event {
	return []Event{
		RoomChanged{},
		Ending{},
		Recording{},
		Ended{},
		Relocated{},
		Joined{},
		Left{},
		Knocked{},
		Admitted{},
		Entered{},
		Changed{},
		HandsLowered{},
		Published{},
		PublicationChanged{},
		Unpublished{},
		Talking{},
		Quality{},
		Wanted{},
		Unplayable{},
		Said{},
		ChatCleared{},
		ChatGap{},
		SeenBy{},
		TypingNow{},
		Data{},
		DocChanged{},
		Kicked{},
		MuteAsked{},
		Invited{},
		PeerCandidate{},
		PeerChanged{},
		PeerNegotiate{},
		PeerTrack{},
		PeerStarved{},
		PeerPath{},
		PeerChannel{},
		PeerMessage{},
		PeerHeard{},
		PeerSilence{},
	}
}

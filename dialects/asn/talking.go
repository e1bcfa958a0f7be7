package asn

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/asn/rose"
)

// talkersInterval is the minimum time between two asnPartyTalking events: at most five per second (PROTOCOL.md
// 12).
const talkersInterval = 200 * time.Millisecond

// talkEndDelay delays the end of talking. The engine reports it after 500 ms of silence, and clients expect it
// after one second (PROTOCOL.md 12).
const talkEndDelay = 500 * time.Millisecond

// talkerList is the list of current talkers. Audio levels are unknown, so the most recent talker is first.
type talkerList struct {
	t           *membership
	pendingEnds map[bridge.ParticipantID]func() // cancels the delayed end of a party's talking
	ids         []bridge.ParticipantID
	lastSent    []bridge.ParticipantID
	last        time.Time // when the list was last sent
	wait        func()    // cancels the delayed event; nil: none is pending
}

func (k *talkerList) start(id bridge.ParticipantID) {
	k.cancelPendingEnd(id)
	k.ids = slices.Insert(slices.DeleteFunc(k.ids, func(o bridge.ParticipantID) bool { return o == id }), 0, id)
}

func (k *talkerList) cancelPendingEnd(id bridge.ParticipantID) {
	if back := k.pendingEnds[id]; back != nil {
		back()
		delete(k.pendingEnds, id)
	}
}

// onTalking handles a start or an end of talking. A muted party stops without delay.
func (t *membership) onTalking(_ context.Context, e bridge.Talking) error {
	m := t.findMember(e.ID)
	switch {
	case m == nil:
		return nil
	case !e.On && m.audible() && !t.s.disconnected:
		t.talk.cancelPendingEnd(e.ID)
		t.talk.pendingEnds[e.ID] = t.after(talkEndDelay, func(context.Context) error { return t.talk.end(e.ID) })
		return nil
	case !e.On:
		return t.talk.end(e.ID)
	}
	t.talk.start(e.ID)
	return t.talk.sendIfChanged()
}

func (k *talkerList) end(id bridge.ParticipantID) error {
	k.cancelPendingEnd(id)
	k.ids = slices.DeleteFunc(k.ids, func(o bridge.ParticipantID) bool { return o == id })
	return k.sendIfChanged()
}

// sendIfChanged sends the list if the set of talkers has changed, at most once per talkersInterval.
func (k *talkerList) sendIfChanged() error {
	if sameSet(k.ids, k.lastSent) || k.wait != nil || k.t.s.disconnected {
		return nil
	}
	if rest := talkersInterval - time.Since(k.last); rest > 0 {
		k.wait = k.t.after(rest, func(context.Context) error {
			k.wait = nil
			return k.sendIfChanged()
		})
		return nil
	}
	k.lastSent, k.last = slices.Clone(k.ids), time.Now()
	a := &rose.PartyTalkingArgument{RoomID: string(k.t.room.ID), PartyIDs: []string{}}
	for _, id := range k.ids {
		a.PartyIDs = append(a.PartyIDs, id.String())
	}
	return k.t.sendEvent(rose.OpPartyTalking, a)
}

func (k *talkerList) stop() {
	for id := range k.pendingEnds {
		k.cancelPendingEnd(id)
	}
	if k.wait != nil {
		k.wait()
		k.wait = nil
	}
}

func sameSet(a, b []bridge.ParticipantID) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(id bridge.ParticipantID) bool { return !slices.Contains(b, id) })
}

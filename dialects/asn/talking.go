package asn

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/asn/rose"
)

// talkGap is the shortest time between two lists of talkers: at most five a second
// (PROTOCOL.md 12).
const talkGap = 200 * time.Millisecond

// hushTime delays the end of talking: the engine reports it after half a second of quiet, and
// clients expect it after a whole one (PROTOCOL.md 12).
const hushTime = 500 * time.Millisecond

// talking is the list of current talkers. Loudness is unknown, so the latest to start is first.
type talking struct {
	t    *seat
	hush map[bridge.ParticipantID]func() // cancels the delayed end of a party's talking
	ids  []bridge.ParticipantID
	told []bridge.ParticipantID
	last time.Time // when it was told
	wait func()    // cancels the delayed event; nil: none is pending
}

func (k *talking) start(id bridge.ParticipantID) {
	k.unhush(id)
	k.ids = slices.Insert(slices.DeleteFunc(k.ids, func(o bridge.ParticipantID) bool { return o == id }), 0, id)
}

func (k *talking) unhush(id bridge.ParticipantID) {
	if back := k.hush[id]; back != nil {
		back()
		delete(k.hush, id)
	}
}

// talks handles a start or an end of talking. A muted party stops without delay.
func (t *seat) talks(_ context.Context, e bridge.Talking) error {
	m := t.find(e.ID)
	switch {
	case m == nil:
		return nil
	case !e.On && m.audible() && !t.s.gone:
		t.talk.unhush(e.ID)
		t.talk.hush[e.ID] = t.after(hushTime, func(context.Context) error { return t.talk.end(e.ID) })
		return nil
	case !e.On:
		return t.talk.end(e.ID)
	}
	t.talk.start(e.ID)
	return t.talk.tell()
}

func (k *talking) end(id bridge.ParticipantID) error {
	k.unhush(id)
	k.ids = slices.DeleteFunc(k.ids, func(o bridge.ParticipantID) bool { return o == id })
	return k.tell()
}

// tell tells the list if the set has changed, now or when it is time.
func (k *talking) tell() error {
	if sameSet(k.ids, k.told) || k.wait != nil || k.t.s.gone {
		return nil
	}
	if rest := talkGap - time.Since(k.last); rest > 0 {
		k.wait = k.t.after(rest, func(context.Context) error {
			k.wait = nil
			return k.tell()
		})
		return nil
	}
	k.told, k.last = slices.Clone(k.ids), time.Now()
	a := &rose.PartyTalkingArgument{RoomID: string(k.t.room.ID), PartyIDs: []string{}}
	for _, id := range k.ids {
		a.PartyIDs = append(a.PartyIDs, id.String())
	}
	return k.t.tell(rose.OpPartyTalking, a)
}

func (k *talking) stop() {
	for id := range k.hush {
		k.unhush(id)
	}
	if k.wait != nil {
		k.wait()
		k.wait = nil
	}
}

func sameSet(a, b []bridge.ParticipantID) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(id bridge.ParticipantID) bool { return !slices.Contains(b, id) })
}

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
	membership  *membership
	pendingEnds map[bridge.ParticipantID]func() // cancels the delayed end of a party's talking
	ids         []bridge.ParticipantID
	lastSent    []bridge.ParticipantID
	last        time.Time // when the list was last sent
	wait        func()    // cancels the delayed event; nil: none is pending
}

func (l *talkerList) start(id bridge.ParticipantID) {
	l.cancelPendingEnd(id)
	l.ids = slices.Insert(slices.DeleteFunc(l.ids, func(o bridge.ParticipantID) bool { return o == id }), 0, id)
}

func (l *talkerList) cancelPendingEnd(id bridge.ParticipantID) {
	if back := l.pendingEnds[id]; back != nil {
		back()
		delete(l.pendingEnds, id)
	}
}

// onTalking handles a start or an end of talking. A muted party stops without delay.
func (ms *membership) onTalking(_ context.Context, e bridge.Talking) error {
	m := ms.findMember(e.ID)
	switch {
	case m == nil:
		return nil
	case !e.On && m.audible() && !ms.handler.disconnected:
		ms.talk.cancelPendingEnd(e.ID)
		ms.talk.pendingEnds[e.ID] = ms.after(talkEndDelay, func(context.Context) error { return ms.talk.end(e.ID) })
		return nil
	case !e.On:
		return ms.talk.end(e.ID)
	}
	ms.talk.start(e.ID)
	return ms.talk.sendIfChanged()
}

func (l *talkerList) end(id bridge.ParticipantID) error {
	l.cancelPendingEnd(id)
	l.ids = slices.DeleteFunc(l.ids, func(o bridge.ParticipantID) bool { return o == id })
	return l.sendIfChanged()
}

// sendIfChanged sends the list if the set of talkers has changed, at most once per talkersInterval.
func (l *talkerList) sendIfChanged() error {
	if sameSet(l.ids, l.lastSent) || l.wait != nil || l.membership.handler.disconnected {
		return nil
	}
	if rest := talkersInterval - time.Since(l.last); rest > 0 {
		l.wait = l.membership.after(rest, func(context.Context) error {
			l.wait = nil
			return l.sendIfChanged()
		})
		return nil
	}
	l.lastSent, l.last = slices.Clone(l.ids), time.Now()
	a := &rose.PartyTalkingArgument{RoomID: string(l.membership.room.ID), PartyIDs: []string{}}
	for _, id := range l.ids {
		a.PartyIDs = append(a.PartyIDs, id.String())
	}
	return l.membership.sendEvent(rose.OpPartyTalking, a)
}

func (l *talkerList) stop() {
	for id := range l.pendingEnds {
		l.cancelPendingEnd(id)
	}
	if l.wait != nil {
		l.wait()
		l.wait = nil
	}
}

func sameSet(a, b []bridge.ParticipantID) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(id bridge.ParticipantID) bool { return !slices.Contains(b, id) })
}

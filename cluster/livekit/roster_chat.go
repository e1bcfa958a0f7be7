package livekit

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
)

// LiveKit announces participants who publish nothing up to three seconds after they join.
const (
	earlyTime = 5 * time.Second
	maxEarly  = 256
)

// earlyChat is a message that waits until LiveKit has announced its author and the puppets of its recipients.
type earlyChat struct {
	chat
	recipient bridge.ParticipantID // zero: the whole room
	at        time.Time
}

// handleChat forwards a message from LiveKit to a local participant or, if the recipient is zero, to the room.
func (r *roster) handleChat(c chat, recipient bridge.ParticipantID) {
	ignored := c.notice || r.looped[c.from]
	if ignored || recipient.IsZero() && !r.recordPublicChat(c) {
		return
	}
	now := time.Now()
	c.guarded = c.guarded || r.conn != nil && r.isRemoteGuarded()
	if len(r.early) >= maxEarly {
		r.deliverChat(r.early[0])
		r.early = slices.Delete(r.early, 0, 1)
	}
	r.early = append(r.early, earlyChat{c, recipient, now})
	r.sync(now)
}

// recordPublicChat reports whether a message is new. At the start of a federation, it also arrives through each puppet.
func (r *roster) recordPublicChat(c chat) bool {
	id := messageID(r.server.Name, c.from, c.key+"/"+c.text)
	if slices.Contains(r.recent, id) {
		return false
	}
	r.recent = append(r.recent[max(0, len(r.recent)-maxEarly):], id)
	return true
}

// deliverEarlyChat delivers the messages that need not wait any longer.
func (r *roster) deliverEarlyChat(now time.Time) {
	authorTime := earlyTime
	if !r.isConnected() {
		authorTime = sayTime
	}
	r.early = slices.DeleteFunc(r.early, func(e earlyChat) bool {
		connecting := e.recipient.IsZero() && slices.ContainsFunc(r.except, func(id bridge.ParticipantID) bool {
			l := r.locals[id]
			return !l.refused && !l.since.After(e.at) && now.Sub(l.since) < earlyTime
		})
		if connecting || r.members[e.from] == nil && now.Sub(e.at) < authorTime {
			return false
		}
		r.deliverChat(e)
		return true
	})
}

// deliverChat posts a message as its author, and notifies the author of a failure.
func (r *roster) deliverChat(e earlyChat) {
	m := r.members[e.from]
	switch {
	case m == nil && !r.looped[e.from]:
		r.count.dropped.Add(1)
		return
	case m == nil || !m.isInside(): // it has received noticeRefused
		return
	case r.applyForeignAnswer(m, e.text):
		return
	}
	say := bridge.Say{ID: messageID(r.server.Name, e.from, e.key), Text: e.text, Except: r.except}
	if !e.recipient.IsZero() {
		say = bridge.Say{ID: messageID(r.server.Name, e.from, e.key+"/"+e.recipient.String()), To: e.recipient, Text: e.text}
	} else if e.guarded {
		say = say.Unstored()
	}
	ctx, cancel := context.WithTimeout(r.ctx, commandTimeout)
	defer cancel()
	if err := m.session.Do(ctx, say); err != nil {
		r.notifyRemote(bridge.NewNotice(noticeLostChat, "reason", err), m)
		return
	}
	r.count.chats.Add(1)
}

// applyForeignAnswer handles a /consent that must get no reply, and reports whether the text is one. Either a Dragoman
// passes on an answer that it has confirmed itself, or the answer is meant for another server's recording.
func (r *roster) applyForeignAnswer(m *remoteMember, text string) bool {
	answer, isCommand := m.session.ChatConsent(text)
	fromDragoman := m.info.isPuppet() || r.conn != nil && isDragoman(r.conn)
	passedOn := fromDragoman && (text == bridge.ChatConsentYes || text == bridge.ChatConsentNo)
	isAsked := r.view.needsConsent() || r.view.stream() != 0
	recordsElsewhere := r.view.info.Recording && !isAsked
	if !isCommand || !passedOn && !recordsElsewhere {
		return false
	}
	if answer == bridge.ConsentNo || answer == bridge.ConsentYes && isAsked {
		scope := bridge.ForAnnounced
		if !r.view.needsConsent() {
			scope = bridge.ForStream
		}
		r.do(m, bridge.SetConsent{Consent: answer, Scope: scope})
	}
	return true
}

package bridge

import (
	"cmp"
	"slices"
	"time"
)

// This file finds the messages that a reconnecting client has missed (DECISIONS.md 50).

// ChatPosition is a place in a room's public chat. The JSON form is the stored form.
type ChatPosition struct {
	At     Stamp  `json:"at"`               // a whole microsecond, which is the resolution of the store
	Number uint64 `json:"number,omitempty"` // orders the messages of one microsecond; see Said.Number
}

func positionAt(at Stamp, number uint64) ChatPosition {
	return ChatPosition{At: at - at%Stamp(time.Microsecond), Number: number}
}

func positionOf(s Said) ChatPosition { return positionAt(stampOf(s.At), s.Number) }

func (p ChatPosition) isZero() bool { return p == ChatPosition{} }

func (p ChatPosition) isAfter(other ChatPosition) bool {
	return cmp.Or(cmp.Compare(p.At, other.At), cmp.Compare(p.Number, other.Number)) > 0
}

// Max returns the later of two positions.
func (p ChatPosition) Max(other ChatPosition) ChatPosition {
	if p.isAfter(other) {
		return p
	}
	return other
}

// nextMessageTime returns Said.At for a new message.
func (r *room) nextMessageTime() time.Time {
	return max(r.chat.boundary, r.decided.Cleared).notBefore(time.Now())
}

// chatPosition returns the position between the past and the future messages.
func (r *room) chatPosition() ChatPosition {
	return positionAt(stampOf(r.nextMessageTime()), r.chat.count)
}

// ConfirmChat is the command by which a session reports the messages that its client has received. It requires no permission.
type ConfirmChat struct {
	Public  ChatPosition // may be zero
	Private []MessageRef // the messages with Said.Tracked
}

// MessageRef identifies a message and its sender.
type MessageRef struct {
	ID   MessageID
	From ParticipantID // zero unless the message is private
}

func refOf(s Said) MessageRef {
	if s.To.IsZero() {
		return MessageRef{ID: s.ID}
	}
	return MessageRef{ID: s.ID, From: s.From}
}

// ChatConfirmed notifies the session of a private message's sender that the recipient has received it. Dialects do not
// receive it.
type ChatConfirmed struct{ ID MessageID }

func (ChatConfirmed) key() string { return "" }

func (c ConfirmChat) apply(r *room, m *member) error {
	if !c.Public.isZero() {
		m.confirmPublic(c.Public)
	}
	if r.chat.unread.has(m.ID) {
		r.chat.unread.scheduleReview()
	}
	for _, ref := range c.Private {
		r.unconfirmed.confirm(ref.ID, m.ID)
		if sender := r.members.byID[ref.From]; sender != nil {
			r.sendTo(sender, ChatConfirmed{ID: ref.ID})
		}
	}
	return nil
}

func (m *member) confirmPublic(until ChatPosition) {
	stay := &m.attendance.Stay
	stay.Confirmed = stay.Confirmed.Max(until)
	stay.Interrupted = ChatPosition{}
}

// skipUnsureChat confirms the messages whose confirmation a restart may have lost, if the client would show them twice.
// It reports whether another participant has sent one of them during the stay.
func (r *room) skipUnsureChat(m *member) (skipped bool) {
	stay := &m.attendance.Stay
	if !m.Shows.Has(AppendsChat) || !stay.Interrupted.isAfter(stay.Confirmed) {
		return false
	}
	since := cmp.Or(stay.Confirmed, stay.From)
	skipped = slices.ContainsFunc(r.chat.listUnconfirmed(*stay), func(s Said) bool {
		p := positionOf(s)
		return s.From != m.ID && p.isAfter(since) && !p.isAfter(stay.Interrupted)
	})
	stay.Confirmed = stay.Interrupted
	return skipped
}

// listMissedChat returns the messages that a member may read and has not confirmed.
func (r *room) listMissedChat(m *member) (missed []Said) {
	if m.In.IsZero() {
		missed = r.chat.listUnconfirmed(m.attendance.Stay)
	}
	held := r.unconfirmed.listFor(m.ID)
	isHeld := idsOf(held)
	missed = append(held, slices.DeleteFunc(missed, func(s Said) bool { return isHeld[s.ID] })...)
	slices.SortStableFunc(missed, compareTimes)
	return missed
}

// listUnconfirmed returns the messages after stay.Confirmed: those of the stay, and those that any newcomer gets.
func (c *chatLog) listUnconfirmed(stay Stay) (missed []Said) {
	for _, s := range c.stored {
		if positionOf(s).isAfter(stay.Confirmed) {
			missed = append(missed, s)
		}
	}
	if stay.From.isZero() {
		return missed
	}
	isListed, from := idsOf(missed), stay.From.Max(stay.Confirmed)
	for _, s := range c.recent.messages {
		isForAll := s.Seq != 0 // an edge's copy also has the messages with Say.Except
		if isForAll && positionOf(s).isAfter(from) && !isListed[s.ID] {
			missed = append(missed, s)
		}
	}
	slices.SortStableFunc(missed, func(a, b Said) int { return cmp.Or(compareTimes(a, b), cmp.Compare(a.Number, b.Number)) })
	return missed
}

// hasGapFor reports whether an unconfirmed message of a stay was evicted from both the recent and the stored messages.
func (c *chatLog) hasGapFor(stay Stay) bool {
	_, evictedUntil := c.recent.summarize()
	if stay.From.isZero() || evictedUntil.IsZero() {
		return false
	}
	from := stay.From.Max(stay.Confirmed).Max(stay.Interrupted)
	isStored := len(c.stored) > 0 && (!positionOf(c.stored[0]).isAfter(from) || c.stored[0].Number == from.Number+1)
	return positionAt(stampOf(evictedUntil), 0).isAfter(from) && !isStored
}

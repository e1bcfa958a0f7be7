package bridge

import (
	"context"
	"slices"
	"strings"
	"time"
)

// This file has a session's side of the delivery of chat: it confirms the messages that its client has received, passes
// on those that the client has missed, and reports the client's own private messages that no recipient confirms.

const (
	// DeliveryTimeout is how long a private message may be unconfirmed before its sender gets NoticeUnconfirmed.
	DeliveryTimeout = 20 * time.Second
	// confirmTimeout keeps a failover from blocking the client's connection. The next confirmation repeats a failed one.
	confirmTimeout = time.Second
	// largeChat is the number of participants above which the periodic ping confirms public messages. A ping for each
	// message would cost more than the message.
	largeChat = 100
	// maxTracked limits each of a session's lists of private messages. The sender of a further one gets the notice.
	maxTracked = 1024
	// maxExcerpt is the number of bytes by which the notice identifies a message.
	maxExcerpt = 40
)

// The kinds of notices about the delivery of chat.
const (
	NoticeUnconfirmed NoticeKind = "notice.chat.unconfirmed"
	NoticeMissedChat  NoticeKind = "notice.chat.missed"
	NoticeUnsureChat  NoticeKind = "notice.chat.unsure"
)

// delivery is used only by the session's goroutine.
type delivery struct {
	drained chatReceipt // passed to the dialect
	marked  chatReceipt // see Session.MarkChat
	sent    []sentMessage
	timer   *time.Timer // wakes the session when sent[0] is overdue; may be nil
	inGroup GroupID     // the group whose messages the dialect is reading
	members int         // the other participants in that room
}

// chatReceipt lists the messages that a session has yet to confirm.
type chatReceipt struct {
	main, group ChatPosition
	private     []MessageRef
}

func (c *chatReceipt) isEmpty() bool {
	return c.main.isZero() && c.group.isZero() && len(c.private) == 0
}

func (c *chatReceipt) add(other chatReceipt) {
	c.main = c.main.Max(other.main)
	c.group = c.group.Max(other.group)
	c.private = append(c.private, other.private...)
	c.private = c.private[max(0, len(c.private)-maxTracked):]
}

// sentMessage is a private message of the client that awaits ChatConfirmed.
type sentMessage struct {
	id      MessageID
	excerpt string
	due     time.Time
}

// NeedsChatConfirmation reports whether the client's connection should confirm the drained messages without delay.
func (s *Session) NeedsChatConfirmation() bool {
	st := s.state
	if !s.ConfirmsChatByPong() || !st.heldBy(s) || st.delivery.drained.isEmpty() {
		return false
	}
	return len(st.delivery.drained.private) > 0 || st.shows.Has(AppendsChat) || st.delivery.members <= largeChat
}

// MarkChat selects the messages of the snapshot and of all drained events for ConfirmChat, and reports whether there are
// any. Call it when they have been written to the client.
func (s *Session) MarkChat() bool {
	if !s.state.heldBy(s) {
		return false
	}
	d := &s.state.delivery
	d.marked.add(d.drained)
	d.drained = chatReceipt{}
	return !d.marked.isEmpty()
}

// ConfirmChat reports that the client has received the messages up to the last MarkChat; see ConfirmsChat.
func (s *Session) ConfirmChat(ctx context.Context) {
	if !s.state.heldBy(s) || s.state.delivery.marked.isEmpty() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), confirmTimeout)
	defer cancel()
	marked := &s.state.delivery.marked
	confirm := func(room Link, public ChatPosition) bool {
		isNeeded := room != nil && (!public.isZero() || len(marked.private) > 0)
		return !isNeeded || CodeOf(room.Do(ctx, ConfirmChat{Public: public, Private: marked.private})) != Unavailable
	}
	home, group := s.state.links()
	if confirm(group, marked.group) && confirm(home, marked.main) {
		*marked = chatReceipt{}
	}
}

// applyReturn prepares the snapshot of a join, a resumption or an admission, and returns the events that must follow it.
func (st *sessionState) applyReturn(at Snapshot) (_ Snapshot, missed []Event) {
	back := at.Return
	at.Return = nil
	if back != nil && st.shows.Has(AppendsChat) {
		at.Chat = nil
	}
	st.noteSnapshot(at)
	if back == nil {
		return at, nil
	}
	if back.Gap {
		st.local.ReportChatGap(st.room)
		missed = append(missed, NewNotice(NoticeMissedChat).Event(st.self))
	} else if back.Withheld {
		missed = append(missed, NewNotice(NoticeUnsureChat).Event(st.self))
	}
	if st.shows.Has(ChatOnChannel) {
		at.Chat = st.missedAsHistory(back.Missed)
		back = &Return{Sent: back.Sent}
	}
	isInHistory := idsOf(at.Chat)
	for _, said := range back.Missed {
		if !isInHistory[said.ID] {
			missed = append(missed, said)
		} else if said.Tracked {
			st.noteReceived(said)
		}
	}
	for _, said := range back.Sent {
		st.trackSent(said)
	}
	return at, missed
}

// startDelivery is applyReturn for a new connection, which has received nothing yet.
func (st *sessionState) startDelivery(at Snapshot) Snapshot {
	st.delivery.drained = chatReceipt{}
	st.delivery.marked = chatReceipt{}
	at, missed := st.applyReturn(at)
	st.pending = append(missed, st.pending...)
	if len(missed)+len(st.delivery.sent) > 0 {
		st.wake()
	}
	return at
}

// holdUnconfirmed sends HoldChat before a move, which would end the client's claim to the messages of its room.
func (st *sessionState) holdUnconfirmed(ctx context.Context) {
	d := &st.delivery
	if !st.shows.Has(ConfirmsChat) || d.drained.isEmpty() && d.marked.isEmpty() {
		return
	}
	view, _, err := st.retakeView(ctx)
	if err != nil || view.Return == nil {
		return // the move reports the error
	}
	held := slices.DeleteFunc(view.Return.Missed, func(s Said) bool { return s.From == st.self })
	if len(held) == 0 || st.home.Do(ctx, HoldChat{Messages: held}) != nil {
		return
	}
	for _, said := range held {
		d.drained.add(chatReceipt{private: []MessageRef{refOf(said)}})
	}
}

// mergeReturns adds the messages that the main room holds to the Return of a breakout group. Either may be nil.
func mergeReturns(group Snapshot, main *Return) *Return {
	if main == nil {
		return group.Return
	}
	merged := Return{Missed: group.Chat}
	if group.Return != nil {
		merged = *group.Return
	}
	isHeld := idsOf(main.Missed)
	merged.Missed = slices.Concat(main.Missed, slices.DeleteFunc(slices.Clone(merged.Missed), func(s Said) bool { return isHeld[s.ID] }))
	merged.Sent = slices.Concat(main.Sent, merged.Sent)
	return &merged
}

// trackDelivery records the messages among drained events, and adds those that an admitted client has missed.
func (st *sessionState) trackDelivery(events []Event) []Event {
	for i := 0; i < len(events); i++ {
		switch e := events[i].(type) {
		case Said:
			st.noteReceived(e)
		case Joined:
			st.delivery.members++
		case Left:
			st.delivery.members--
		case Entered, SessionMoved:
			events = st.followSnapshot(events, i)
		}
	}
	return events
}

// addOverdueNotices puts the notices first, because the events may end the session.
func (st *sessionState) addOverdueNotices(events []Event, detached bool) []Event {
	if detached || len(st.delivery.sent) == 0 {
		return events
	}
	due := time.Now()
	if reasonOfEnd(events, nil) == ByShutdown { // the room may not survive
		due = due.Add(DeliveryTimeout)
	}
	return append(st.takeOverdue(due), events...)
}

// followSnapshot handles the snapshot in events[i]. Like mapSnapshot, it needs a large stack frame.
//
//go:noinline
func (st *sessionState) followSnapshot(events []Event, i int) []Event {
	switch e := events[i].(type) {
	case Entered:
		at, missed := st.applyReturn(e.At)
		events[i] = Entered{At: at}
		return slices.Insert(events, i+1, missed...)
	case SessionMoved:
		e.At.Return = nil
		events[i] = e
		st.noteSnapshot(e.At)
	}
	return events
}

func (st *sessionState) noteSnapshot(at Snapshot) {
	d := &st.delivery
	if d.inGroup != at.Group.ID {
		d.drained.group = ChatPosition{}
		d.marked.group = ChatPosition{}
	}
	d.inGroup = at.Group.ID
	d.members = len(at.Participants)
	if n := len(at.Chat); n > 0 {
		st.noteReceived(at.Chat[n-1])
	}
}

func (st *sessionState) noteReceived(said Said) {
	d := &st.delivery
	switch {
	case !st.shows.Has(ConfirmsChat):
	case said.Tracked && said.From != st.self:
		d.drained.add(chatReceipt{private: []MessageRef{refOf(said)}})
		if said.Number != 0 { // after HoldChat, the main room's history may also have it
			d.drained.add(chatReceipt{main: positionOf(said)})
		}
	case said.Number == 0:
	case d.inGroup.IsZero():
		d.drained.add(chatReceipt{main: positionOf(said)})
	default:
		d.drained.add(chatReceipt{group: positionOf(said)})
	}
}

// trackSent starts the wait for the confirmation of a message, if it is a private one of this client.
func (st *sessionState) trackSent(said Said) {
	d := &st.delivery
	isOwn := said.Tracked && said.From == st.self && !said.To.IsZero()
	if !isOwn || slices.ContainsFunc(d.sent, func(s sentMessage) bool { return s.id == said.ID }) {
		return
	}
	excerpt := strings.Clone(Truncate(said.Text, maxExcerpt))
	if excerpt != said.Text {
		excerpt += "…"
	}
	d.sent = append(d.sent, sentMessage{id: said.ID, excerpt: excerpt, due: time.Now().Add(DeliveryTimeout)})
}

// takeConfirmation follows the client's own private messages in any of its rooms. It reports whether the event is a
// ChatConfirmed.
func (st *sessionState) takeConfirmation(e Event) bool {
	switch e := e.(type) {
	case Said:
		st.trackSent(e)
	case ChatConfirmed:
		st.delivery.sent = slices.DeleteFunc(st.delivery.sent, func(s sentMessage) bool { return s.id == e.ID })
		return true
	}
	return false
}

// takeOverdue returns a notice for each private message that is overdue at the given time, and schedules the next call.
func (st *sessionState) takeOverdue(now time.Time) (notices []Event) {
	d := &st.delivery
	for len(d.sent) > maxTracked || len(d.sent) > 0 && !d.sent[0].due.After(now) {
		notices = append(notices, NewNotice(NoticeUnconfirmed, "text", Quote(d.sent[0].excerpt)).Event(st.self))
		d.sent = d.sent[1:]
		st.local.count.unconfirmed.Add(1)
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	d.stopTimer()
	if len(d.sent) > 0 && !st.over {
		d.timer = time.AfterFunc(time.Until(d.sent[0].due), st.wake)
	}
	return notices
}

// stopTimer needs the session's mutex.
func (d *delivery) stopTimer() {
	if d.timer != nil {
		d.timer.Stop()
	}
}

package bridge

import (
	"slices"
	"time"
)

// This file hides earlier chat from guests who had to be admitted (DECISIONS.md 44).

// ChatLimit is the part of the public chat that a person may read. The zero value allows all of it. The JSON form is the
// stored form.
type ChatLimit struct {
	From Stamp `json:"from"` // the latest admission
	// The person also keeps the messages of its previous stay.
	PriorFrom  Stamp `json:"prior_from,omitempty"`
	PriorUntil Stamp `json:"prior_until,omitempty"`
}

func (l ChatLimit) hidesTime(t time.Time) bool {
	at := stampOf(t)
	wasPresent := l.PriorFrom <= at && at < l.PriorUntil
	return l.From != 0 && at < l.From && !wasPresent
}

func (l ChatLimit) hides(s Said) bool { return s.To.IsZero() && s.Group == "" && l.hidesTime(s.At) }

// ShareChat is the command that sets Info.ChatShared. Sharing also sends the earlier messages to the guests who are
// present. It requires Managing.
type ShareChat struct{ On bool }

// ChatRevealed ends the ChatLimit of a session, which converts the messages that it has hidden to Said events. Dialects
// do not receive it.
type ChatRevealed struct{ Chat []Said }

func (ChatRevealed) key() string { return "" }

func (c ShareChat) apply(r *room, m *member) error {
	if err := m.checkPermission(Managing); err != nil {
		return err
	}
	r.current.ChatShared = decide(r, c.On)
	r.applyMeetingDecisions(m.actorID())
	return nil
}

// readsAllChat reports whether a member is a moderator or a signed-in invitee. The grant of the latter names its holder,
// unlike a code that any account could present.
func (m *member) readsAllChat() bool {
	isPersonal := m.grant.Invitee != "" || m.grant.Holder != "" && !m.grant.Waits
	isSignedIn := !m.attendance.isGuest() && !m.IsRemote()
	return m.Role == Moderator || isPersonal && isSignedIn
}

// nextChatLimit returns the limit of a waiting member that is being admitted.
func (r *room) nextChatLimit(m *member) ChatLimit {
	if !r.spec.HidesEarlierChat || r.current.ChatShared.Value || m.readsAllChat() {
		return ChatLimit{}
	}
	next, a := ChatLimit{From: r.chat.drawBoundary()}, &m.attendance
	if a.ReadUntil > a.Chat.From {
		next.PriorFrom, next.PriorUntil = a.Chat.From, a.ReadUntil
	}
	return next
}

// endReading records up to when a member that leaves the room has received the chat.
func (r *room) endReading(m *member) {
	if r.spec.HidesEarlierChat && m.isInside() {
		m.attendance.ReadUntil = r.chat.drawBoundary()
	}
}

// inheritChatLimit gives a joining member the limit of its person.
func (r *room) inheritChatLimit(m *member, past []earlier) {
	if !r.spec.HidesEarlierChat || m.readsAllChat() {
		return
	}
	a := &m.attendance
	var admitted Stamp // the person may also wait under another grant
	for _, o := range past {
		if o.match == samePerson && o.Decided.Admitted >= admitted {
			a.Chat, a.ReadUntil, admitted = o.Chat, o.ReadUntil, o.Decided.Admitted
		}
	}
	r.applyChatLimit(m)
}

// applyChatLimit passes the limit of an attendance on to the session of a member that is about to get a snapshot.
func (r *room) applyChatLimit(m *member) {
	if r.current.ChatShared.Value && !m.waiting {
		m.attendance.Chat = ChatLimit{}
	}
	m.Chat = m.attendance.Chat
	r.chat.boundary.advance(m.Chat.From)
}

// restoreChatLimit gives a member from another instance of the room the later of its node's limit and its attendance's.
func (r *room) restoreChatLimit(m *member) {
	if m.Chat.From > m.attendance.Chat.From {
		m.attendance.Chat = m.Chat
	}
	r.applyChatLimit(m)
}

// revealChat ends the limits of the matching members that are inside.
func (r *room) revealChat(match func(*member) bool) {
	isLimited := func(m *member) bool { return m.Chat != ChatLimit{} && !m.waiting && match(m) }
	if !slices.ContainsFunc(r.members.order, isLimited) {
		return
	}
	r.broadcastIf(ChatRevealed{Chat: slices.Clone(r.chat.stored)}, isLimited)
	for _, m := range r.members.order {
		if isLimited(m) {
			m.Chat, m.attendance.Chat = ChatLimit{}, ChatLimit{}
			r.sendTo(m, Changed{P: m.Participant, Changes: PresenceChanged})
		}
	}
	r.changes.mark()
}

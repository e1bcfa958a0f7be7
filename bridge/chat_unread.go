package bridge

import (
	"maps"
	"slices"
	"time"
)

// A restart loses the public messages that are only in memory. The checkpoint therefore names the clients that lack one,
// which get a notice when they return. Messages that all clients confirm in time cause no write.

// unreadDelay is how long a client may take to confirm a message before the checkpoint names it.
const unreadDelay = 2 * time.Second

// unreadChat holds the position of one unconfirmed message for each client that lacks any.
type unreadChat struct {
	byReader map[ParticipantID]ChatPosition
	due      time.Time // of the next reviewUnread; may be zero
}

func (u *unreadChat) scheduleReview() {
	if u.due.IsZero() {
		u.due = time.Now().Add(unreadDelay)
	}
}

func (u *unreadChat) has(id ParticipantID) bool { return !u.byReader[id].isZero() }

// lacks reports whether a public message belongs to the stay and is unconfirmed.
func (s *Stay) lacks(p ChatPosition) bool {
	return !s.From.isZero() && p.isAfter(s.From.Max(s.Confirmed))
}

// reviewUnread updates the clients that lack a message, and reports whether the checkpoint has changed. A room that has
// ended waits for no further confirmation.
func (r *room) reviewUnread() (changed bool) {
	u, next := &r.chat.unread, map[ParticipantID]ChatPosition{}
	u.due = time.Time{}
	unstored := r.chat.listUnstored()
	r.attendances.each(func(a *Attendance, m *member) {
		id := a.Visitor.ID
		if was := u.byReader[id]; a.Stay.lacks(was) {
			next[id] = was
			return
		}
		if m == nil && !a.mayReconnect() {
			return
		}
		switch said := a.findFirstUnread(unstored); {
		case said == nil:
		case r.over || time.Since(said.At) >= r.confirmationTime(m):
			next[id] = positionOf(*said)
		default:
			u.scheduleReview()
		}
	})
	changed = !maps.Equal(u.byReader, next)
	u.byReader = next
	return changed
}

// confirmationTime returns how long a client with a working connection takes to confirm a message. m may be nil.
func (r *room) confirmationTime(m *member) time.Duration {
	isConnected := m != nil && !m.Away
	if isConnected && len(r.members.order) > largeChat {
		return maxAbsence // longer than the interval of the periodic ping
	}
	return unreadDelay
}

// listUnstored returns the recent messages that precede the history for late joiners.
func (c *chatLog) listUnstored() []Said {
	all := c.recent.messages
	return all[:max(0, len(all)-len(c.stored))]
}

// findFirstUnread returns the oldest message of another participant that the client lacks, or nil.
func (a *Attendance) findFirstUnread(messages []Said) (first *Said) {
	for i := len(messages) - 1; i >= 0; i-- {
		s := &messages[i]
		if p := positionOf(*s); !a.Stay.lacks(p) || !p.isAfter(a.Stay.Interrupted) {
			break
		}
		if s.Seq != 0 && s.From != a.Visitor.ID {
			first = s
		}
	}
	return first
}

// takeLostChat reports, once, that a returning member lacks a message that the room no longer has.
func (r *room) takeLostChat(m *member) bool {
	p := r.chat.unread.byReader[m.ID]
	if !m.attendance.Stay.lacks(p) || p.At < r.decided.Cleared {
		return false
	}
	isMessage := func(s Said) bool { return positionOf(s) == p }
	if slices.ContainsFunc(r.chat.recent.messages, isMessage) || slices.ContainsFunc(r.chat.stored, isMessage) {
		return false
	}
	delete(r.chat.unread.byReader, m.ID)
	r.chat.unread.scheduleReview()
	r.changes.markSoon()
	return true
}

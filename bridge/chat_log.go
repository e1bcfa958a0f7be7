package bridge

import (
	"cmp"
	"slices"
	"time"
)

// chatLog holds the public messages of a room.
type chatLog struct {
	stored      []Said // for late joiners, oldest first
	bytes       int    // of stored
	count       uint64 // number of public messages since the room was created
	recent      RecentChat
	unread      unreadChat
	catchUp     CatchUpLimit
	origin, seq uint64    // Said.Origin and the last Said.Seq of this instance
	started     time.Time // of this instance
	merged      bool      // has taken over the chat of another instance
	from        time.Time // Checkpoint.ChatFrom before a restart
	archive     *archive  // persists the chat; may be nil
	boundary    Stamp     // no new message is dated earlier; see drawBoundary

	remotePolls remotePolls // their votes are not chat
}

// missedSince returns the time from which a member lacks the messages that this instance lacks. An earlier connection has
// received those from before both the instance and the current connection.
func (c *chatLog) missedSince(m *member) time.Time {
	since := m.since
	if c.started.Before(since) {
		since = c.started
	}
	if m.Joined.After(since) {
		return m.Joined
	}
	return since
}

// alreadySaid reports whether a message was delivered by another instance of the room. The sender's node may
// resend it, because the response was lost with the previous owner.
func (c *chatLog) alreadySaid(id MessageID) bool {
	is := func(s Said) bool { return s.ID == id }
	return c.merged && (c.recent.has(id) || slices.ContainsFunc(c.stored, is))
}

// store stores a message for late joiners, who receive the latest most messages.
func (c *chatLog) store(s Said, most int) {
	c.recent.Add(s, c.catchUp)
	c.unread.scheduleReview()
	if most == 0 {
		return
	}
	c.stored = append(c.stored, s)
	c.bytes += s.size()
	c.trim(most)
}

// trim evicts the oldest stored messages that exceed the room's limits.
func (c *chatLog) trim(most int) {
	for len(c.stored) > most || c.bytes > maxChatBytes {
		c.bytes -= c.stored[0].size()
		c.stored = slices.Delete(c.stored, 0, 1)
	}
}

// load restores the chat that an earlier process stored for this room.
func (c *chatLog) load(past []Said, most int) {
	// A room that was reopened without its chat has used some numbers again.
	slices.SortStableFunc(past, func(a, b Said) int { return cmp.Or(compareTimes(a, b), cmp.Compare(a.Number, b.Number)) })
	for _, s := range past {
		c.store(s, most)
		c.count = max(c.count, s.Number)
	}
}

// drawBoundary returns a time that is after all stored messages, and not after any future one, even if the clocks of the
// room's owners differ. It is a whole microsecond, which is the resolution of the store.
func (c *chatLog) drawBoundary() Stamp {
	c.boundary.advance(stampOf(time.Now().Truncate(time.Microsecond)))
	for _, s := range c.stored {
		c.boundary.advance(stampOf(s.At.Truncate(time.Microsecond).Add(time.Microsecond)))
	}
	return c.boundary
}

func (r *room) isCleared(s Said) bool {
	return r.decided.Cleared != 0 && stampOf(s.At) < r.decided.Cleared
}

package bridge

import (
	"cmp"
	"slices"
	"time"
)

// CatchUpLimit bounds a RecentChat. Zero fields select the defaults.
type CatchUpLimit struct {
	Time  time.Duration // between the oldest and the newest message; default 5 minutes
	Bytes int           // default 1 MiB; at most MaxCatchUpBytes
}

// MaxCatchUpBytes is the largest CatchUpLimit.Bytes. A replay of that size fits into an outbox.
const MaxCatchUpBytes = maxBurstBytes / 2

const (
	defaultCatchUpTime  = 5 * time.Minute
	defaultCatchUpBytes = 1 << 20
	maxCatchUpMessages  = burst * DefaultOutbox / 2 // a replay must fit into an outbox
	saidOverhead        = 128                       // bytes that a message counts in addition to its content
	maxChatMarks        = 256
)

// ChatMark summarizes the public messages of one room instance that a RecentChat has seen. A node receives an
// instance's messages in order, so two numbers identify duplicates and gaps even after the messages are evicted.
type ChatMark struct {
	Origin    uint64    // see Said.Origin
	Seen      uint64    // the highest Said.Seq
	Dropped   uint64    // the highest Said.Seq that was evicted or never received
	DroppedAt time.Time // when that message was sent, at the latest
}

// RecentChat holds a room's latest public messages, even if the room keeps no chat. After a hang or a partition,
// each copy of the room takes the messages that it lacks from the others. The zero value is empty.
type RecentChat struct {
	messages []Said // oldest first
	ids      map[MessageID]struct{}
	bytes    int
	marks    []ChatMark
}

// RecentChatOf returns the recent messages in a room's state.
func RecentChatOf(s State) RecentChat {
	c := RecentChat{marks: slices.Clone(s.Marks)}
	for _, said := range slices.Concat(s.Earlier, s.Recent) {
		c.store(said)
	}
	return c
}

// CopyTo copies the messages and marks into a room's state.
func (c *RecentChat) CopyTo(s *State) {
	s.Earlier, s.Recent = nil, append([]Said(nil), c.messages...)
	s.Marks = slices.Clone(c.marks)
}

// Add stores a public message, and evicts the oldest ones that exceed the limit.
func (c *RecentChat) Add(s Said, limit CatchUpLimit) {
	m := c.mark(s.Origin)
	if m.Seen == 0 && s.Seq > 1 { // this node joined the room later
		m.drop(s.Seq-1, s.At.Add(-time.Nanosecond))
	}
	m.Seen = max(m.Seen, s.Seq)
	c.store(s)
	c.evict(limit)
}

// Delete deletes the matching messages. They still count as seen, so that another copy does not restore them.
func (c *RecentChat) Delete(match func(Said) bool) {
	all := slices.DeleteFunc(c.messages, match)
	c.messages, c.ids, c.bytes = nil, nil, 0
	for _, s := range all {
		c.store(s)
	}
}

// Clear is Delete for all messages.
func (c *RecentChat) Clear() { c.messages, c.ids, c.bytes = nil, nil, 0 }

func (c *RecentChat) has(id MessageID) bool {
	_, ok := c.ids[id]
	return ok
}

func (c *RecentChat) store(s Said) {
	if c.ids == nil {
		c.ids = map[MessageID]struct{}{}
	}
	c.messages, c.ids[s.ID] = append(c.messages, s), struct{}{}
	c.bytes += s.size() + saidOverhead
}

func (c *RecentChat) evict(limit CatchUpLimit) {
	span, size := cmp.Or(limit.Time, defaultCatchUpTime), cmp.Or(limit.Bytes, defaultCatchUpBytes)
	for n := len(c.messages); n > 0; n-- {
		s := c.messages[0]
		if c.bytes <= size && n <= maxCatchUpMessages && c.messages[n-1].At.Sub(s.At) <= span {
			return
		}
		c.mark(s.Origin).drop(s.Seq, s.At)
		delete(c.ids, s.ID)
		c.bytes -= s.size() + saidOverhead
		c.messages[0] = Said{} // releases the text
		c.messages = c.messages[1:]
	}
}

// mark returns the mark of a room instance, and creates it if necessary.
func (c *RecentChat) mark(origin uint64) *ChatMark {
	for i := len(c.marks) - 1; i >= 0; i-- {
		if c.marks[i].Origin == origin {
			return &c.marks[i]
		}
	}
	c.marks = append(c.marks[max(0, len(c.marks)+1-maxChatMarks):], ChatMark{Origin: origin})
	return &c.marks[len(c.marks)-1]
}

func (m *ChatMark) drop(seq uint64, at time.Time) {
	m.Dropped = max(m.Dropped, seq)
	if at.After(m.DroppedAt) {
		m.DroppedAt = at
	}
}

// MissedChat is the chat that one copy of a room has and another lacks.
type MissedChat struct {
	Messages []Said // in the order in which they were sent

	stored    map[MessageID]bool // the messages that are in the history for late joiners
	lostUntil time.Time          // when the last message that neither copy has was sent; zero if there is none
}

// IsFor reports whether a participant who joined at the given time receives one of the messages.
func (m MissedChat) IsFor(s Said, joined time.Time) bool {
	return m.stored[s.ID] || !s.At.Before(joined)
}

// HasGap reports whether a participant who joined at the given time has missed messages that are no longer stored.
func (m MissedChat) HasGap(joined time.Time) bool {
	return !m.lostUntil.IsZero() && !m.lostUntil.Before(joined)
}

// Missed returns the chat of another copy of the room that is neither in c nor in history, and was not evicted from
// them.
func (c *RecentChat) Missed(history []Said, other State) MissedChat {
	seen, evictedUntil := c.summarize()
	known := idsOf(history)
	missed := MissedChat{stored: idsOf(other.Chat)}
	offered := allMessages(other)
	for _, s := range offered {
		// A message from the database has no origin. Only its time shows that it may be known.
		isNew := s.Seq > seen[s.Origin] || s.Origin == 0 && s.At.After(evictedUntil)
		if isNew && !known[s.ID] && !c.has(s.ID) {
			missed.Messages = append(missed.Messages, s)
		}
	}
	for _, m := range other.Marks {
		if lacksMessages(offered, m, seen[m.Origin]) && m.DroppedAt.After(missed.lostUntil) {
			missed.lostUntil = m.DroppedAt
		}
	}
	return missed
}

// summarize returns the highest Seq of each origin, and the time of the newest evicted message.
func (c *RecentChat) summarize() (seen map[uint64]uint64, evictedUntil time.Time) {
	seen = make(map[uint64]uint64, len(c.marks))
	for _, m := range c.marks {
		if seen[m.Origin] = m.Seen; m.DroppedAt.After(evictedUntil) {
			evictedUntil = m.DroppedAt
		}
	}
	return seen, evictedUntil
}

// lacksMessages reports whether a message after seen was dropped and is not among those offered.
func lacksMessages(offered []Said, m ChatMark, seen uint64) bool {
	if m.Dropped <= seen {
		return false
	}
	lost := m.Dropped - seen
	for _, s := range offered {
		if s.Origin == m.Origin && s.Seq > seen && s.Seq <= m.Dropped {
			lost--
		}
	}
	return lost > 0
}

// merge adds the result of Missed, and takes over the other copy's marks.
func (c *RecentChat) merge(missed []Said, marks []ChatMark, limit CatchUpLimit) {
	for _, other := range marks {
		m := c.mark(other.Origin)
		if other.Dropped > m.Seen || other.Origin == 0 {
			m.drop(other.Dropped, other.DroppedAt)
		}
		m.Seen = max(m.Seen, other.Seen)
	}
	for _, s := range missed {
		m := c.mark(s.Origin)
		m.Seen = max(m.Seen, s.Seq)
		c.store(s)
	}
	slices.SortStableFunc(c.messages, compareTimes)
	c.evict(limit)
}

// allMessages returns the stored and the recent messages of a state, each once, in the order in which they were sent.
func allMessages(s State) []Said {
	recent := slices.Concat(s.Earlier, s.Recent)
	isRecent := idsOf(recent)
	all := slices.DeleteFunc(slices.Clone(s.Chat), func(said Said) bool { return isRecent[said.ID] })
	all = append(all, recent...)
	slices.SortStableFunc(all, compareTimes)
	return all
}

func compareTimes(a, b Said) int { return a.At.Compare(b.At) }

func idsOf(all []Said) map[MessageID]bool {
	ids := make(map[MessageID]bool, len(all))
	for _, s := range all {
		ids[s.ID] = true
	}
	return ids
}

// CatchUpLimit returns LocalConfig.CatchUp.
func (l *Local) CatchUpLimit() CatchUpLimit { return l.cfg.CatchUp }

// ReportChatGap logs and counts that members of a room on another node were sent a ChatGap.
func (l *Local) ReportChatGap(room RoomID) {
	l.count.chatGaps.Add(1)
	l.cfg.Log.Warn(chatGapWarning, "room", string(room))
}

const chatGapWarning = "chat messages were lost: participants missed more than cluster.catch_up.time and cluster.catch_up.bytes allow, or the node has restarted"

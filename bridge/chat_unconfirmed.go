package bridge

import (
	"cmp"
	"slices"
	"sort"
	"time"
)

// UnconfirmedMessage is a message outside the room's public chat, with the recipients that have yet to confirm it.
type UnconfirmedMessage struct {
	Said Said
	To   []ParticipantID
}

func (u UnconfirmedMessage) size() int { return u.Said.size() + entryBytes }

func (u *UnconfirmedMessage) removeRecipient(id ParticipantID) {
	if i := slices.Index(u.To, id); i >= 0 {
		u.To = slices.Concat(u.To[:i], u.To[i+1:]) // a State may share the slice
	}
}

// unconfirmedChat holds messages for recipients that may reconnect, for at most maxAbsence. They are only in the memory of
// the room's owner.
type unconfirmedChat struct {
	messages []UnconfirmedMessage // oldest first
	bytes    int
}

// holdUntilConfirmed stores a message that is not for all, and sets Said.Tracked, if one of its recipients confirms messages.
func (r *room) holdUntilConfirmed(said *Said, receives func(*member) bool) {
	var to []ParticipantID
	for _, o := range r.members.order {
		confirms := o.Shows.Has(ConfirmsChat) && o.isInside() && (o.In.IsZero() || said.isToPerson())
		if confirms && o.ID != said.From && receives(o) {
			to = append(to, o.ID)
		}
	}
	said.Tracked = len(to) > 0
	if said.Tracked && r.checkMemory(said.size()) == nil {
		r.unconfirmed.add(UnconfirmedMessage{Said: *said, To: to}, r.chat.catchUp)
	}
}

// HoldChat is the command by which a session passes on the unconfirmed messages of a room that it leaves for another room of
// the meeting. Its client may have lost its connection before the move.
type HoldChat struct{ Messages []Said }

func (c HoldChat) apply(r *room, m *member) error {
	for _, said := range c.Messages {
		if err := r.checkMemory(said.size()); err != nil {
			return err
		}
		said.Tracked = true
		r.unconfirmed.add(UnconfirmedMessage{Said: said, To: []ParticipantID{m.ID}}, r.chat.catchUp)
	}
	return nil
}

// add evicts the oldest messages that exceed the limit. Their senders get a notice unless a confirmation follows.
func (c *unconfirmedChat) add(u UnconfirmedMessage, limit CatchUpLimit) {
	isSame := func(o UnconfirmedMessage) bool {
		return o.Said.ID == u.Said.ID && o.Said.From == u.Said.From && o.Said.To == u.Said.To
	}
	if i := slices.IndexFunc(c.messages, isSame); i >= 0 {
		known := &c.messages[i]
		isKnown := func(id ParticipantID) bool { return slices.Contains(known.To, id) }
		known.To = slices.Concat(known.To, slices.DeleteFunc(slices.Clone(u.To), isKnown))
		return
	}
	later := sort.Search(len(c.messages), func(i int) bool { return c.messages[i].Said.At.After(u.Said.At) })
	c.messages = slices.Insert(c.messages, later, u)
	c.bytes += u.size()
	for c.bytes > cmp.Or(limit.Bytes, defaultCatchUpBytes) {
		c.deleteAt(0)
	}
}

func (c *unconfirmedChat) deleteAt(i int) {
	c.bytes -= c.messages[i].size()
	c.messages = slices.Delete(c.messages, i, i+1)
}

func (c *unconfirmedChat) deleteIf(match func(Said) bool) {
	for i := len(c.messages) - 1; i >= 0; i-- {
		if match(c.messages[i].Said) {
			c.deleteAt(i)
		}
	}
}

func (c *unconfirmedChat) confirm(id MessageID, by ParticipantID) {
	i := slices.IndexFunc(c.messages, func(u UnconfirmedMessage) bool { return u.Said.ID == id && slices.Contains(u.To, by) })
	if i < 0 {
		return
	}
	u := &c.messages[i]
	u.removeRecipient(by)
	if len(u.To) == 0 {
		c.deleteAt(i)
	}
}

// dropRecipient withholds the messages for a participant ID, which a new client is taking. They stay listed for their senders.
func (c *unconfirmedChat) dropRecipient(id ParticipantID) {
	for i := range c.messages {
		c.messages[i].removeRecipient(id)
	}
}

// confirmAll deletes the messages for a participant, whose session has passed them on with HoldChat.
func (c *unconfirmedChat) confirmAll(id ParticipantID) {
	for _, s := range c.listFor(id) {
		c.confirm(s.ID, id)
	}
}

// nextExpiry returns when the oldest message expires, or zero.
func (c *unconfirmedChat) nextExpiry() time.Time {
	if len(c.messages) == 0 {
		return time.Time{}
	}
	return c.messages[0].Said.At.Add(maxAbsence)
}

func (c *unconfirmedChat) listFor(id ParticipantID) (all []Said) {
	for _, u := range c.messages {
		if slices.Contains(u.To, id) {
			all = append(all, u.Said)
		}
	}
	return all
}

func (c *unconfirmedChat) listSentBy(id ParticipantID) (all []Said) {
	for _, u := range c.messages {
		if u.Said.From == id {
			all = append(all, u.Said)
		}
	}
	return all
}

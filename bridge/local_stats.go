package bridge

import "sync/atomic"

// Stats holds the metrics of a Local. The int64 fields are gauges, the others counters.
type Stats struct {
	Rooms        int64 // open rooms
	Participants int64 // members, including hidden and waiting ones
	Sessions     int64 // including detached ones
	Detached     int64 // sessions whose client is away
	Peers        int64 // peer connections
	Commands     uint64
	Refused      uint64 // commands and joins that returned an error
	Events       uint64 // events pushed into outboxes; counted when they are drained
	Merged       uint64 // events that replaced an older unread one
	Lagged       uint64 // readers that were too slow
	PeersRefused uint64 // peer connections above a session's limit
	Unkept       uint64 // chat changes that could not be stored
	ChatGaps     uint64 // catch-ups after which participants still lacked chat messages
	Unconfirmed  uint64 // private messages whose senders got NoticeUnconfirmed
	Unsaved      uint64 // failed writes of checkpoints
	Unplayable   uint64 // tracks that a subscriber could not play, once per subscriber

	Moves         uint64 // sessions that moved to a breakout group or another room
	MovesFailed   uint64 // participants that could not be moved
	GroupsRefused uint64 // requests for more breakout groups than the limit
}

// counters holds the metrics that rooms, outboxes and sessions update.
type counters struct {
	rooms, participants, sessions, detached, peers atomic.Int64

	commands, refused, events, merged, lagged, unkept, unsaved, unplayable, peersRefused, chatGaps, unconfirmed atomic.Uint64

	moves, movesFailed, groupsRefused atomic.Uint64
}

func (c *counters) stats() Stats {
	return Stats{
		Rooms:        c.rooms.Load(),
		Participants: c.participants.Load(),
		Sessions:     c.sessions.Load(),
		Detached:     c.detached.Load(),
		Peers:        c.peers.Load(),
		Commands:     c.commands.Load(),
		Refused:      c.refused.Load(),
		Events:       c.events.Load(),
		Merged:       c.merged.Load(),
		Lagged:       c.lagged.Load(),
		PeersRefused: c.peersRefused.Load(),
		Unkept:       c.unkept.Load(),
		ChatGaps:     c.chatGaps.Load(),
		Unconfirmed:  c.unconfirmed.Load(),
		Unsaved:      c.unsaved.Load(),
		Unplayable:   c.unplayable.Load(),

		Moves:         c.moves.Load(),
		MovesFailed:   c.movesFailed.Load(),
		GroupsRefused: c.groupsRefused.Load(),
	}
}

package livekit

import (
	"sync/atomic"
	"time"

	"dragoman/bridge"
)

// State is the connection state of a peering.
type State uint8

// The states of a peering.
const (
	Waiting    State = iota // no connection is needed, or another node holds it
	Connecting              // a connection attempt is in progress
	Up                      // this node is connected to the LiveKit room
	Failed                  // the server refused or is unreachable; the node retries
)

// String returns the state's name.
func (s State) String() string {
	if names := [...]string{"waiting", "connecting", "up", "failed"}; int(s) < len(names) {
		return names[s]
	}
	return "unknown"
}

// Origin is the reason why a room is peered.
type Origin string

// The origins of peerings.
const (
	ByRule  Origin = "rule"  // a rule in the settings
	ByHome  Origin = "home"  // the room's spec
	ByAdmin Origin = "admin" // the admin API; stored in the room
)

// Peering is this node's status of a local room's federation with a LiveKit room.
type Peering struct {
	Room    bridge.RoomID
	Server  string
	Theirs  string // name of the LiveKit room
	Origin  Origin
	State   State
	Roster  bool      // this node imports the LiveKit participants
	Since   time.Time // when State last changed
	Error   string    // the last error, with secrets redacted
	In      int       // LiveKit participants imported by this node
	Out     int       // participants of this node that should be exported
	Puppets int       // participants of this node that are connected to LiveKit
	Views   int       // LiveKit streams that this node receives
	// Media bytes received from and sent to LiveKit.
	BytesIn, BytesOut uint64
	// The fraction of the packets from and to the server that were lost in the last seconds.
	LossIn, LossOut float64
	// The node's budget for all media from and to the server, in bit/s; 0 unless it limits the video.
	BudgetIn, BudgetOut int
}

// Stats holds the metrics of a Federation. The int fields are gauges, the others counters.
type Stats struct {
	Rooms    int // rooms with an actor on this node
	Peerings int
	Rosters  int
	Seated   int // LiveKit participants in local rooms
	Puppets  int // local participants in LiveKit rooms
	Views    int // LiveKit streams being received

	PacketsIn, PacketsOut uint64
	BytesIn, BytesOut     uint64
	Resubscribed          uint64 // streams that stalled and were resubscribed
	Joins                 uint64 // successful connections
	Refused               uint64 // failed connection attempts
	Lost                  uint64 // connections that ended unexpectedly
	Reconnects            uint64 // connections that the SDK restored
	Unseated              uint64 // LiveKit participants refused by a local room, for example a full or locked one
	Full                  uint64 // puppets refused because of max_puppets
	Dropped               uint64 // internal and chat messages dropped, for example at a full queue
	Looped                uint64 // participants not imported because they came from this cluster
	Chats                 uint64 // chat messages in both directions
	Removed               uint64 // kicks by moderators in both directions
	Webhooks              uint64 // webhooks with a valid signature
	Forged                uint64 // webhooks that failed verification
}

// counts are the counters of Stats.
type counts struct {
	joins, refused, lost, reconnects, unseated, full, dropped, looped, chats, removed, webhooks, forged atomic.Uint64
	packetsIn, packetsOut, bytesIn, bytesOut, resubscribed                                              atomic.Uint64
}

// traffic is the cumulative traffic of a peering.
type traffic struct{ packetsIn, packetsOut, bytesIn, bytesOut, resubscribed uint64 }

// account adds the increase from was to is to the counters.
func (c *counts) account(was, is traffic) {
	for _, one := range []struct {
		to      *atomic.Uint64
		was, is uint64
	}{
		{&c.packetsIn, was.packetsIn, is.packetsIn},
		{&c.packetsOut, was.packetsOut, is.packetsOut},
		{&c.bytesIn, was.bytesIn, is.bytesIn},
		{&c.bytesOut, was.bytesOut, is.bytesOut},
		{&c.resubscribed, was.resubscribed, is.resubscribed},
	} {
		if one.is > one.was { // counters must never decrease
			one.to.Add(one.is - one.was)
		}
	}
}

func (c *counts) stats() Stats {
	return Stats{
		Joins: c.joins.Load(), Refused: c.refused.Load(), Lost: c.lost.Load(), Reconnects: c.reconnects.Load(),
		Unseated: c.unseated.Load(), Full: c.full.Load(), Dropped: c.dropped.Load(), Looped: c.looped.Load(),
		PacketsIn: c.packetsIn.Load(), PacketsOut: c.packetsOut.Load(), BytesIn: c.bytesIn.Load(), BytesOut: c.bytesOut.Load(),
		Resubscribed: c.resubscribed.Load(), Chats: c.chats.Load(), Removed: c.removed.Load(), Webhooks: c.webhooks.Load(), Forged: c.forged.Load(),
	}
}

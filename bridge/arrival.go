package bridge

import "time"

// Standing is a client's relation to a node. The higher it is, the higher is the load at which the node admits the
// client. It grants nothing in the room.
type Standing uint8

// The standings.
const (
	NewMeeting       Standing = iota // the meeting does not run
	MeetingElsewhere                 // the meeting has participants only on other nodes
	MeetingHere                      // the meeting has participants on this node, or has just had one
	Returning                        // the client is such a participant
)

// DefaultMaxWait is the MaxWait of a client whose dialect sets none.
const DefaultMaxWait = 3 * time.Second

// An Arrival is a client that wants to enter a meeting through this node.
type Arrival struct {
	Room    RoomID        // empty for a caller who has yet to enter a PIN
	MaxWait time.Duration // for the decision; zero means DefaultMaxWait, and a negative value no wait
	Hidden  bool          // the client is a viewer, and sends no media
	Counted bool          // the client has a session on this node already, as a caller who names a meeting has
	Probe   bool          // the client only asks, so the decision must change nothing
}

// Package history records the quality of calls, so that an operator can explain a bad call afterwards.
//
// Each node writes one Record for each session of its own clients. Nodes do not coordinate: a meeting and its
// participants are derived from the records when they are read. A meeting therefore spans nodes, breakout groups,
// failovers and restarts.
package history

import (
	"time"

	"dragoman/bridge"
)

// A Record describes one session on one node. A resumed session continues its record. A new join, as after a page
// reload or on another node, starts another one; Assemble combines them.
type Record struct {
	ID          bridge.UUID          `json:"id"`
	Room        bridge.RoomID        `json:"room"`                 // the main room, also while the participant is in a breakout group
	RoomTitle   string               `json:"room_title,omitempty"` // is not stored; see Store.Titles
	Participant bridge.ParticipantID `json:"participant"`
	User        bridge.UserID        `json:"user,omitempty"`
	// Device is equal for the joins of one client to one room. It is a hash, and may be empty.
	Device  string        `json:"device,omitempty"`
	Name    string        `json:"name"`
	Dialect string        `json:"dialect"`
	Client  string        `json:"client,omitempty"` // the user agent or SDK, as the client has declared it
	Node    bridge.NodeID `json:"node"`

	Joined time.Time `json:"joined"`
	Until  time.Time `json:"until"`         // when the session ended or, without End, when the record was written
	End    End       `json:"end,omitempty"` // empty while the session runs; see Settle

	Transport  Transport `json:"transport"`  // the last one that was connected
	Reconnects int       `json:"reconnects"` // of the signalling or the media connection

	Cause    Cause         `json:"cause"`                      // the likely one, derived from Impaired
	Impaired map[Cause]int `json:"impaired_seconds,omitempty"` // how long each cause impaired the call
	// ImpairedPercent is the share of the call that any cause has impaired, rounded up. Settle derives it.
	ImpairedPercent int `json:"impaired_percent,omitempty"`

	Series Series `json:"series,omitzero"`
}

// staleAfter is the age at which the record of a running session shows that its node has stopped writing.
const staleAfter = 5 * time.Minute

// Settle completes a stored record: it sets ImpairedPercent, and EndUnknown if the record's node has stopped updating it.
func (r *Record) Settle(now time.Time) {
	if r.End == "" && now.Sub(r.Until) > staleAfter {
		r.End = EndUnknown
	}
	if impaired := r.ImpairedTime(); impaired > 0 {
		length := r.Until.Sub(r.Joined).Round(time.Second)
		r.ImpairedPercent = int((100*impaired + length - 1) / length)
	}
}

// ImpairedTime returns for how long any cause has impaired the call, in whole seconds.
func (r *Record) ImpairedTime() (sum time.Duration) {
	for _, seconds := range r.Impaired {
		sum += time.Duration(seconds) * time.Second
	}
	return min(sum, r.Until.Sub(r.Joined).Round(time.Second))
}

// Transport is the way in which a client's media reaches its node.
type Transport string

// The transports.
const (
	TransportNone   Transport = "none"            // the session did not try to connect media
	TransportFailed Transport = "never_connected" // it tried without success
	TransportUDP    Transport = "udp"
	TransportTCP    Transport = "tcp"
	TransportTURN   Transport = "turn"
)

// End is the reason why a session ended.
type End string

// The reasons.
const (
	EndLeft      End = "left"
	EndLost      End = "connection_lost"
	EndKicked    End = "kicked"  // by a moderator, or because access was revoked
	EndRefused   End = "refused" // in the waiting room
	EndTimeLimit End = "time_limit"
	EndClosed    End = "meeting_ended"
	EndTooSlow   End = "too_slow" // the client did not read its events
	EndShutdown  End = "shutdown"
	EndMoved     End = "moved"   // to another room, node or connection, or to a new record after MaxDuration
	EndUnknown   End = "unknown" // the node crashed or lost its store, or the history was turned off
)

// Cause is the likely reason for bad quality.
type Cause string

// The causes.
const (
	CauseNone       Cause = "none"
	CauseUplink     Cause = "uplink"      // the network from the participant to its node
	CauseDownlink   Cause = "downlink"    // the network from the node to the participant
	CauseBlockedUDP Cause = "blocked_udp" // only in records of release 0.4: media never connected, or used TCP or TURN
	CauseRelay      Cause = "relay"       // the network from another node or a federated server
	CauseNode       Cause = "node"        // the participant's node was overloaded, or lost the packets of most clients

	CauseNotHeard       Cause = "not_heard"       // the participant's audio did not reach its node
	CauseNotHearing     Cause = "not_hearing"     // the node's audio did not reach the participant
	CauseNoAudio        Cause = "no_audio"        // both, or the media connection was down for a while
	CauseNeverConnected Cause = "never_connected" // the media connection could not be established
)

// causes lists the causes. The index is the stored form, so new ones are appended.
var causes = [...]Cause{
	CauseNone, CauseUplink, CauseDownlink, CauseBlockedUDP, CauseRelay, CauseNode,
	CauseNotHeard, CauseNotHearing, CauseNoAudio, CauseNeverConnected,
}

// A cause is likely if it has impaired a call for minImpaired seconds.
const minImpaired = 8

// likelyCause returns the cause that has impaired a call for the longest time.
func likelyCause(impaired map[Cause]int) Cause {
	likely, longest := CauseNone, minImpaired-1
	for _, c := range causes {
		if impaired[c] > longest {
			likely, longest = c, impaired[c]
		}
	}
	return likely
}

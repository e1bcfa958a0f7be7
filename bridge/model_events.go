package bridge

import (
	"fmt"
	"time"
)

// Event is a notification to a session: one of the structs below. The set is closed. An event is a value and is
// never modified after it was pushed.
type Event interface {
	// key identifies the state that the event reports. A newer event replaces an unread one with the same key.
	// Events with an empty key are never merged.
	key() string
}

// Reason is why a participant left or a room ended.
type Reason uint8

// The reasons.
const (
	ByWish      Reason = iota // left, or hung up
	ByLoss                    // the connection was lost
	ByModerator               // kicked
	ByTimeLimit               // the room reached its time limit
	ByEnd                     // the room was closed
	TooSlow                   // did not read its events
	ByShutdown                // the node is shutting down
	ByMove                    // moved to another room or node
	Refused                   // not admitted from the waiting room
	Unused                    // the room was empty for too long
)

var reasonNames = [...]string{
	ByWish: "by wish", ByLoss: "by loss", ByModerator: "by a moderator", ByTimeLimit: "by the time limit",
	ByEnd: "by its end", TooSlow: "too slow", ByShutdown: "by shutdown", ByMove: "by a move", Refused: "refused", Unused: "unused",
}

// String returns the reason's name, for logs.
func (r Reason) String() string {
	if int(r) < len(reasonNames) {
		return reasonNames[r]
	}
	return fmt.Sprintf("reason %d", uint8(r))
}

// ChangeMask identifies the parts of a participant that changed.
type ChangeMask uint16

// The parts of a participant.
const (
	NameChanged ChangeMask = 1 << iota
	RoleChanged            // role or permissions
	HandChanged
	AttrsChanged
	PresenceChanged // Away, In or ForcedMutes
	ConsentChanged  // Consent, MissedRecording or Stream.Agreed
	StreamChanged   // the rest of Stream
)

type (
	// RoomChanged reports the room's settings: lock, which secrets are set, title, limits and switches. A dialect
	// compares them with the previous ones to find the change.
	RoomChanged struct {
		Room Info
		By   ParticipantID
	}
	// Ending reports that the room's end time was set, was changed or is near.
	Ending struct{ At time.Time }
	// Restarting warns a session that its node will shut down. At that time the session ends with ByShutdown, and
	// the client may reconnect. A zero time cancels the warning. The node sends it, not the room, which may
	// continue on another node.
	Restarting struct{ At time.Time }
	// Recording reports that the room's first recording or stream started, or its last one stopped. At the start, Info.Stream is
	// already current. RoomChanged reports the changes in between; see Info.IsRecorded.
	Recording struct {
		On bool
		By ParticipantID
	}
	// Ended reports that the room has ended. It is the last event of a session.
	Ended struct{ Reason Reason }
	// Relocated reports that the room, or this participant, has moved to another node. It is the last event of a
	// session.
	Relocated struct {
		Node NodeID
		URL  string
	}

	// Joined announces a new participant.
	Joined struct{ P Participant }
	// Left reports that a participant has left. It is sent once, after Unpublished for each of its streams.
	Left struct {
		P      Participant
		Reason Reason
		By     ParticipantID // the moderator, for ByModerator
		Text   string        // the moderator's reason
		Banned bool          // with ByModerator
	}
	// Knocked notifies participants with Admitting that a participant has entered or left the waiting room, or has
	// changed while waiting. A session that receives Knocked for itself was moved to the waiting room, and
	// receives no room events until Entered.
	Knocked struct {
		P    Participant
		Gone bool
	}
	// Admitted notifies a waiting participant that it may Enter. A rejected one receives Kicked.
	Admitted struct{}
	// Entered gives an admitted participant a current snapshot of the room.
	Entered struct{ At Snapshot }
	// Changed carries a participant's new state; Changes identifies the parts that differ.
	Changed struct {
		P       Participant
		Changes ChangeMask
		By      ParticipantID
	}
	// HandsLowered reports that a moderator lowered hands. A Changed follows for each hand.
	HandsLowered struct{ By ParticipantID }

	// Published announces a new stream, also to its owner.
	Published struct{ Pub Publication }
	// PublicationChanged carries a stream's new mute states and layers.
	PublicationChanged struct {
		Pub Publication
		By  ParticipantID
	}
	// Unpublished reports that a stream has ended.
	Unpublished struct {
		Pub   Publication
		Moved bool // it continues in a breakout group
	}
	// Talking reports that a participant started or stopped talking, also to that participant.
	Talking struct {
		ID ParticipantID
		On bool
	}
	// Quality reports a participant's connection quality, from 0 (lost) to 5 (perfect).
	Quality struct {
		ID    ParticipantID
		Score int
	}
	// Wanted notifies a publisher's session of the highest layer that any subscriber requests.
	Wanted struct {
		ID    PublicationID
		Layer string // RID; empty if no layer is requested
	}
	// Unplayable notifies a subscriber and the publisher that the subscriber cannot play a track. A dialect shows
	// it to the user as a notice from the server.
	Unplayable struct {
		ID     PublicationID
		Source Source
		Track  Track
		Why    Obstacle
		Codec  string // the codec's name; may be empty
		Own    bool   // the recipient is the publisher
		Other  string // the name of the other side; may be empty
	}

	// Said is a chat message. The sender receives it too, for dialects that echo messages.
	Said struct {
		ID    MessageID
		From  ParticipantID
		Name  string        // the sender's name, which is still needed after the sender has left
		To    ParticipantID // zero: the whole room, or Group
		Group string        // empty: the whole room, or To
		Text  string
		Attrs map[string]string // dialect-specific; shared, do not modify
		At    time.Time
		// Number counts the room's public messages from 1. It is 0 for private and group messages.
		Number uint64
		// User is the sender's account, by which stored messages are exported and erased. Clients never see it.
		User UserID
		// Origin identifies the instance of the room that accepted a public message, and Seq counts that instance's
		// messages from 1. Both are 0 if unknown. See ChatMark.
		Origin, Seq uint64
		// Tracked marks an UnconfirmedMessage, which its recipients confirm by its ID.
		Tracked bool
		// FromPerson and ToName are set only with Say.ToPerson, because a client may not know those in other rooms.
		FromPerson ParticipantID
		ToName     string
	}
	// ChatGap reports that the session has missed public messages that are no longer stored, because its node was
	// separated from other nodes of the room.
	ChatGap struct{}
	// ChatCleared reports that the stored messages were deleted.
	ChatCleared struct{ By ParticipantID }
	// SeenBy is a participant's read receipt.
	SeenBy struct {
		By    ParticipantID
		Scope string // as in Seen
		At    time.Time
	}
	// TypingNow is a participant's typing indicator.
	TypingNow struct {
		From ParticipantID
		To   ParticipantID // zero: the whole room
		On   bool
	}
	// Data is an opaque message for participants of one dialect or feature.
	Data struct {
		From  ParticipantID
		To    ParticipantID // zero: the whole room
		Topic string        // "<dialect or feature>/<name>"
		Data  []byte        // shared, do not modify

		Notice *Notice // only with TopicNotice; see AsNotice
	}
	// DocChanged carries the new version of a shared document. An empty value means that it was deleted.
	DocChanged struct {
		Doc Doc
		By  ParticipantID
	}

	// Kicked notifies a participant that it was kicked, or rejected in the waiting room. It is the last event of a
	// session.
	Kicked struct {
		By     ParticipantID
		Banned bool
		Reason string
		Local  bool // a remote participant stays on its own server, because the moderator is not proven

		Debriefed bool // by Debrief
	}
	// MuteAsked asks a participant to mute a track.
	MuteAsked struct {
		By       ParticipantID
		Track    Track
		Enforced bool   // see Mute.Enforce
		Source   Source // Screen only for a Federated participant, whose server is also asked to apply forced mutes

		Publication PublicationID // see Mute.Publication; zero: all streams of Source
		Stopped     bool          // StopCamera has already muted the track
		Repeated    bool          // the session has kept the track muted for a client that has reconnected; By is zero
	}
	// Invited asks a participant to move to another room.
	Invited struct {
		By   ParticipantID
		Room RoomID
	}
)

// Events of the session's own peers. They come from the media engine.
type (
	// PeerCandidate is a local ICE candidate, for peers that use trickle ICE. During a call, any peer repeats its
	// candidates when the client should look for another candidate pair.
	PeerCandidate struct {
		Peer      PeerID
		Candidate Candidate
	}
	// PeerChanged reports the state of a peer.
	PeerChanged struct {
		Peer  PeerID
		State PeerState
	}
	// PeerPath reports that a connected peer has no working candidate pair, or has one again. It precedes
	// PeerDisconnected, and is repeated every 2 s while Silent is true.
	PeerPath struct {
		Peer   PeerID
		Silent bool
	}
	// PeerNegotiate reports that a peer needs renegotiation.
	PeerNegotiate struct{ Peer PeerID }
	// PeerTrack reports that the first packet of a track arrived (Live), or that the track has ended.
	PeerTrack struct {
		Peer   PeerID
		Pub    PublicationID
		Track  Track
		Live   bool
		Layers []Layer // of a simulcast video track, lowest first
	}
	// PeerStarved reports that a video track was paused because the client lacks the bandwidth for it, or that it
	// was resumed.
	PeerStarved struct {
		Peer   PeerID
		Pub    PublicationID
		Paused bool
	}
	// PeerChannel reports that a data channel opened or closed.
	PeerChannel struct {
		Peer  PeerID
		Label string
		Open  bool
	}
	// PeerMessage is a message from a data channel.
	PeerMessage struct {
		Peer  PeerID
		Label string
		Text  bool
		Data  []byte
	}
	// PeerHeard reports that the engine detected the start or end of speech in a publication's audio. The session
	// converts it to ReportTalking; dialects do not receive it.
	PeerHeard struct {
		Pub     PublicationID
		Talking bool
	}
	// PeerSilence reports that the engine detected a mute or unmute that the client did not signal
	// (PeerOptions.DetectMute). The session converts it to SetTrack; dialects do not receive it.
	PeerSilence struct {
		Pub     PublicationID
		Silent  bool
		Stalled bool // the silence is a lack of packets, as in an outage
	}
)

func (RoomChanged) key() string          { return "room" }
func (Ending) key() string               { return "end" }
func (Restarting) key() string           { return "restart" }
func (ChatGap) key() string              { return "gap" }
func (Recording) key() string            { return "" }
func (Ended) key() string                { return "" }
func (Relocated) key() string            { return "" }
func (Joined) key() string               { return "" }
func (Left) key() string                 { return "" }
func (Knocked) key() string              { return "" }
func (Admitted) key() string             { return "" }
func (Entered) key() string              { return "" }
func (e Changed) key() string            { return "p/" + string(e.P.ID.uuid[:]) }
func (HandsLowered) key() string         { return "" }
func (Published) key() string            { return "" }
func (e PublicationChanged) key() string { return "u/" + string(e.Pub.ID.uuid[:]) }
func (Unpublished) key() string          { return "" }
func (e Talking) key() string            { return "t/" + string(e.ID.uuid[:]) }
func (e Quality) key() string            { return "q/" + string(e.ID.uuid[:]) }
func (e Wanted) key() string             { return "w/" + string(e.ID.uuid[:]) }
func (Unplayable) key() string           { return "" }
func (Said) key() string                 { return "" }
func (ChatCleared) key() string          { return "" }
func (e SeenBy) key() string             { return "r/" + e.Scope + "/" + string(e.By.uuid[:]) }
func (e TypingNow) key() string {
	return "y/" + string(e.From.uuid[:]) + string(e.To.uuid[:])
}
func (Data) key() string          { return "" }
func (e DocChanged) key() string  { return "d/" + e.Doc.Key }
func (Kicked) key() string        { return "" }
func (MuteAsked) key() string     { return "" }
func (Invited) key() string       { return "" }
func (PeerCandidate) key() string { return "" }
func (e PeerChanged) key() string { return "s/" + string(e.Peer.uuid[:]) }
func (e PeerPath) key() string    { return "silent/" + string(e.Peer.uuid[:]) }
func (e PeerNegotiate) key() string {
	return "n/" + string(e.Peer.uuid[:])
}
func (PeerTrack) key() string     { return "" }
func (PeerChannel) key() string   { return "" }
func (PeerMessage) key() string   { return "" }
func (e PeerStarved) key() string { return "starved/" + string(e.Peer.uuid[:]) + string(e.Pub.uuid[:]) }
func (e PeerHeard) key() string   { return "h/" + string(e.Pub.uuid[:]) }
func (e PeerSilence) key() string { return "m/" + string(e.Pub.uuid[:]) }

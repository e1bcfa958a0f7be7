package link

import (
	"time"

	"dragoman/bridge"
)

// Messages that manage links and streams.
type (
	// Hello is the first message of a control stream in each direction.
	Hello struct {
		Proto uint8
	}
	// Beat is the heartbeat, sent every Config.Beat unless both ends are idle.
	Beat struct {
		At    int64         // the sender's clock in Unix milliseconds; 0 if not provided
		Quiet time.Duration // time since the sender last received a message on this stream
		Idle  time.Duration // a longer interval that the sender offers; the link uses the shorter of both offers
	}
	// Call asks the dialing node to open a stream, because a gRPC server cannot open one.
	Call struct{ Stream uint64 }
	// Called is the first message of the stream that a Call requested.
	Called struct{ Stream uint64 }
	// Tunnel asks a node to connect the stream to another member's link address. The response has no body, and
	// Tunneled messages follow in both directions.
	Tunnel struct{ To bridge.NodeID }
	// Tunneled carries bytes of a forwarded connection, or one datagram of a media relay.
	Tunneled struct{ Data []byte }
)

// Requests and their responses. Each request has its own stream.
type (
	// Locate asks a room's home node for its owner. With Make, the home node picks an owner if there is none. The
	// response is Located or a NotFound error.
	Locate struct {
		Room bridge.RoomID
		Make bool
	}
	// Located names a room's current or designated owner.
	Located struct {
		Owner bridge.NodeID
		Epoch uint64
	}
	// Holds asks whether a node owns a room. The response is Located or a NotFound error.
	Holds struct{ Room bridge.RoomID }
	// Announce notifies a home node of rooms that the sender owns or no longer owns. The response is Conflicts.
	Announce struct {
		Have []Holding
		Gone []bridge.RoomID
	}
	// Holding is a room, its owner and its epoch.
	Holding struct {
		Room  bridge.RoomID
		Owner bridge.NodeID
		Epoch uint64
	}
	// Conflicts lists the announced rooms that have an older owner. The announcing node must hand them over.
	Conflicts struct{ Rooms []Holding }
	// Yield asks a room's owner to hand it over to an older owner. The response has no body.
	Yield struct{ To Holding }
	// Adopt transfers a room's state to its new owner in a handover. The participants are restored later by their
	// nodes. The response has no body.
	Adopt struct {
		At  Holding
		Was bridge.State
	}
	// Create creates a room on the receiving node. The response has no body.
	Create struct {
		Spec  bridge.Spec
		Epoch uint64
	}
	// LookUp asks a room's owner for its public information. The response is Found.
	LookUp struct {
		Room  bridge.RoomID
		Epoch uint64      // from Located
		Has   BreakoutsID // of the sender's mirror; may be zero

		Members bool              // also return the result of bridge.Host.ReadMembers; the previous release ignores it
		Only    *bridge.Selection // with Members
	}
	// BreakoutsID identifies a state of open breakout groups in one instance of a room.
	BreakoutsID struct {
		FirstRoom bridge.RoomID // random for each round
		Version   uint64
	}
	// Found is the response to LookUp.
	Found struct {
		Info          bridge.Info
		SameBreakouts bool // Info.Breakouts is omitted, because it matches LookUp.Has

		// Members is the response to LookUp.Members, without its Room. It is nil if it might exceed MaxMessage.
		Members *bridge.Snapshot
	}
	// ListRooms asks a node for the rooms that it owns. The response is Listed.
	ListRooms struct {
		After    bridge.RoomID // only rooms with a greater ID
		MaxBytes int           // approximate size of the response; 0: no limit
		Unlisted bool          // include the unlisted rooms
		Since    uint64        // only the changes since this Version; 0: all rooms, which the previous release always lists
	}
	// Listed is the response to ListRooms.
	Listed struct {
		Rooms []bridge.Info // sorted by ID
		More  bool          // further rooms exceed MaxBytes

		// See bridge.RoomChanges.
		Version uint64
		Partial bool
		Ended   []bridge.RoomID
		Moved   []bridge.RoomID
	}
	// Drain asks a node to start or cancel a drain. The response has no body.
	Drain struct{ On bool }
	// Report asks a node for its status on a topic, so that an operator can inspect all nodes from one. The
	// response is Reported.
	Report struct {
		Topic string
		// Stream requests any number of Reported messages. An envelope without a body ends them.
		Stream bool
	}
	// Reported is the response to Report. The topic defines the format of Data.
	Reported struct{ Data []byte }
	// Inspect asks a node for the state of its links and keys. The response is Inspected.
	Inspect struct{ SplitWithin time.Duration }
	// Inspected is the response to Inspect.
	Inspected struct {
		Faults []Fault
		Keys   []string // IDs of the gossip keys, in the order of the key file
		// Registered counts the reachable nodes in the sender's database, and Oldest is the one that started first.
		// Both are zero unless the sender has just renewed its own registration.
		Registered int
		Oldest     bridge.NodeID
		Split      []bridge.RoomID // see bridge.Local.ListSplitRooms
	}
	// Release asks a node to release a detached session whose client is resuming on the sender. The response is
	// Released, or NotFound if the node does not have the token.
	Release struct{ Token bridge.ResumeToken }
	// Released identifies the participant that the client may now resume; see bridge.JoinRequest.
	Released struct {
		Room bridge.RoomID
		ID   bridge.ParticipantID
	}
)

// Messages for media relays between two nodes. RelayEnd and RelayBye are requests. The others use a stream that
// the subscribing node opens to the origin node.
type (
	// RelayEnd carries the ICE and DTLS parameters of one end of a relay. The response is a RelayEnd, or Exists if
	// the receiver is itself opening a relay.
	RelayEnd struct {
		Relay       uint64 // identifies the relay between these two nodes
		Ufrag       string
		Password    bridge.Secret
		Candidates  []string
		Fingerprint string
		// Tunnel requests, or confirms, that the relay's datagrams follow on this stream as Tunneled messages.
		Tunnel bool
		// Probe tests the direct path with a relay that carries no tracks and replaces no other relay.
		Probe  bool
		Shards int // see media.RelayParams
	}
	// RelayBye reports that the sender has closed its end of a relay. The response has no body.
	RelayBye struct{ Relay uint64 }
	// RelayPull changes the subscribing node's subscriptions. The first RelayPull of a stream is the complete set
	// and replaces all earlier subscriptions.
	RelayPull struct {
		Relay   uint64
		Watch   []RelayWatch           // publications for which to send RelayOffers
		Take    []RelayTake            // layers to start sending
		Drop    []uint32               // SSRCs of the layers to stop sending
		Unwatch []bridge.PublicationID // publications to stop watching; their layers stop too
	}
	// RelayWatch is a publication of a room.
	RelayWatch struct {
		Room bridge.RoomID
		ID   bridge.PublicationID
	}
	// RelayTake requests a layer and assigns its SSRC.
	RelayTake struct {
		ID    bridge.PublicationID
		Track bridge.Track
		RID   string
		SSRC  uint32
		// Selective requests audio only while it is among the loudest voices on the origin node, and video only as
		// stills. A RelayTake for an SSRC that is being sent changes this field.
		Selective bool
	}
	// RelayOffers reports changes to watched publications, and the SSRCs of refused layers.
	RelayOffers struct {
		Of      []RelayOffer
		Refused []uint32
	}
	// RelayOffer is the state of a publication on its origin node.
	RelayOffer struct {
		ID         bridge.PublicationID
		FromClient bool // a client of the sender publishes it, and the subscribing node may receive it
		Talking    bool
		Open       bool // the audio is not muted
		OpenVideo  bool
		Sound      bool
		Layers     []RelayLayer // video layers, lowest first
		// MaxSpeakers is the number of a room's microphones that the sender selects; 0: it selects none.
		MaxSpeakers int
		Microphone  bool // the audio is subject to that selection
	}
	// RelayLayer describes an available video layer.
	RelayLayer struct {
		RID           string
		Width, Height int
		Bitrate       int // bit/s
	}
	// Place asks a room's owner for the origin node of each publication, and whether Node has a participant who
	// may subscribe. The response is Placed.
	Place struct {
		Room bridge.RoomID
		Pubs []bridge.PublicationID
		Node bridge.NodeID
	}
	// Placed lists the origin nodes in the order of Pubs; an unknown origin is empty. Sits is true if Node may
	// subscribe.
	Placed struct {
		At   []bridge.NodeID
		Sits bool
	}
)

// Messages on the stream from an edge (a node with clients in a room) to the room's owner.
type (
	// Attach is the first message. Claims are the edge's existing members. Was is the edge's copy of the room's
	// state, in case the owner has to reopen the room. The response is Attached.
	Attach struct {
		Room   bridge.RoomID
		Epoch  uint64
		Claims []bridge.Claim
		Was    *bridge.State
	}
	// Attached carries the room's current state, and for each claim whether it was accepted.
	Attached struct {
		State *bridge.State // only if there were claims
		Taken []bool
	}
	// Join adds a member to the room. The response is Seated.
	Join struct{ Request bridge.JoinRequest }
	// Seated carries a member's snapshot of the room.
	Seated struct{ At bridge.Snapshot }
	// Applied precedes the response to a command that has succeeded, but is not stored yet; see bridge.Starter.
	Applied struct{}
	// Leave removes a member from the room.
	Leave struct{ Reason bridge.Reason }
	// Away reports that a client is temporarily disconnected, or has reconnected.
	Away struct {
		Away  bool
		Grace time.Duration
	}
	// Retake requests a fresh snapshot for a resumed session. The response is Seated.
	Retake struct{}
	// Restart marks the point after which a member's events are newer than the snapshot in the next Seated.
	Restart struct{}
	// Over reports that a member's session has ended. The envelope's Err gives the reason.
	Over struct{}
	// Moving names the room's new owner. It is the last message of a stream.
	Moving struct{ To Holding }
)

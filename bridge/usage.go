package bridge

// Usage is the state of a peer at one moment.
type Usage struct {
	// Demand has the tracks that the client sends, by publication and Track.
	Demand map[PublicationID][2]Demand
	// Packets counts the packets in both directions since the peer was created. Lost counts those whose first
	// transmission did not arrive. Either may decrease when a stream is replaced.
	Packets, Lost uint64
	// State is the state of the transport.
	State PeerState
}

// Demand is the subscribers' request for one track, regardless of their bandwidth.
type Demand struct {
	Subscribed bool
	// RIDs are the requested simulcast layers, without duplicates; the empty RID means the highest. Another node
	// or server always requests the highest, because it selects among the active layers itself.
	RIDs []string
}

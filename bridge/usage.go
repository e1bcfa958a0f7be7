package bridge

// A UsageReporter is a Peer that can say how its client's media are used and how much gets lost.
type UsageReporter interface {
	Usage() Usage
}

// Usage is the state of a peer at one moment.
type Usage struct {
	// Demand has the tracks that the client sends, by publication and Track.
	Demand map[PublicationID][2]Demand
	// Packets counts both directions since the peer began; Lost those that did not arrive at
	// the first try. Either may fall when a stream is replaced.
	Packets, Lost uint64
}

// Demand is what subscribers ask for of one track, whatever their bandwidth allows.
type Demand struct {
	Subscribed bool
	// RIDs are the simulcast layers asked for, each once; the empty one means the best. Another
	// node or server always asks for the best, as it chooses among the layers that flow.
	RIDs []string
}

// Usage is the engine's, or empty if it reports none.
func (l *leg) Usage() Usage {
	if r, ok := l.Peer.(UsageReporter); ok {
		return r.Usage()
	}
	return Usage{}
}

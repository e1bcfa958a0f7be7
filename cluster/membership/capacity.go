package membership

// MaxURL is the length of the longest Capacity.URL, in bytes.
const MaxURL = 128

// Capacity describes which new clients a node can serve.
type Capacity struct {
	Known   bool   // false for a node that is starting
	NoStore bool   // the node cannot use the database
	Level   uint8  // a load.Level
	Percent uint8  // load, rounded so that it changes rarely
	URL     string // at which clients reach this very node; may be empty
}

// Flags in the encoding of a Capacity.
const (
	capacityKnown = 1 << iota
	capacityNoStore
	_ // set by 0.5.0 and 0.6.0
)

// appendCapacity appends the flags, Level, Percent and the length-prefixed URL. A URL that is too long is omitted.
func appendCapacity(b []byte, c Capacity) []byte {
	if !c.Known {
		return b
	}
	flags := byte(capacityKnown)
	if c.NoStore {
		flags |= capacityNoStore
	}
	if len(c.URL) > MaxURL {
		c.URL = ""
	}
	return append(append(b, flags, c.Level, c.Percent, byte(len(c.URL))), c.URL...)
}

// parseCapacity decodes the optional capacity, and returns the remaining bytes.
func parseCapacity(b []byte) (_ Capacity, rest []byte) {
	if len(b) < 4 || b[0]&capacityKnown == 0 || len(b) < 4+int(b[3]) {
		return Capacity{}, b
	}
	end := 4 + int(b[3])
	return Capacity{
		Known: true, NoStore: b[0]&capacityNoStore != 0,
		Level: b[1], Percent: b[2], URL: string(b[4:end]),
	}, b[end:]
}

// SetCapacity sets this node's capacity. A change of Percent alone is announced within loadInterval, any other
// immediately.
func (g *Gossip) SetCapacity(c Capacity) {
	var before Capacity
	g.updateSelf(func(n *Node) { before, n.Capacity = n.Capacity, c })
	if before.Percent = c.Percent; before != c {
		signal(g.announceNow)
	}
}

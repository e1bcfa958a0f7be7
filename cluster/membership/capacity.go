package membership

// MaxURL is the length of the longest Capacity.URL, in bytes.
const MaxURL = 128

// maxTimeline is the length of the longest Capacity.Timeline, in bytes.
const maxTimeline = 43

// timelineTag precedes Capacity.Timeline, which follows Node.Release. Like releaseTag, it lacks the bit capacityKnown.
const timelineTag = 0x84

// Capacity describes which new clients a node can serve.
type Capacity struct {
	Known   bool   // false for a node that is starting
	NoStore bool   // the node cannot use the database
	Level   uint8  // a load.Level
	Percent uint8  // load, rounded so that it changes rarely
	URL     string // at which clients reach this very node; may be empty
	// Timeline is the latest timeline of the database that the node has seen, in the store's encoding; may be empty.
	Timeline string
}

// Flags in the encoding of a Capacity.
const (
	capacityKnown = 1 << iota
	capacityNoStore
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

// appendTimeline appends the tag and the length-prefixed timeline, unless that is empty or too long.
func appendTimeline(b []byte, timeline string) []byte {
	if timeline == "" || len(timeline) > maxTimeline {
		return b
	}
	return append(append(b, timelineTag, byte(len(timeline))), timeline...)
}

func parseTimeline(b []byte) string {
	size, rest := parseTagged(b, timelineTag)
	if len(rest) < int(size) {
		return ""
	}
	return string(rest[:size])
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

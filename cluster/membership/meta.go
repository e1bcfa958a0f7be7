package membership

import "dragoman/bridge"

// metaVersion is the first byte of a node's metadata. It is followed by Proto, State, Load and three
// length-prefixed strings, and optionally Links, a Capacity, Release and the Capacity's Timeline. Later releases may append
// fields without changing the version.
const metaVersion = 1

// linksTag precedes Node.Links, directly after the strings. Both are omitted if the count is 0.
const linksTag = 0x80

// releaseTag precedes Node.Release. It lacks the bit capacityKnown, so no release mistakes it for a Capacity.
const releaseTag = 0x82

// stateLeaving replaces Draining while Node.Leaving is set. Every release reads an unknown state as Draining.
const stateLeaving = 0x80

// appendMeta appends a node's gossip metadata to b.
func appendMeta(b []byte, n Node) ([]byte, error) {
	state := byte(n.State)
	if n.Leaving {
		state = stateLeaving
	}
	b = append(b, metaVersion, n.Proto, state, n.Load)
	for _, t := range []struct {
		text string
		most int
	}{{n.Link, maxAddress}, {n.Media, maxAddress}, {n.Version, maxVersion}} {
		if len(t.text) > t.most {
			return nil, bridge.Errorf(bridge.BadRequest, "%q is longer than %d bytes", t.text, t.most)
		}
		b = append(b, byte(len(t.text)))
		b = append(b, t.text...)
	}
	if n.Links > 0 {
		b = append(b, linksTag, n.Links)
	}
	b = appendCapacity(b, n.Capacity)
	if n.Release > 0 {
		b = append(b, releaseTag, n.Release)
	}
	return appendTimeline(b, n.Capacity.Timeline), nil
}

// parseMeta decodes gossip metadata into n.
func parseMeta(b []byte, n *Node) error {
	short := bridge.Errorf(bridge.BadRequest, "the node's gossip metadata is truncated")
	if len(b) < 4 {
		return short
	}
	if b[0] != metaVersion {
		return bridge.Errorf(bridge.NotSupported, "unsupported gossip metadata version %d", b[0])
	}
	meta := Node{Proto: b[1], State: State(b[2]), Leaving: b[2] == stateLeaving, Load: b[3]}
	if meta.State > Draining {
		meta.State = Draining // an unknown state from a newer release; draining is the safe assumption
	}
	b = b[4:]
	for _, text := range []*string{&meta.Link, &meta.Media, &meta.Version} {
		if len(b) < 1 || len(b) < 1+int(b[0]) {
			return short
		}
		*text = string(b[1 : 1+b[0]])
		b = b[1+b[0]:]
	}
	n.Links, b = parseTagged(b, linksTag)
	n.Proto, n.State, n.Leaving, n.Load = meta.Proto, meta.State, meta.Leaving, meta.Load
	n.Link, n.Media, n.Version = meta.Link, meta.Media, meta.Version
	n.Capacity, b = parseCapacity(b)
	n.Release, b = parseTagged(b, releaseTag)
	n.Capacity.Timeline = parseTimeline(b)
	return nil
}

// parseTagged decodes an optional byte that follows its tag, and returns the remaining bytes.
func parseTagged(b []byte, tag byte) (value uint8, rest []byte) {
	if len(b) < 2 || b[0] != tag {
		return 0, b
	}
	return b[1], b[2:]
}

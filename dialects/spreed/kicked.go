package spreed

import (
	"bytes"
	"slices"

	"dragoman/bridge"
)

// Documents reach a session in whatever room it is (PROTOCOL.md 3.3), and a kicked client still
// knows the Ids of the members. It must not reach them until the room admits it again, not even
// under a new Id. So documents from outside a room carry a digest of their sender.

// kickedMember is a participant who was kicked while the client was in the room.
type kickedMember struct {
	id     bridge.ParticipantID
	traces []string // digests
}

// maxBlocked is how many of the latest kicks are remembered.
const maxBlocked = 100

// digests returns the digests by which a participant is recognized. Its documents carry the first.
func (f idCodec) digests(p bridge.Participant) (all []string) {
	for _, t := range p.BanKeys() {
		all = append(all, f.mac("spreed-trace", []byte(t))[:22])
	}
	return all
}

// block remembers somebody who was sent away.
func (m *meeting) block(p bridge.Participant) {
	traces := m.s.ids.digests(p)
	if user := p.Attrs[attrUser]; user != "" { // the gate may have given it another id
		traces = append(traces, m.s.ids.digests(bridge.Participant{User: bridge.UserID(userPrefix + user)})...)
	}
	m.blocked = append(m.blocked, kickedMember{p.ID, traces})
	m.blocked = m.blocked[max(0, len(m.blocked)-maxBlocked):]
}

// unblock forgets that somebody was sent away: the room has let it in again.
func (m *meeting) unblock(p bridge.Participant) {
	if len(m.blocked) == 0 {
		return
	}
	traces := m.s.ids.digests(p)
	m.blocked = slices.DeleteFunc(m.blocked, func(e kickedMember) bool { return e.is(p.ID, traces...) })
}

func (e kickedMember) is(id bridge.ParticipantID, traces ...string) bool {
	return e.id == id || slices.ContainsFunc(traces, func(t string) bool { return slices.Contains(e.traces, t) })
}

// blocks reports whether somebody outside of the client's room was sent away from it.
func (m *meeting) blocks(from bridge.ParticipantID, traces ...string) bool {
	return m != nil && m.members[from] == nil && slices.ContainsFunc(m.blocked, func(e kickedMember) bool { return e.is(from, traces...) })
}

// The field that sign puts first in a document for the bus.
var signHead, signTail = []byte(`{"~by":"`), []byte(`",`)

// sign adds the sender's digest to a document.
func (s *speaker) sign(doc []byte) []byte {
	traces := s.ids.digests(bridge.Participant{User: s.userID(), Remote: s.c.Remote})
	if len(traces) == 0 || len(doc) <= len("{}") {
		return doc
	}
	return slices.Concat(signHead, []byte(traces[0]), signTail, doc[1:])
}

// signed splits what sign has joined.
func signed(data []byte) (by string, doc []byte) {
	rest, ok := bytes.CutPrefix(data, signHead)
	name, rest, found := bytes.Cut(rest, signTail)
	if !ok || !found {
		return "", data
	}
	return string(name), slices.Concat([]byte("{"), rest)
}

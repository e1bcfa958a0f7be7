package spreed

import (
	"bytes"
	"slices"

	"dragoman/bridge"
)

// Documents reach a session in any room (PROTOCOL.md 3.3), and a kicked client still knows the members' Ids. It
// must not reach them until the room admits it again, not even under a new Id. Documents from outside a room
// therefore carry a digest of their sender.

// kickedMember is a participant who was kicked while the client was in the room.
type kickedMember struct {
	id     bridge.ParticipantID
	traces []string // the result of idCodec.digests
}

// maxBlocked is the number of most recent kicks that are stored.
const maxBlocked = 100

// digests returns the digests that identify a participant. Its documents carry the first one.
func (c idCodec) digests(p bridge.Participant) (all []string) {
	for _, t := range p.BanKeys() {
		all = append(all, c.mac("spreed-trace", []byte(t))[:22])
	}
	return all
}

// block records a kicked participant.
func (m *meeting) block(p bridge.Participant) {
	traces := m.handler.ids.digests(p)
	if user := p.Attrs[attrUser]; user != "" { // see dialects.ParticipantUser
		traces = append(traces, m.handler.ids.digests(bridge.Participant{User: bridge.UserID(userPrefix + user)})...)
	}
	m.blocked = append(m.blocked, kickedMember{p.ID, traces})
	m.blocked = m.blocked[max(0, len(m.blocked)-maxBlocked):]
}

// unblock deletes the record of a kicked participant that the room has admitted again.
func (m *meeting) unblock(p bridge.Participant) {
	if len(m.blocked) == 0 {
		return
	}
	traces := m.handler.ids.digests(p)
	m.blocked = slices.DeleteFunc(m.blocked, func(k kickedMember) bool { return k.is(p.ID, traces...) })
}

func (k kickedMember) is(id bridge.ParticipantID, traces ...string) bool {
	return k.id == id || slices.ContainsFunc(traces, func(t string) bool { return slices.Contains(k.traces, t) })
}

// blocks reports whether a sender outside the client's room was kicked from that room.
func (m *meeting) blocks(from bridge.ParticipantID, traces ...string) bool {
	return m != nil && m.members.Get(from) == nil && slices.ContainsFunc(m.blocked, func(k kickedMember) bool { return k.is(from, traces...) })
}

// signHead and signTail enclose the field that addSenderDigest inserts at the start of a bus document.
var signHead, signTail = []byte(`{"~by":"`), []byte(`",`)

// addSenderDigest adds the sender's digest to a document.
func (h *connHandler) addSenderDigest(doc []byte) []byte {
	traces := h.ids.digests(bridge.Participant{User: h.userID(), Remote: h.conn.Remote})
	if len(traces) == 0 || len(doc) <= len("{}") {
		return doc
	}
	return slices.Concat(signHead, []byte(traces[0]), signTail, doc[1:])
}

// cutSenderDigest is the inverse of addSenderDigest.
func cutSenderDigest(data []byte) (by string, doc []byte) {
	rest, ok := bytes.CutPrefix(data, signHead)
	name, rest, found := bytes.Cut(rest, signTail)
	if !ok || !found {
		return "", data
	}
	return string(name), slices.Concat([]byte("{"), rest)
}

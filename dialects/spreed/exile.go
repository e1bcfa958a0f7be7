package spreed

import (
	"bytes"
	"slices"

	"dragoman/bridge"
)

// Documents reach sessions in whatever room they are (PROTOCOL.md 3.3). Whom a moderator has
// sent away from a room knows the Ids of those who were there, and reaches none of them
// until the room has let it in again, also not under another Id: documents that come from
// outside of a room say by a digest who has sent them.

// exile is somebody who was sent away while the client was there.
type exile struct {
	id     bridge.ParticipantID
	traces []string // digests
}

// maxExiles is how many are remembered, the latest.
const maxExiles = 100

// trace returns the digests of those by whom a participant is known again, the first of
// which is that of what it sends.
func (f forms) trace(p bridge.Participant) (all []string) {
	for _, t := range p.BanKeys() {
		all = append(all, f.mac("spreed-trace", []byte(t))[:22])
	}
	return all
}

// exile remembers somebody who was sent away.
func (m *meeting) exile(p bridge.Participant) {
	traces := m.s.forms.trace(p)
	if user := p.Attrs[attrUser]; user != "" { // the gate may have given it another id
		traces = append(traces, m.s.forms.trace(bridge.Participant{User: bridge.UserID(userPrefix + user)})...)
	}
	m.exiles = append(m.exiles, exile{p.ID, traces})
	m.exiles = m.exiles[max(0, len(m.exiles)-maxExiles):]
}

// pardon forgets that somebody was sent away: the room has let it in again.
func (m *meeting) pardon(p bridge.Participant) {
	if len(m.exiles) == 0 {
		return
	}
	traces := m.s.forms.trace(p)
	m.exiles = slices.DeleteFunc(m.exiles, func(e exile) bool { return e.is(p.ID, traces...) })
}

func (e exile) is(id bridge.ParticipantID, traces ...string) bool {
	return e.id == id || slices.ContainsFunc(traces, func(t string) bool { return slices.Contains(e.traces, t) })
}

// exiled reports whether somebody outside of the client's room was sent away from it.
func (m *meeting) exiled(from bridge.ParticipantID, traces ...string) bool {
	return m != nil && m.members[from] == nil && slices.ContainsFunc(m.exiles, func(e exile) bool { return e.is(from, traces...) })
}

// What is put before the first field of a document that goes through the house.
var signHead, signTail = []byte(`{"~by":"`), []byte(`",`)

// sign says in a document by whom it is.
func (s *speaker) sign(doc []byte) []byte {
	traces := s.forms.trace(bridge.Participant{User: s.userID(), Remote: s.c.Remote})
	if len(traces) == 0 || len(doc) <= len("{}") {
		return doc
	}
	return slices.Concat(signHead, []byte(traces[0]), signTail, doc[1:])
}

// signed takes a document and by whom it is apart.
func signed(data []byte) (by string, doc []byte) {
	rest, ok := bytes.CutPrefix(data, signHead)
	name, rest, found := bytes.Cut(rest, signTail)
	if !ok || !found {
		return "", data
	}
	return string(name), slices.Concat([]byte("{"), rest)
}

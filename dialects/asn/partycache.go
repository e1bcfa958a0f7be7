package asn

import (
	"encoding/binary"
	"sync/atomic"
	"unique"

	"dragoman/dialects/asn/rose"
)

// partyCache holds parties in their wire form. Each change goes to everybody in the room and each
// newcomer gets all parties, so a party is converted once and not once per client.
type partyCache struct {
	parties [4096]atomic.Pointer[described]
	changes [1024]atomic.Pointer[change]
}

// change records whether a party's transition is visible to clients.
type change struct {
	from, to unique.Handle[partyView]
	seen     bool
}

// described is a party in its wire form. It is shared, and never modified.
type described struct {
	of unique.Handle[partyView]
	as rose.ConferenceParty
}

// number chooses the party's slot in the cache.
func (m *member) number() int {
	id := m.who().ID.Array()
	return int(binary.BigEndian.Uint16(id[:]))
}

// changed reports whether the party looks different from what the client was last told.
func (s *partyCache) changed(m *member) bool {
	now := m.view()
	if now == m.told || m.told == (unique.Handle[partyView]{}) {
		return now != m.told
	}
	place := &s.changes[m.number()%len(s.changes)]
	c := place.Load()
	if c == nil || c.from != m.told || c.to != now {
		c = &change{m.told, now, differ(m.told.Value(), now.Value())}
		place.Store(c)
	}
	return c.seen
}

// mostKept is the largest self-description that is cached, in bytes.
const mostKept = 2 << 10

// describe returns the party as clients are told it (PROTOCOL.md 14).
func (s *partyCache) describe(m *member) rose.ConferenceParty {
	is := m.view()
	place := &s.parties[m.number()%len(s.parties)]
	if d := place.Load(); d != nil && d.of == is {
		return d.as
	}
	d := &described{is, *is.Value().party()}
	if len(m.who().Party) <= mostKept {
		place.Store(d)
	}
	return d.as
}

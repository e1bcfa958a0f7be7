package asn

import (
	"encoding/binary"
	"sync/atomic"
	"unique"

	"dragoman/dialects/asn/rose"
)

// partyCache holds parties in their wire form. Every change is sent to all parties and every joiner receives all
// parties, so the cache converts a party once instead of once per client.
type partyCache struct {
	parties [4096]atomic.Pointer[cachedParty]
	changes [1024]atomic.Pointer[cachedChange]
}

// cachedChange records whether a transition between two views is visible to clients.
type cachedChange struct {
	from, to unique.Handle[partyView]
	seen     bool
}

// cachedParty is a party in its wire form. It is shared and never modified.
type cachedParty struct {
	of unique.Handle[partyView]
	as rose.ConferenceParty
}

// cacheIndex selects the party's slot in the cache.
func (m *member) cacheIndex() int {
	id := m.info().ID.Array()
	return int(binary.BigEndian.Uint16(id[:]))
}

// changed reports whether the party's wire form differs from the one last sent to the client.
func (pc *partyCache) changed(m *member) bool {
	now := m.view()
	if now == m.lastSent || m.lastSent == (unique.Handle[partyView]{}) {
		return now != m.lastSent
	}
	slot := &pc.changes[m.cacheIndex()%len(pc.changes)]
	c := slot.Load()
	if c == nil || c.from != m.lastSent || c.to != now {
		c = &cachedChange{m.lastSent, now, differOnWire(m.lastSent.Value(), now.Value())}
		slot.Store(c)
	}
	return c.seen
}

// maxCachedDetails is the largest attrParty value, in bytes, for which a party is cached.
const maxCachedDetails = 2 << 10

// wireForm returns the party as it is sent to clients (PROTOCOL.md 14).
func (pc *partyCache) wireForm(m *member) rose.ConferenceParty {
	is := m.view()
	slot := &pc.parties[m.cacheIndex()%len(pc.parties)]
	if d := slot.Load(); d != nil && d.of == is {
		return d.as
	}
	d := &cachedParty{is, *is.Value().party()}
	if len(m.info().Party) <= maxCachedDetails {
		slot.Store(d)
	}
	return d.as
}

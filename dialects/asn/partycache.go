package asn

import (
	"sync/atomic"
	"unique"

	"dragoman/dialects/asn/rose"
)

// partyCache holds a party's latest wire form. The clients that share a member also share its cache, so a party is
// converted once instead of once per client.
type partyCache struct {
	party  atomic.Pointer[cachedParty]
	change atomic.Pointer[cachedChange]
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

// changed reports whether the party's wire form differs from the one last sent to the client.
func (m *member) changed() bool {
	now := m.view()
	if now == m.lastSent {
		return false
	}
	c := m.cache.change.Load()
	if c == nil || c.from != m.lastSent || c.to != now {
		c = &cachedChange{m.lastSent, now, differOnWire(m.lastSent.Value(), now.Value())}
		m.cache.change.Store(c)
	}
	return c.seen
}

// wireForm returns the party as it is sent to clients (PROTOCOL.md 14).
func (m *member) wireForm() rose.ConferenceParty {
	is, d := m.view(), m.cache.party.Load()
	if d == nil || d.of != is {
		d = &cachedParty{is, *is.Value().party()}
		m.cache.party.Store(d)
	}
	return d.as
}

package nkmedia

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
)

// Roles of members (PROTOCOL.md 6.4).
const (
	publisher = "publisher"
	listener  = "listener"
)

// attrSession is the prefix of the participant attributes that describe its sessions, one per
// session id. The value is "p" and the publication's id, or "l" and the id of the session that it
// listens to.
const attrSession = Name + "/session/"

// member is a member of a conference as the protocol sees it: one per session (PROTOCOL.md 6.4,
// 10.8).
type member struct {
	id, role, user, peer string
	pub                  bridge.PublicationID // of publishers
	soon                 bool                 // a foreign participant that may be something else in a moment
	nameless             bool                 // user is made up
	tracks               kinds                // of foreign publishers
	over                 bool                 // the client was told that it is over, and is told anew in a moment
	reader               bool                 // it is there for the message log only
	listed               bool                 // the client has found it in a list, and has not been told
}

// gainedTrack reports whether a foreign stream has gained audio or video. Its listeners must start again,
// because sessions are never renegotiated.
func (m member) gainedTrack(was member) bool { return m.tracks.and(was.tracks) != m.tracks }

// restarts reports whether a known member is being stopped and started again. late says that the pause
// in between has passed.
func (m member) restarts(was member, late bool) bool {
	if was.over {
		return !late
	}
	return m.gainedTrack(was)
}

// same reports whether there is nothing new to tell about a member.
func (m member) same(was member) bool {
	return !was.over && was.peer == m.peer && (m.nameless || !was.nameless)
}

// memberDoc is a member on the wire.
type memberDoc struct {
	Peer    string `json:"peer_id,omitempty"`
	Role    string `json:"role"`
	Session string `json:"session_id,omitempty"` // in events; in lists it is the key
	User    string `json:"user_id"`
}

func (m member) doc() memberDoc { return memberDoc{Peer: m.peer, Role: m.role, User: m.user} }

// body returns the body of an event about the member.
func (m member) body() memberDoc {
	d := m.doc()
	d.Session = m.id
	return d
}

// person is a participant with its streams. Each watching client holds one per participant, so it
// is kept small.
type person struct {
	id      bridge.ParticipantID
	name    string // what it is called; empty: nobody knows
	dialect string
	joined  time.Time
	attrs   map[string]string
	pubs    []stream
	known   bool // false: hidden, only its streams are known
	settled bool // the client has been told all that there is to tell (watch)
}

// stream is what somebody publishes.
type stream struct {
	id  bridge.PublicationID
	has kinds
}

func (p *person) set(now bridge.Participant) {
	p.name, p.dialect, p.joined, p.attrs = cmp.Or(now.Name, string(now.User)), now.Dialect, now.Joined, now.Attrs
}

// namePending reports whether a nameless participant may still send its name. Clients of some dialects
// do so after they have joined.
func (p *person) namePending() bool {
	return p.known && p.name == "" && time.Since(p.joined) < settleTime
}

// roster is who is in a room, by id. It is built of a snapshot and kept by events.
type roster struct{ people []*person }

func newRoster(at bridge.Snapshot) *roster {
	r := &roster{people: make([]*person, 0, len(at.Participants))}
	for _, now := range at.Participants {
		p := &person{id: now.ID, known: true}
		p.set(now)
		r.people = append(r.people, p)
	}
	slices.SortFunc(r.people, func(a, b *person) int { return compareIDs(a.id, b.id) })
	for _, pub := range at.Publications {
		r.owner(pub.Owner).put(pub)
	}
	return r
}

// byJoinTime returns the participants in the order of joining.
func (r *roster) byJoinTime() []*person {
	return slices.SortedStableFunc(slices.Values(r.people), func(a, b *person) int { return a.joined.Compare(b.joined) })
}

func compareIDs(a, b bridge.ParticipantID) int {
	x, y := a.Array(), b.Array()
	return bytes.Compare(x[:], y[:])
}

func (r *roster) index(id bridge.ParticipantID) (int, bool) {
	return slices.BinarySearchFunc(r.people, id, func(p *person, id bridge.ParticipantID) int { return compareIDs(p.id, id) })
}

// owner returns a participant, and adds it as hidden if it is not known.
func (r *roster) owner(id bridge.ParticipantID) *person {
	i, ok := r.index(id)
	if !ok {
		r.people = slices.Insert(r.people, i, &person{id: id})
	}
	return r.people[i]
}

func (r *roster) find(id bridge.ParticipantID) *person {
	if i, ok := r.index(id); ok {
		return r.people[i]
	}
	return nil
}

// subject returns the participant whom a roster event is about.
func subject(e bridge.Event) (id bridge.ParticipantID, ok bool) {
	switch e := e.(type) {
	case bridge.Joined:
		return e.P.ID, true
	case bridge.Changed:
		return e.P.ID, true
	case bridge.Left:
		return e.P.ID, true
	case bridge.Published:
		return e.Pub.Owner, true
	case bridge.PublicationChanged:
		return e.Pub.Owner, true
	case bridge.Unpublished:
		return e.Pub.Owner, true
	}
	return id, false
}

// apply updates the roster and returns the participant whose members may have changed, or nil.
func (r *roster) apply(e bridge.Event) *person {
	id, ok := subject(e)
	if !ok {
		return nil
	}
	p := r.owner(id)
	switch e := e.(type) {
	case bridge.Joined:
		p.set(e.P)
		p.known = true
	case bridge.Changed:
		p.set(e.P)
	case bridge.Left:
		p.known, p.pubs, p.attrs = false, nil, nil
		r.people = slices.DeleteFunc(r.people, func(o *person) bool { return o == p })
	case bridge.Published:
		p.put(e.Pub)
	case bridge.PublicationChanged:
		p.put(e.Pub)
	case bridge.Unpublished:
		p.pubs = slices.DeleteFunc(p.pubs, func(o stream) bool { return o.id == e.Pub.ID })
	}
	return p
}

func (p *person) put(pub bridge.Publication) {
	s := stream{pub.ID, kindsOf(pub)}
	if i := slices.IndexFunc(p.pubs, func(o stream) bool { return o.id == s.id }); i >= 0 {
		p.pubs[i] = s
		return
	}
	p.pubs = append(p.pubs, s)
}

// members returns the members that stand for a participant. One of another dialect is a publisher
// per stream, or a listener if it has none (PROTOCOL.md 10.8).
func (p *person) members() (all []member) {
	if p.dialect == Name {
		return p.own()
	}
	for _, pub := range p.pubs {
		if !pub.has.none() {
			all = append(all, member{id: memberID(pub.id), role: publisher, user: p.user(), pub: pub.id, soon: p.namePending(), nameless: p.name == "", tracks: pub.has})
		}
	}
	if len(all) == 0 && p.known {
		m := p.asListener()
		m.soon = true
		all = append(all, m)
	}
	return all
}

// asListener returns the member that stands for a participant of another dialect without a stream.
func (p *person) asListener() member {
	return member{id: "session-" + p.id.String(), role: listener, user: p.user(), nameless: p.name == ""}
}

// withStandIn adds a listener while a participant's only member restarts, or it would seem gone.
func (p *person) withStandIn(want, told []member, late bool) []member {
	if len(want) != 1 || !p.known {
		return want
	}
	if i := indexOf(told, want[0].id); i < 0 || told[i].listed || !want[0].restarts(told[i], late) {
		return want
	}
	return []member{p.asListener(), want[0]}
}

// own returns the sessions of a participant of this dialect, ordered by id.
func (p *person) own() (all []member) {
	for key, what := range p.attrs {
		id, ok := strings.CutPrefix(key, attrSession)
		if !ok {
			continue
		}
		m := member{id: id, role: listener, user: p.user()}
		if peer, ok := strings.CutPrefix(what, "l"); ok {
			m.peer = peer
		} else {
			i := slices.IndexFunc(p.pubs, func(pub stream) bool { return "p"+pub.id.String() == what })
			if i < 0 {
				continue // not yet, or not any more
			}
			m.role, m.pub = publisher, p.pubs[i].id
		}
		all = append(all, m)
	}
	slices.SortFunc(all, func(a, b member) int { return strings.Compare(a.id, b.id) })
	if len(all) == 0 && p.known && p.attrs[attrReads] != "" {
		all = append(all, member{id: "session-" + p.id.String(), role: listener, user: p.user(), soon: true, reader: true})
	}
	return all
}

// user returns a participant's name, or makes one up.
func (p *person) user() string {
	if p.name != "" {
		return p.name
	}
	return cmp.Or(p.dialect, "somebody") + "-" + p.id.String()[:8]
}

// memberID is the id of a stream as a session, unless its client has chosen one.
func memberID(id bridge.PublicationID) string { return "session-" + id.String() }

// member returns the member with an id, and its participant.
func (r *roster) member(id string) (member, *person) {
	for _, p := range r.people {
		for _, m := range p.members() {
			if m.id == id {
				return m, p
			}
		}
	}
	return member{}, nil
}

// publishes returns the tracks of one of the participant's streams.
func (p *person) publishes(id bridge.PublicationID) kinds {
	for _, pub := range p.pubs {
		if pub.id == id {
			return pub.has
		}
	}
	return kinds{}
}

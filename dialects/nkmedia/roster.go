package nkmedia

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
)

// Roles of members (PROTOCOL.md 6.4).
const (
	publisher = "publisher"
	listener  = "listener"
)

// attrSession is the prefix of the attributes that describe a participant's sessions, one per session ID. The
// value is "p" and the publication ID for a publisher, or "l" and the publisher's session ID for a listener.
const attrSession = Name + "/session/"

// member is a conference member as the protocol defines it: one per session (PROTOCOL.md 6.4, 10.8).
type member struct {
	id, role, user, peer string
	pub                  bridge.PublicationID // set for publishers
	provisional          bool                 // provisional: the participant may be about to publish, leave or send its name
	nameless             bool                 // user is a placeholder
	tracks               dialects.Kinds       // set for publishers of other dialects
	over                 bool                 // stopped_member was sent, and started_member follows shortly
	reader               bool                 // only reads the message log
	listed               bool                 // the client knows the member from get_info, not from started_member
}

// gainedTrack reports whether a stream of another dialect has gained audio or video. Its listeners must start
// again, because sessions are never renegotiated.
func (m member) gainedTrack(was member) bool { return m.tracks.And(was.tracks) != m.tracks }

// restarts reports whether a known member is being stopped and started again. late is true once the pause in
// between has passed.
func (m member) restarts(was member, late bool) bool {
	if was.over {
		return !late
	}
	return m.gainedTrack(was)
}

// same reports whether the client needs no event about a member that it knows as was.
func (m member) same(was member) bool {
	return !was.over && was.peer == m.peer && (m.nameless || !was.nameless)
}

// memberDoc is a member on the wire.
type memberDoc struct {
	Peer    string `json:"peer_id,omitempty"`
	Role    string `json:"role"`
	Session string `json:"session_id,omitempty"` // only in events; lists use it as the key
	User    string `json:"user_id"`
}

func (m member) doc() memberDoc { return memberDoc{Peer: m.peer, Role: m.role, User: m.user} }

// body returns the body of an event about the member.
func (m member) body() memberDoc {
	d := m.doc()
	d.Session = m.id
	return d
}

// rosterEntry is a participant with its streams. Each watching client holds one per participant, so it is kept
// small.
type rosterEntry struct {
	id      bridge.ParticipantID
	name    string // display name or user ID; empty if neither is known
	dialect string
	joined  time.Time
	attrs   map[string]string
	pubs    []stream
	known   bool // false for a hidden participant, of which only the streams are known
	active  bool // known, and not only a reader; counted in roster.active
	settled bool // the client is up to date; see watch.dropIfSettled
}

// stream is a publication with its tracks.
type stream struct {
	id  bridge.PublicationID
	has dialects.Kinds
}

func (p *rosterEntry) set(now bridge.Participant) {
	p.name, p.dialect, p.joined, p.attrs = cmp.Or(now.Name, string(now.User)), now.Dialect, now.Joined, now.Attrs
}

// namePending reports whether a participant without a name may still send one. Clients of some dialects do so
// after they have joined.
func (p *rosterEntry) namePending() bool {
	return p.known && p.name == "" && time.Since(p.joined) < settleTime
}

// roster lists the participants of a room, sorted by ID. It is built from a snapshot and updated by events.
type roster struct {
	people []*rosterEntry
	active int // number of participants that do more than read
}

func newRoster(at bridge.Snapshot) *roster {
	r := &roster{people: make([]*rosterEntry, 0, len(at.Participants))}
	for _, now := range at.Participants {
		p := &rosterEntry{id: now.ID, known: true}
		p.set(now)
		r.people = append(r.people, p)
	}
	slices.SortFunc(r.people, func(a, b *rosterEntry) int { return compareIDs(a.id, b.id) })
	for _, pub := range at.Publications {
		r.getOrAdd(pub.Owner).put(pub)
	}
	for _, p := range r.people {
		r.recount(p)
	}
	return r
}

// recount updates the number of active participants after p has changed. Every watching client needs that number
// for every event, so a scan of the roster would make an event's cost quadratic in the size of the room.
func (r *roster) recount(p *rosterEntry) {
	if p.active {
		r.active--
	}
	if p.active = p.known && !p.isReader(); p.active {
		r.active++
	}
}

// byJoinTime returns the participants in the order of joining.
func (r *roster) byJoinTime() []*rosterEntry {
	return slices.SortedStableFunc(slices.Values(r.people), func(a, b *rosterEntry) int { return a.joined.Compare(b.joined) })
}

func compareIDs(a, b bridge.ParticipantID) int {
	x, y := a.Array(), b.Array()
	return bytes.Compare(x[:], y[:])
}

func (r *roster) index(id bridge.ParticipantID) (int, bool) {
	return slices.BinarySearchFunc(r.people, id, func(p *rosterEntry, id bridge.ParticipantID) int { return compareIDs(p.id, id) })
}

// getOrAdd returns a participant, and adds it as hidden if it is not in the roster.
func (r *roster) getOrAdd(id bridge.ParticipantID) *rosterEntry {
	i, ok := r.index(id)
	if !ok {
		r.people = slices.Insert(r.people, i, &rosterEntry{id: id})
	}
	return r.people[i]
}

func (r *roster) find(id bridge.ParticipantID) *rosterEntry {
	if i, ok := r.index(id); ok {
		return r.people[i]
	}
	return nil
}

// subject returns the participant that a roster event is about.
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
func (r *roster) apply(e bridge.Event) *rosterEntry {
	id, ok := subject(e)
	if !ok {
		return nil
	}
	p := r.getOrAdd(id)
	switch e := e.(type) {
	case bridge.Joined:
		p.set(e.P)
		p.known = true
	case bridge.Changed:
		p.set(e.P)
	case bridge.Left:
		p.known, p.pubs, p.attrs = false, nil, nil
		i, _ := r.index(id)
		r.people = slices.Delete(r.people, i, i+1)
	case bridge.Published:
		p.put(e.Pub)
	case bridge.PublicationChanged:
		p.put(e.Pub)
	case bridge.Unpublished:
		p.pubs = slices.DeleteFunc(p.pubs, func(o stream) bool { return o.id == e.Pub.ID })
	}
	r.recount(p)
	return p
}

func (p *rosterEntry) put(pub bridge.Publication) {
	s := stream{pub.ID, dialects.KindsOf(pub)}
	if i := slices.IndexFunc(p.pubs, func(o stream) bool { return o.id == s.id }); i >= 0 {
		p.pubs[i] = s
		return
	}
	p.pubs = append(p.pubs, s)
}

// members returns the members that represent a participant. A participant of another dialect is one publisher per
// stream, or a listener if it has no stream (PROTOCOL.md 10.8).
func (p *rosterEntry) members() (all []member) {
	if p.dialect == Name {
		return p.sessionMembers()
	}
	for _, pub := range p.pubs {
		if !pub.has.None() {
			all = append(all, member{id: memberID(pub.id), role: publisher, user: p.user(), pub: pub.id, provisional: p.namePending(), nameless: p.name == "", tracks: pub.has})
		}
	}
	if len(all) == 0 && p.known {
		m := p.asListener()
		m.provisional = true
		all = append(all, m)
	}
	return all
}

// asListener returns the member that represents a participant of another dialect without a stream.
func (p *rosterEntry) asListener() member {
	return member{id: "session-" + p.id.String(), role: listener, user: p.user(), nameless: p.name == ""}
}

// withStandIn adds a listener while a participant's only member restarts. Otherwise the participant would seem to
// have left.
func (p *rosterEntry) withStandIn(want, told []member, late bool) []member {
	if len(want) != 1 || !p.known {
		return want
	}
	if i := indexOf(told, want[0].id); i < 0 || told[i].listed || !want[0].restarts(told[i], late) {
		return want
	}
	return []member{p.asListener(), want[0]}
}

// sessionMembers returns the members of an NkMEDIA participant, sorted by session ID.
func (p *rosterEntry) sessionMembers() (all []member) {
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
				continue // not published yet, or already unpublished
			}
			m.role, m.pub = publisher, p.pubs[i].id
		}
		all = append(all, m)
	}
	slices.SortFunc(all, func(a, b member) int { return strings.Compare(a.id, b.id) })
	if len(all) == 0 && p.known && p.attrs[attrReads] != "" {
		all = append(all, member{id: "session-" + p.id.String(), role: listener, user: p.user(), provisional: true, reader: true})
	}
	return all
}

// user returns a participant's name, or a placeholder.
func (p *rosterEntry) user() string {
	if p.name != "" {
		return p.name
	}
	return cmp.Or(p.dialect, "somebody") + "-" + p.id.String()[:8]
}

// memberID returns the default session ID of a stream.
func memberID(id bridge.PublicationID) string { return "session-" + id.String() }

// member returns the member with the given ID, and its participant.
func (r *roster) member(id string) (member, *rosterEntry) {
	for _, p := range r.people {
		for _, m := range p.members() {
			if m.id == id {
				return m, p
			}
		}
	}
	return member{}, nil
}

// tracksOf returns the tracks of one of the participant's streams.
func (p *rosterEntry) tracksOf(id bridge.PublicationID) dialects.Kinds {
	for _, pub := range p.pubs {
		if pub.id == id {
			return pub.has
		}
	}
	return dialects.Kinds{}
}

package nkmedia

import (
	"bytes"
	"cmp"
	"maps"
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
	return !was.over && was.peer == m.peer && (m.nameless || m.user == was.user)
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

// rosterEntry is a participant with its streams. A watch shares its settled entries with other watches.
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

// sameState reports whether two entries result in the same members.
func (e *rosterEntry) sameState(o *rosterEntry) bool {
	samePerson := e.id == o.id && e.name == o.name && e.dialect == o.dialect && e.joined.Equal(o.joined)
	return samePerson && e.known == o.known && slices.Equal(e.pubs, o.pubs) && maps.Equal(e.attrs, o.attrs)
}

func (e *rosterEntry) equal(o *rosterEntry) bool {
	return e.settled == o.settled && e.active == o.active && e.sameState(o)
}

// stream is a publication with its tracks.
type stream struct {
	id  bridge.PublicationID
	has dialects.Kinds
}

func (e *rosterEntry) set(now bridge.Participant) {
	e.name, e.dialect, e.joined, e.attrs = cmp.Or(now.Name, string(now.User)), now.Dialect, now.Joined, now.Attrs
}

// namePending reports whether a participant without a name may still send one. Clients of some dialects do so
// after they have joined.
func (e *rosterEntry) namePending() bool {
	return e.known && e.name == "" && time.Since(e.joined) < settleTime
}

// roster lists the participants of a room. It is built from a snapshot and updated by events.
type roster struct {
	people *bridge.Roster[bridge.ParticipantID, rosterEntry]
	active int // number of participants that do more than read
}

// newRoster returns the roster of a session's snapshot. known selects the settled entries, and may be nil.
func newRoster(x *bridge.Session, known func(*rosterEntry) bool) *roster {
	r := &roster{people: bridge.NewRoster[bridge.ParticipantID](x, (*rosterEntry).equal)}
	for _, e := range listEntries(x.At) {
		r.recount(e)
		e.settled = known != nil && known(e)
		r.people.Put(e.id, *e)
	}
	return r
}

// listEntries returns the participants of a snapshot, followed by the hidden owners of its streams.
func listEntries(at bridge.Snapshot) []*rosterEntry {
	all := make([]*rosterEntry, 0, len(at.Participants))
	byID := make(map[bridge.ParticipantID]*rosterEntry, len(at.Participants))
	for _, now := range at.Participants {
		e := &rosterEntry{id: now.ID, known: true}
		e.set(now)
		all, byID[e.id] = append(all, e), e
	}
	for _, pub := range at.Publications {
		if byID[pub.Owner] == nil {
			byID[pub.Owner] = &rosterEntry{id: pub.Owner}
			all = append(all, byID[pub.Owner])
		}
		byID[pub.Owner].put(pub)
	}
	return all
}

// recount updates the number of active participants after e has changed. Every watching client needs that number
// for every event, so a scan of the roster would make an event's cost quadratic in the size of the room.
func (r *roster) recount(e *rosterEntry) {
	if e.active {
		r.active--
	}
	if e.active = e.known && !e.isReader(); e.active {
		r.active++
	}
}

// sortByJoinTime sorts participants in the order of joining, and returns them.
func sortByJoinTime(all []*rosterEntry) []*rosterEntry {
	slices.SortFunc(all, func(a, b *rosterEntry) int { return cmp.Or(a.joined.Compare(b.joined), compareIDs(a.id, b.id)) })
	return all
}

func compareIDs(a, b bridge.ParticipantID) int {
	x, y := a.Array(), b.Array()
	return bytes.Compare(x[:], y[:])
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
	p := r.people.Edit(id)
	if p == nil {
		p = r.people.Add(id, rosterEntry{id: id})
	}
	switch e := e.(type) {
	case bridge.Joined:
		p.set(e.P)
		p.known = true
	case bridge.Changed:
		p.set(e.P)
	case bridge.Left:
		p.known, p.pubs, p.attrs = false, nil, nil
		r.people.Delete(id)
	case bridge.Published:
		p.put(e.Pub)
	case bridge.PublicationChanged:
		p.put(e.Pub)
	case bridge.Unpublished:
		p.pubs = slices.DeleteFunc(slices.Clone(p.pubs), func(o stream) bool { return o.id == e.Pub.ID })
	}
	r.recount(p)
	return p
}

func (e *rosterEntry) put(pub bridge.Publication) {
	s := stream{pub.ID, dialects.KindsOf(pub)}
	e.pubs = slices.Clone(e.pubs)
	if i := slices.IndexFunc(e.pubs, func(o stream) bool { return o.id == s.id }); i >= 0 {
		e.pubs[i] = s
		return
	}
	e.pubs = append(e.pubs, s)
}

// members returns the members that represent a participant. A participant of another dialect is one publisher per
// stream, or a listener if it has no stream (PROTOCOL.md 10.8).
func (e *rosterEntry) members() (all []member) {
	if e.dialect == Name {
		return e.sessionMembers()
	}
	for _, pub := range e.pubs {
		if !pub.has.None() {
			all = append(all, member{id: memberID(pub.id), role: publisher, user: e.user(), pub: pub.id, provisional: e.namePending(), nameless: e.name == "", tracks: pub.has})
		}
	}
	if len(all) == 0 && e.known {
		m := e.asListener()
		m.provisional = true
		all = append(all, m)
	}
	return all
}

// asListener returns the member that represents a participant of another dialect without a stream.
func (e *rosterEntry) asListener() member {
	return member{id: "session-" + e.id.String(), role: listener, user: e.user(), nameless: e.name == ""}
}

// withStandIn adds a listener while a participant's only member restarts. Otherwise the participant would seem to
// have left.
func (e *rosterEntry) withStandIn(want, told []member, late bool) []member {
	if len(want) != 1 || !e.known {
		return want
	}
	if i := indexOf(told, want[0].id); i < 0 || told[i].listed || !want[0].restarts(told[i], late) {
		return want
	}
	return []member{e.asListener(), want[0]}
}

// sessionMembers returns the members of an NkMEDIA participant, sorted by session ID.
func (e *rosterEntry) sessionMembers() (all []member) {
	for key, what := range e.attrs {
		id, ok := strings.CutPrefix(key, attrSession)
		if !ok {
			continue
		}
		m := member{id: id, role: listener, user: e.user()}
		if peer, ok := strings.CutPrefix(what, "l"); ok {
			m.peer = peer
		} else {
			i := slices.IndexFunc(e.pubs, func(pub stream) bool { return "p"+pub.id.String() == what })
			if i < 0 {
				continue // not published yet, or already unpublished
			}
			m.role, m.pub = publisher, e.pubs[i].id
		}
		all = append(all, m)
	}
	slices.SortFunc(all, func(a, b member) int { return strings.Compare(a.id, b.id) })
	if len(all) == 0 && e.known && e.attrs[attrReads] != "" {
		all = append(all, member{id: "session-" + e.id.String(), role: listener, user: e.user(), provisional: true, reader: true})
	}
	return all
}

// user returns a participant's name, or a placeholder.
func (e *rosterEntry) user() string {
	if e.name != "" {
		return e.name
	}
	return cmp.Or(e.dialect, "somebody") + "-" + e.id.String()[:8]
}

// memberID returns the default session ID of a stream.
func memberID(id bridge.PublicationID) string { return "session-" + id.String() }

// tracksOf returns the tracks of one of the participant's streams.
func (e *rosterEntry) tracksOf(id bridge.PublicationID) dialects.Kinds {
	for _, pub := range e.pubs {
		if pub.id == id {
			return pub.has
		}
	}
	return dialects.Kinds{}
}

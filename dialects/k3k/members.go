package k3k

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unique"

	"dragoman/bridge"
)

// Roles and kinds of participation on the wire (PROTOCOL.md 7).
const (
	roleModerator = "moderator"
	kindUser      = "user"
	kindGuest     = "guest"
	kindPhone     = "sip"
)

// Attributes of participants.
const (
	attrAvatar = "avatar"    // the address of a picture, as other dialects have it, too
	attrOwner  = "k3k/owner" // made the room
)

// member is a participant as one client sees it. A room of a thousand has a million of them, so
// their common data is interned.
type member struct {
	is      unique.Handle[participant]
	hand    int64                // when it was raised or lowered last, as in participant
	talking bool                 // when it was told of first
	streams []bridge.Publication // oldest first; of each sort the first that has a track is shown
	told    map[sort]mediaState  // what the client was told; no entry: nothing
}

// participant is the fields of a bridge.Participant that this dialect uses. Times are Unix
// nanoseconds.
type participant struct {
	ID      bridge.ParticipantID
	User    bridge.UserID
	Name    string
	Dialect string
	Kind    bridge.Kind
	Role    bridge.Role
	Can     bridge.Permissions
	Joined  int64
	Hand    int64 // when it was raised; 0: it is down
	Avatar  string
	Groups  string // as in bridge.AttrGroups
	Owner   bool   // made the room
}

func shared(p bridge.Participant) unique.Handle[participant] {
	s := participant{
		ID: p.ID, User: p.User, Name: p.Name, Dialect: p.Dialect, Kind: p.Kind, Role: p.Role, Can: p.Can, Joined: p.Joined.UnixNano(),
		Avatar: p.Attrs[attrAvatar], Groups: p.Attrs[bridge.AttrGroups], Owner: p.Attrs[attrOwner] != "",
	}
	if !p.Hand.IsZero() {
		s.Hand = p.Hand.UnixNano()
	}
	return unique.Make(s)
}

func newMember(p bridge.Participant) *member {
	m := &member{is: shared(p), talking: p.Talking}
	m.hand = cmp.Or(m.who().Hand, m.who().Joined)
	return m
}

func (m *member) who() participant { return m.is.Value() }

// note notes what the client is told of a stream.
func (m *member) note(of sort, s mediaState) {
	if m.told == nil {
		m.told = map[sort]mediaState{}
	}
	m.told[of] = s
}

// mediaState is what a client may know of a stream. The zero one is none.
type mediaState struct {
	pub          bridge.PublicationID
	audio, video bool // sent, and not muted
}

func mediaStateOf(p bridge.Publication) mediaState {
	return mediaState{p.ID, p.Audio == bridge.Live, p.Video == bridge.Live}
}

// doc is the object of a media session; nil: there is none.
func (s mediaState) doc() *stateDoc {
	if s.pub.IsZero() {
		return nil
	}
	return &stateDoc{Video: s.video, Audio: s.audio}
}

// put notes a stream, new or changed.
func (m *member) put(p bridge.Publication) {
	if i := slices.IndexFunc(m.streams, func(o bridge.Publication) bool { return o.ID == p.ID }); i >= 0 {
		m.streams[i] = p
		return
	}
	m.streams = append(m.streams, p)
}

// remove forgets a stream.
func (m *member) remove(p bridge.Publication) {
	m.streams = slices.DeleteFunc(m.streams, func(o bridge.Publication) bool { return o.ID == p.ID })
}

// stream returns the stream of a sort that is shown: clients know one of each.
func (m *member) stream(sort sort) (bridge.Publication, bool) {
	for _, p := range m.streams {
		if sortOf(p.Source) == sort && !kindsOf(p).none() {
			return p, true
		}
	}
	return bridge.Publication{}, false
}

func (m *member) moderates() bool { return m.who().Role == bridge.Moderator }

// owns reports whether this is the one who made the room. Only this dialect can
// say so.
func (m *member) owns() bool { return m.who().Dialect == Name && m.who().Owner }

func (m *member) presents() bool { return m.who().Can.Has(bridge.PublishScreen) }

func (m *member) kind() string {
	switch {
	case m.who().Kind == bridge.Phone:
		return kindPhone
	case m.who().User != "":
		return kindUser
	}
	return kindGuest
}

func (m *member) role() string {
	switch {
	case m.moderates():
		return roleModerator
	case m.who().User != "":
		return kindUser
	}
	return kindGuest
}

func (m *member) groups() []string {
	return strings.FieldsFunc(m.who().Groups, func(r rune) bool { return r == '\n' })
}

// control is the object of that name (PROTOCOL.md 7.1).
func (m *member) control() controlDoc {
	who := m.who()
	return controlDoc{
		DisplayName: who.Name, Role: m.role(), AvatarURL: who.Avatar, Kind: m.kind(), HandIsUp: who.Hand != 0,
		JoinedAt: stamp(time.Unix(0, who.Joined)), HandUpdatedAt: stamp(time.Unix(0, m.hand)), IsRoomOwner: m.owns(),
	}
}

// focus is who talks, first in first out; the head is what clients show large
// (PROTOCOL.md 8.6).
type focus struct {
	talking []bridge.ParticipantID
	told    bridge.ParticipantID // zero: nobody
}

// start notes that somebody begins to talk.
func (f *focus) start(id bridge.ParticipantID) {
	f.end(id)
	f.talking = append(f.talking, id)
}

// end notes that somebody does not talk any more, or is gone.
func (f *focus) end(id bridge.ParticipantID) {
	f.talking = slices.DeleteFunc(f.talking, func(o bridge.ParticipantID) bool { return o == id })
}

// head returns who is in focus, zero for nobody, and whether that is news.
func (f *focus) head() (id bridge.ParticipantID, news bool) {
	if len(f.talking) > 0 {
		id = f.talking[0]
	}
	news = id != f.told
	f.told = id
	return id, news
}

// tellFocus tells who is in focus, when that has changed.
func (t *seat) tellFocus() error {
	id, news := t.focus.head()
	if !news {
		return nil
	}
	d := focusDoc{&id}
	if id.IsZero() {
		d.Focus = nil
	}
	return t.s.say(nsMedia, "focus_update", d)
}

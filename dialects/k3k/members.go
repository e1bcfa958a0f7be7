package k3k

import (
	"cmp"
	"strings"
	"time"
	"unique"

	"dragoman/bridge"
	"dragoman/dialects"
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
	attrAvatar = "avatar"    // avatar URL; other dialects use the same attribute
	attrOwner  = "k3k/owner" // set for the creator of the room
)

// member is a participant as one client sees it. Only changeMember changes another participant.
type member struct {
	interned unique.Handle[participant]
	hand     int64                // when the hand was last raised or lowered, in Unix nanoseconds
	talking  bool                 // whether the participant was talking when the member was created
	streams  []bridge.Publication // oldest first
}

func (m *member) equal(o *member) bool {
	return m.interned == o.interned && m.hand == o.hand && m.talking == o.talking && bridge.SamePublications(m.streams, o.streams)
}

// participant holds the fields of a bridge.Participant that this dialect uses. Times are Unix nanoseconds.
type participant struct {
	ID      bridge.ParticipantID
	User    bridge.UserID
	Name    string
	Dialect string
	Kind    bridge.Kind
	Role    bridge.Role
	Can     bridge.Permissions
	Joined  int64
	Hand    int64 // when the hand was raised; 0 if it is down
	Avatar  string
	Groups  string // as in bridge.AttrGroups
	Owner   bool   // created the room
	Consent bridge.Consent
	Shows   bridge.Features
}

func internParticipant(p bridge.Participant) unique.Handle[participant] {
	s := participant{
		ID: p.ID, User: p.User, Name: p.Name, Dialect: p.Dialect, Kind: p.Kind, Role: p.Role, Can: p.Can, Joined: p.Joined.UnixNano(),
		Avatar: p.Attrs[attrAvatar], Groups: p.Attrs[bridge.AttrGroups], Consent: p.Consent, Shows: p.Shows,
		Owner: p.Owner || p.Dialect == Name && p.Attrs[attrOwner] != "", // other clients can choose their attributes
	}
	if !p.Hand.IsZero() {
		s.Hand = p.Hand.UnixNano()
	}
	return unique.Make(s)
}

func newMember(p bridge.Participant) *member {
	m := &member{interned: internParticipant(p), talking: p.Talking}
	m.hand = cmp.Or(m.info().Hand, m.info().Joined)
	return m
}

func (m *member) info() participant { return m.interned.Value() }

// mediaState is the state of a media session that a client sees. The zero value means that there is no session.
type mediaState struct {
	pub          bridge.PublicationID
	audio, video bool // the track exists and is not muted
}

func mediaStateOf(p bridge.Publication) mediaState {
	return mediaState{p.ID, p.Audio == bridge.Live, p.Video == bridge.Live}
}

// muted reports whether neither track is on.
func (s mediaState) muted() bool { return !s.audio && !s.video }

// doc returns the wire object of the media session, or nil if there is no session.
func (s mediaState) doc() *stateDoc {
	if s.pub.IsZero() {
		return nil
	}
	return &stateDoc{Video: s.video, Audio: s.audio}
}

// stream returns the stream that the client sees for a session type. Clients support only one stream of each type.
func (m *member) stream(sort sessionType) (bridge.Publication, bool) {
	return dialects.CombineStreams(m.streams, sort.source())
}

func (m *member) isModerator() bool { return m.info().Role == bridge.Moderator }

// isOwner reports whether the member created the room.
func (m *member) isOwner() bool { return m.info().Owner }

func (m *member) isPresenter() bool { return m.info().Can.Has(bridge.PublishScreen) }

func (m *member) kind() string {
	switch {
	case m.info().Kind == bridge.Phone:
		return kindPhone
	case m.info().User != "":
		return kindUser
	}
	return kindGuest
}

func (m *member) role() string {
	switch {
	case m.isModerator():
		return roleModerator
	case m.kind() == kindUser:
		return kindUser
	}
	return kindGuest
}

// avatarURL returns nil if the member has no avatar. The controller never omits the field of its own users, so theirs is empty.
func (m *member) avatarURL() *string {
	if who := m.info(); who.Avatar != "" || who.Dialect == Name && m.kind() == kindUser {
		return new(who.Avatar)
	}
	return nil
}

func (m *member) groups() []string {
	return strings.FieldsFunc(m.info().Groups, func(r rune) bool { return r == '\n' })
}

// control returns the member's "control" object (PROTOCOL.md 7.1).
func (m *member) control() controlDoc {
	who := m.info()
	return controlDoc{
		DisplayName: who.Name, Role: m.role(), AvatarURL: m.avatarURL(), Kind: m.kind(), HandIsUp: who.Hand != 0,
		JoinedAt: stamp(time.Unix(0, who.Joined)), HandUpdatedAt: stamp(time.Unix(0, m.hand)), IsRoomOwner: m.isOwner(),
	}
}

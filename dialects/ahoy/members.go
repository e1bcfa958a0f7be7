package ahoy

import (
	"context"
	"encoding/hex"
	"net/netip"
	"strings"
	"time"
	"unique"

	"dragoman/bridge"
)

// screenSuffix ends the name of a member that represents a screen share (PROTOCOL.md 9, 10.4).
const screenSuffix = " (screen)"

// mergeWindow is how long media changes are collected, so that a stop and a start, or a stop and a leave, become
// one message (PROTOCOL.md 5.4).
const mergeWindow = 30 * time.Millisecond

// nameTimeout is how long the announcement of a nameless member of another dialect is delayed. A Spreed client
// sends its name about a second after joining (dialects/spreed/PROTOCOL.md 8), and Ahoy has no message for a
// rename.
const nameTimeout = 1500 * time.Millisecond

// member is a member as one Ahoy client sees it: a participant with its first stream, or an extra stream of a
// participant. A participant is changed only between Edit and shareMember.
type member struct {
	interned         unique.Handle[memberInfo]
	owner            *member // the participant of an extra stream; nil for a participant
	talking          bool
	published        bool       // it has had a stream, so streams, extra members and receivers may point to it
	stream           stream     // zero if the member shares nothing
	lastSent         mediaState // the state last sent to the client
	cancelIndication func()     // cancels the pending MEDIA_indication; may be nil
	cancelNameWait   func()     // cancels the wait for a name; nil once the member is announced
}

// equal compares two members that shareMember accepts. Their other fields are constant.
func (m *member) equal(o *member) bool { return m.interned == o.interned && m.talking == o.talking }

// shareMember ends the editing of a member, unless the membership or a timer points to it.
func (ms *membership) shareMember(m *member) {
	if m != ms.me && !m.published && m.cancelIndication == nil && m.cancelNameWait == nil {
		ms.participants.Share(m.info().ID, m)
	}
}

// memberInfo holds the fields of a participant that this dialect uses. An extra stream has only a MemberID.
type memberInfo struct {
	MemberID string
	ID       bridge.ParticipantID
	Name     string
	Dialect  string
	Kind     bridge.Kind
	Role     bridge.Role
	Can      bridge.Permissions
	Remote   netip.Addr
	Raised   bool // the hand is raised
}

// update stores the participant's current state.
func (m *member) update(ms *membership, p bridge.Participant) {
	m.interned = unique.Make(memberInfo{
		MemberID: ms.memberID(p.ID), ID: p.ID, Name: p.Name, Dialect: p.Dialect, Kind: p.Kind, Role: p.Role, Can: p.Can,
		Remote: p.Remote, Raised: !p.Hand.IsZero(),
	})
}

func (m *member) id() string { return m.interned.Value().MemberID }

// info returns the participant's fields; for an extra stream, those of its owner.
func (m *member) info() memberInfo {
	if m.owner != nil {
		return m.owner.info()
	}
	return m.interned.Value()
}

// isExtra reports whether the member is an extra stream of a participant.
func (m *member) isExtra() bool { return m.owner != nil }

func (m *member) moderates() bool { return !m.isExtra() && m.info().Role == bridge.Moderator }

// stream is a member's publication.
type stream struct {
	id           bridge.PublicationID
	audio, video bridge.TrackState
}

func streamOf(p bridge.Publication) stream { return stream{p.ID, p.Audio, p.Video} }

// mediaState is the state of a stream that is visible to Ahoy clients.
type mediaState struct {
	pub                    bridge.PublicationID
	audio, video           bool // available
	audioMuted, videoMuted bool
}

func (s stream) media() mediaState {
	return mediaState{
		pub: s.id, audio: s.audio != bridge.Absent, video: s.video != bridge.Absent,
		audioMuted: s.audio != bridge.Live, videoMuted: s.video != bridge.Live,
	}
}

// sameTracks reports whether m and b have the same tracks, so that a client need not subscribe again.
func (m mediaState) sameTracks(b mediaState) bool {
	return m.pub == b.pub && m.audio == b.audio && m.video == b.video || !m.any() && !b.any()
}

func (m mediaState) any() bool { return m.audio || m.video }

func (m *member) name() string {
	name := m.info().Name
	if name == "" && m.info().Dialect != Name {
		name = "Guest"
	}
	if m.isExtra() {
		return name + screenSuffix
	}
	return name
}

func (m *member) ref() memberRef { return memberRef{Name: m.name(), MemberID: m.id()} }

// tracks returns the audio and video objects for a media state.
func (m *member) tracks(s mediaState) (audioDoc, videoDoc) {
	return audioDoc{Available: s.audio, Muted: s.audioMuted, Speaking: m.talking},
		videoDoc{Available: s.video, Muted: s.videoMuted}
}

// maySpeak returns the protocol's "speaker" property.
func maySpeak(p bridge.Permissions) bool {
	return p&(bridge.PublishAudio|bridge.PublishVideo) != 0
}

// memberObject returns the member object (PROTOCOL.md 6) with the given media state.
func (ms *membership) memberObject(m *member, s mediaState) memberDoc {
	who := m.info()
	d := memberDoc{
		Name: m.name(), MemberID: m.id(), Moderator: m.moderates(), Speaker: maySpeak(who.Can), WebRTC: who.Kind != bridge.Phone,
	}
	d.Audio, d.Video = m.tracks(s)
	if who.Dialect == Name && who.Remote.IsValid() && !ms.handler.cfg.MaskIP {
		d.IP = who.Remote.String()
	}
	return d
}

// noMedia returns the media state of a member that shares nothing.
func noMedia() mediaState { return stream{}.media() }

// Scopes of encrypted IDs.
const (
	memberScope = "ahoy"
	screenScope = "ahoy-screen"
)

func (ms *membership) memberID(id bridge.ParticipantID) string {
	type key struct {
		id   bridge.ParticipantID
		room bridge.RoomID
	}
	text, _ := ms.session.EncodeOnce(key{id, ms.room.ID}, func() ([]byte, error) {
		sealed := ms.handler.conn.Env.IDs.Seal(id.Array(), memberScope, string(ms.room.ID))
		return hex.AppendEncode(nil, sealed[:]), nil
	})
	return string(text)
}

func (ms *membership) screenID(id bridge.PublicationID) string {
	sealed := ms.handler.conn.Env.IDs.Seal(id.Array(), screenScope, string(ms.room.ID))
	return hex.EncodeToString(sealed[:])
}

// findMember returns the member with the memberID, which may be the client itself, or nil.
func (ms *membership) findMember(id string) *member {
	sealed, err := hex.DecodeString(id)
	if err != nil || hex.EncodeToString(sealed) != id {
		return nil
	}
	if raw, ok := ms.handler.conn.Env.IDs.Open(sealed, memberScope, string(ms.room.ID)); ok {
		who, _ := bridge.ParticipantIDFrom(raw[:])
		return ms.participants.Get(who)
	}
	for _, m := range ms.streams {
		if m.isExtra() && m.id() == id {
			return m
		}
	}
	return nil
}

// addMember adds a participant. Its streams are added afterwards.
func (ms *membership) addMember(p bridge.Participant) *member {
	m := member{talking: p.Talking, lastSent: noMedia()}
	m.update(ms, p)
	return ms.participants.Put(p.ID, m)
}

// addStream attaches a first camera to its owner, and creates an extra member for any other stream (PROTOCOL.md
// 10.4). It returns nil if the owner is hidden.
func (ms *membership) addStream(p bridge.Publication) (m *member) {
	if m = ms.participants.Edit(p.Owner); m == nil {
		return nil
	}
	m.published = true
	// An Ahoy client shares a screen as a separate participant, so it needs no extra member.
	if !m.stream.id.IsZero() || p.Source != bridge.Camera && m.info().Dialect != Name {
		m = &member{interned: unique.Make(memberInfo{MemberID: ms.screenID(p.ID)}), owner: m, lastSent: noMedia()}
	}
	m.stream = streamOf(p)
	ms.streams[p.ID] = m
	return m
}

// loadSnapshot adds the members of a snapshot and returns them: participants first, in the order of joining, then
// extra streams.
func (ms *membership) loadSnapshot(at bridge.Snapshot) (all []*member) {
	for _, p := range at.Participants {
		if !p.Kind.Hidden() {
			all = append(all, ms.addMember(p))
		}
	}
	for _, p := range at.Publications {
		if m := ms.addStream(p); m != nil && m.isExtra() {
			all = append(all, m)
		}
	}
	for _, m := range ms.streams {
		m.lastSent = m.stream.media()
	}
	for i, m := range all {
		if !m.isExtra() {
			all[i] = ms.participants.Get(m.info().ID) // addStream may have replaced it
		}
	}
	return all
}

// scheduleIndication schedules the announcement of a member's changed media.
func (ms *membership) scheduleIndication(m *member) {
	if m == ms.me || m.cancelIndication != nil || m.cancelNameWait != nil {
		return
	}
	m.cancelIndication = ms.handler.conn.After(mergeWindow, func(context.Context) error {
		defer ms.shareMember(m)
		m.cancelIndication = nil
		now := m.stream.media()
		if now.sameTracks(m.lastSent) {
			return ms.indicateMute(m, now)
		}
		m.lastSent = now
		return ms.sendMediaIndication(m)
	})
}

// indicateMute announces a change of only the mute state, if Config.IndicateMute is on.
func (ms *membership) indicateMute(m *member, now mediaState) error {
	before := m.lastSent
	m.lastSent = now
	if ms.handler.cfg.IndicateMute && now.any() && before != now {
		return ms.sendMediaIndication(m)
	}
	return nil
}

func (ms *membership) sendMediaIndication(m *member) error {
	audio, video := m.tracks(m.lastSent)
	return ms.sendShared("MEDIA_indication", [3]any{m.ref(), audio, video}, &mediaIndication{Member: m.ref(), Audio: audio, Video: video})
}

// isScreen reports whether a name is one under which the screen sharing extension joins (PROTOCOL.md 10.2).
func isScreen(name string) bool { return strings.HasSuffix(name, screenSuffix) }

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

// screenSuffix ends the name of a member that is a screen (PROTOCOL.md 9, 10.4).
const screenSuffix = " (screen)"

// mergeTime is how long changes of media are collected, so that a stop and a start, or a stop and a
// leave, become one message (PROTOCOL.md 5.4).
const mergeTime = 30 * time.Millisecond

// nameTime is how long a nameless member of another dialect is held back. A Spreed client sends its
// name about a second after joining (dialects/spreed/PROTOCOL.md 8), and Ahoy has no message for a
// rename.
const nameTime = 1500 * time.Millisecond

// member is a member as Ahoy clients see it: a participant with its first stream, or a further
// stream of one. A conference of a thousand has a million of them, so their common data is
// interned.
type member struct {
	is      unique.Handle[person]
	owner   *member // of a further stream; nil for a participant
	talking bool
	stream  stream     // zero: shares nothing
	told    mediaState // what the client was told last
	pending func()     // cancels the pending MEDIA_indication; may be nil
	unnamed func()     // cancels the wait for its name; nil: it has been announced
}

// person is the fields of a participant that this dialect uses. A further stream has only a
// MemberID.
type person struct {
	MemberID string
	ID       bridge.ParticipantID
	Name     string
	Dialect  string
	Kind     bridge.Kind
	Role     bridge.Role
	Can      bridge.Permissions
	Remote   netip.Addr
	Raised   bool // a hand
}

// take notes what has become of a participant.
func (m *member) take(t *seat, p bridge.Participant) {
	m.is = unique.Make(person{
		MemberID: t.memberID(p.ID), ID: p.ID, Name: p.Name, Dialect: p.Dialect, Kind: p.Kind, Role: p.Role, Can: p.Can,
		Remote: p.Remote, Raised: !p.Hand.IsZero(),
	})
}

func (m *member) id() string { return m.is.Value().MemberID }

// who is the participant.
func (m *member) who() person {
	if m.owner != nil {
		return m.owner.who()
	}
	return m.is.Value()
}

// extra reports whether this is a further stream of somebody.
func (m *member) extra() bool { return m.owner != nil }

func (m *member) moderates() bool { return !m.extra() && m.who().Role == bridge.Moderator }

// stream is what a member shares.
type stream struct {
	id           bridge.PublicationID
	audio, video bridge.TrackState
}

func streamOf(p bridge.Publication) stream { return stream{p.ID, p.Audio, p.Video} }

// mediaState is what an Ahoy client may know of a stream.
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

// sameTracks reports whether a client that receives m need not ask again for b.
func (m mediaState) sameTracks(b mediaState) bool {
	return m.pub == b.pub && m.audio == b.audio && m.video == b.video || !m.any() && !b.any()
}

func (m mediaState) any() bool { return m.audio || m.video }

func (m *member) name() string {
	if m.extra() {
		return m.who().Name + screenSuffix
	}
	return m.who().Name
}

func (m *member) ref() memberRef { return memberRef{Name: m.name(), MemberID: m.id()} }

// tracks returns the audio and video objects for a state of the media.
func (m *member) tracks(s mediaState) (audioDoc, videoDoc) {
	return audioDoc{Available: s.audio, Muted: s.audioMuted, Speaking: m.talking},
		videoDoc{Available: s.video, Muted: s.videoMuted}
}

// maySpeak is the "speaker" of the protocol.
func maySpeak(p bridge.Permissions) bool {
	return p&(bridge.PublishAudio|bridge.PublishVideo) != 0
}

// doc is the member object (PROTOCOL.md 6) with a state of its media.
func (t *seat) doc(m *member, s mediaState) memberDoc {
	who := m.who()
	d := memberDoc{
		Name: m.name(), MemberID: m.id(), Moderator: m.moderates(), Speaker: maySpeak(who.Can), WebRTC: who.Kind != bridge.Phone,
	}
	d.Audio, d.Video = m.tracks(s)
	if who.Dialect == Name && who.Remote.IsValid() && !t.s.cfg.MaskIP {
		d.IP = who.Remote.String()
	}
	return d
}

// none is the state of media before anything is shared.
func none() mediaState { return stream{}.media() }

// Scopes of sealed ids.
const (
	memberScope = "ahoy"
	screenScope = "ahoy-screen"
)

func (t *seat) memberID(id bridge.ParticipantID) string {
	sealed := t.s.c.Env.IDs.Seal(id.Array(), memberScope, string(t.room.ID))
	return hex.EncodeToString(sealed[:])
}

func (t *seat) screenID(id bridge.PublicationID) string {
	sealed := t.s.c.Env.IDs.Seal(id.Array(), screenScope, string(t.room.ID))
	return hex.EncodeToString(sealed[:])
}

// find returns the member of a memberID, oneself included; nil: nobody.
func (t *seat) find(id string) *member {
	sealed, err := hex.DecodeString(id)
	if err != nil || hex.EncodeToString(sealed) != id {
		return nil
	}
	if raw, ok := t.s.c.Env.IDs.Open(sealed, memberScope, string(t.room.ID)); ok {
		who, _ := bridge.ParticipantIDFrom(raw[:])
		return t.people[who]
	}
	for _, m := range t.streams {
		if m.extra() && m.id() == id {
			return m
		}
	}
	return nil
}

// addMember notes a participant. Its streams come after it.
func (t *seat) addMember(p bridge.Participant) *member {
	m := &member{talking: p.Talking, told: none()}
	m.take(t, p)
	t.people[p.ID] = m
	return m
}

// addStream attaches a first camera to its owner, and makes any other stream a member of its own
// (PROTOCOL.md 10.4). It returns nil if the owner is hidden.
func (t *seat) addStream(p bridge.Publication) (m *member) {
	m = t.people[p.Owner]
	switch {
	case m == nil:
		return nil
	// A screen that an Ahoy client shares has a member of its own by itself.
	case m.stream.id.IsZero() && (p.Source == bridge.Camera || m.who().Dialect == Name):
	default:
		m = &member{is: unique.Make(person{MemberID: t.screenID(p.ID)}), owner: m, told: none()}
	}
	m.stream = streamOf(p)
	t.streams[p.ID] = m
	return m
}

// load notes everybody of a snapshot and returns them, participants first, in the
// order in which they came.
func (t *seat) load(at bridge.Snapshot) (all []*member) {
	for _, p := range at.Participants {
		if !p.Kind.Hidden() {
			all = append(all, t.addMember(p))
		}
	}
	for _, p := range at.Publications {
		if m := t.addStream(p); m != nil && m.extra() {
			all = append(all, m)
		}
	}
	return all
}

// touch schedules the announcement of a member's changed media.
func (t *seat) touch(m *member) {
	if m == t.me || m.pending != nil || m.unnamed != nil {
		return
	}
	m.pending = t.s.c.After(mergeTime, func(context.Context) error {
		m.pending = nil
		now := m.stream.media()
		if now.sameTracks(m.told) {
			return t.toldMute(m, now)
		}
		m.told = now
		return t.indicate(m)
	})
}

// toldMute announces a change of mute state alone, if Config.IndicateMute is on.
func (t *seat) toldMute(m *member, now mediaState) error {
	before := m.told
	m.told = now
	if t.s.cfg.IndicateMute && now.any() && before != now {
		return t.indicate(m)
	}
	return nil
}

func (t *seat) indicate(m *member) error {
	audio, video := m.tracks(m.told)
	return t.s.say("MEDIA_indication", &mediaIndication{Member: m.ref(), Audio: audio, Video: video})
}

// isScreen reports whether a name is the kind under which the screen extension joins
// (PROTOCOL.md 10.2).
func isScreen(name string) bool { return strings.HasSuffix(name, screenSuffix) }

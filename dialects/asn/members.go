package asn

import (
	"bytes"
	"slices"
	"strings"
	"time"
	"unique"

	"dragoman/bridge"
	"dragoman/dialects/asn/rose"
)

// Attributes of participants.
const (
	attrParty  = Name + "/party" // what an asn client says of itself: an AsnConferenceParty in JSON
	attrAvatar = "avatar"        // the address of a picture, of other dialects
	attrImage  = Name + "/image" // of a room: the id of its picture
)

// publishing is the permissions of a publisher. A party with none of them is a member.
const publishing = bridge.PublishAudio | bridge.PublishVideo | bridge.PublishScreen

// permission returns what a media needs.
func permission(m rose.ConferenceMediaType) bridge.Permissions {
	return map[rose.ConferenceMediaType]bridge.Permissions{
		rose.MediaAudio: bridge.PublishAudio, rose.MediaVideo: bridge.PublishVideo, rose.MediaScreen: bridge.PublishScreen,
	}[m]
}

// medias returns the three media types, in numeric order.
func medias() [3]rose.ConferenceMediaType {
	return [...]rose.ConferenceMediaType{rose.MediaAudio, rose.MediaVideo, rose.MediaScreen}
}

// place is where a media is in the room model. A screen's sound is its second
// track.
type place struct {
	source bridge.Source
	track  bridge.Track
}

func placeOf(m rose.ConferenceMediaType) place {
	return map[rose.ConferenceMediaType]place{
		rose.MediaAudio: {bridge.Camera, bridge.Audio}, rose.MediaVideo: {bridge.Camera, bridge.Video},
		rose.MediaScreen: {bridge.Screen, bridge.Video},
	}[m]
}

// member is a party as one client sees it. A room of a thousand has a million of them, so their
// common data is interned.
type member struct {
	is   unique.Handle[person]
	pubs []bridge.Publication     // oldest first
	told unique.Handle[partyView] // what the client was told; the zero one: nothing
	by   bridge.ParticipantID     // who has caused the pending change
}

// person is the fields of a participant that this dialect uses.
type person struct {
	ID      bridge.ParticipantID
	Name    string
	Dialect string
	Role    bridge.Role
	Can     bridge.Permissions
	Joined  int64 // nanoseconds since 1970
	Phone   bool
	Raised  bool   // a hand
	Avatar  string // of other dialects
	Party   string // what an asn client says of itself: attrParty
}

// partyView is all of a party that clients see.
type partyView struct {
	person
	media [3]bridge.TrackState // by medias
}

func newMember(p bridge.Participant) *member {
	m := new(member)
	m.take(p)
	return m
}

// take notes what has become of the participant.
func (m *member) take(p bridge.Participant) {
	m.is = unique.Make(person{
		ID: p.ID, Name: p.Name, Dialect: p.Dialect, Role: p.Role, Can: p.Can, Joined: p.Joined.UnixNano(), Phone: p.Kind == bridge.Phone,
		Raised: !p.Hand.IsZero(), Avatar: p.Attrs[attrAvatar], Party: p.Attrs[attrParty],
	})
}

func (m *member) who() person { return m.is.Value() }

// view is the party as it is to be told now.
func (m *member) view() unique.Handle[partyView] {
	v := partyView{person: m.who()}
	if v.Can &= publishing; v.Can != 0 {
		v.Can = publishing // a publisher, of whatever
	}
	if v.Role != bridge.Moderator {
		v.Role = bridge.NoRole // a user
	}
	for i, media := range medias() {
		switch s, ok := m.stream(media); {
		case !ok:
		case state(s, media) == bridge.Live:
			v.media[i] = bridge.Live
		default:
			v.media[i] = bridge.Muted
		}
	}
	return unique.Make(v)
}

// differ reports whether two views differ on the wire.
func differ(a, b partyView) bool {
	x, y := a, b
	x.Name, x.Party, y.Name, y.Party = "", "", "", ""
	// A name is in two places, which do not change at the same moment.
	return x != y || !bytes.Equal(rose.JSON.Marshal(a.party()), rose.JSON.Marshal(b.party()))
}

// put notes a stream, new or changed.
func (m *member) put(p bridge.Publication) {
	if i := slices.IndexFunc(m.pubs, func(o bridge.Publication) bool { return o.ID == p.ID }); i >= 0 {
		m.pubs[i] = p
		return
	}
	m.pubs = append(m.pubs, p)
}

// drop forgets a stream.
func (m *member) drop(id bridge.PublicationID) {
	m.pubs = slices.DeleteFunc(m.pubs, func(o bridge.Publication) bool { return o.ID == id })
}

// stream returns the stream that has a media: of several, the oldest.
func (m *member) stream(media rose.ConferenceMediaType) (p bridge.Publication, ok bool) {
	at := placeOf(media)
	for _, p := range m.pubs {
		if p.Source == at.source && (p.State(at.track) != bridge.Absent || media == rose.MediaScreen && p.Audio != bridge.Absent) {
			return p, true
		}
	}
	return p, false
}

// state is that of a media of a stream. A screen without a picture is its sound.
func state(p bridge.Publication, media rose.ConferenceMediaType) bridge.TrackState {
	if media == rose.MediaScreen && p.Video == bridge.Absent {
		return p.Audio
	}
	return p.State(placeOf(media).track)
}

// usual is what a party of this role may publish where nothing else was said.
func (m *member) usual() bridge.Permissions { return m.who().Role.Permissions() & publishing }

// audible reports whether the party's voice is sent.
func (m *member) audible() bool {
	p, there := m.stream(rose.MediaAudio)
	return there && state(p, rose.MediaAudio) == bridge.Live
}

// moderates reports whether the party is a moderator.
func (m *member) moderates() bool { return m.who().Role == bridge.Moderator }

// said returns what an asn client says of itself; false: it is of another dialect.
func (p person) said() (said rose.ConferenceParty, own bool) {
	if p.Dialect != Name || p.Party == "" {
		return said, false
	}
	_ = rose.JSON.Unmarshal([]byte(p.Party), &said) // it was written by another server of ours
	return said, true
}

// shows reports whether an image is the party's.
func (p person) shows(image string) bool {
	if image == "" || !strings.Contains(p.Party, image) {
		return false
	}
	said, _ := p.said()
	return said.ImageID != nil && *said.ImageID == image
}

// party returns the wire form (PROTOCOL.md 14). partyCache caches it.
func (v partyView) party() *rose.ConferenceParty {
	p, own := v.said()
	if !own {
		p.Capabilities = v.capabilities()
	}
	if name := shown(v.Name); !own || cut(p.Contact.DisplayName, bridge.MaxName) != v.Name {
		p.Contact.DisplayName = name // renamed in the room
	}
	p.PartyID, p.Joined = v.ID.String(), time.Unix(0, v.Joined).UTC()
	p.Role = rose.RoleUser
	if v.Role == bridge.Moderator {
		p.Role = rose.RoleModerator
	}
	p.Publisher = v.Can != 0
	p.Media = []rose.PublishedMedia{}
	for i, media := range medias() {
		if s := v.media[i]; s != bridge.Absent {
			p.Media = append(p.Media, rose.PublishedMedia{MediaType: media, Muted: s != bridge.Live})
		}
	}
	p.Properties = slices.Concat([]rose.StringPair{{Key: propertyDialect, Value: v.Dialect}}, p.Properties, v.properties())
	return &p
}

// Properties that the bridge sets.
const (
	propertyDialect = "dialect"
	propertyAvatar  = "avatar" // the address of a picture that another dialect shows
	propertyHand    = "hand"   // "raised"
)

// properties returns the state of the room model for which the protocol has no field.
func (p person) properties() (all []rose.StringPair) {
	if p.Avatar != "" {
		all = append(all, rose.StringPair{Key: propertyAvatar, Value: p.Avatar})
	}
	if p.Raised {
		all = append(all, rose.StringPair{Key: propertyHand, Value: "raised"})
	}
	return all
}

// capabilities returns those of a party of another dialect. A phone has audio only
// (PROTOCOL.md 9).
func (p person) capabilities() rose.ConferenceCapabilities {
	numbers := []int64{int64(rose.CapabilityAudio), int64(rose.CapabilityVideo), int64(rose.CapabilityScreenShare)}
	if p.Phone {
		numbers = numbers[:1]
	}
	return rose.ConferenceCapabilities{ClientCapabilities: numbers, CustomCapabilities: []rose.StringPair{}}
}

// shown is a display name that is never empty.
func shown(name string) string {
	if name == "" {
		return "Guest"
	}
	return name
}

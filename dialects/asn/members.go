package asn

import (
	"bytes"
	"slices"
	"strings"
	"time"
	"unique"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/asn/rose"
)

// Attributes of participants.
const (
	attrParty  = Name + "/party" // an asn client's own details: an AsnConferenceParty in JSON
	attrAvatar = "avatar"        // image URL; all dialects use this attribute
	attrImage  = Name + "/image" // room attribute: the ID of the room's image
)

// publishing is the set of permissions of a publisher. A party with none of them is a receive-only member.
const publishing = bridge.PublishAudio | bridge.PublishVideo | bridge.PublishScreen

// permission returns the permission needed to publish a media type.
func permission(m rose.ConferenceMediaType) bridge.Permissions {
	return map[rose.ConferenceMediaType]bridge.Permissions{
		rose.MediaAudio: bridge.PublishAudio, rose.MediaVideo: bridge.PublishVideo, rose.MediaScreen: bridge.PublishScreen,
	}[m]
}

// mediaTypes returns the three media types, in numeric order.
func mediaTypes() [3]rose.ConferenceMediaType {
	return [...]rose.ConferenceMediaType{rose.MediaAudio, rose.MediaVideo, rose.MediaScreen}
}

// trackSlot is the source and track of a media type in the room model. A screen share's audio is a second track of
// the same source.
type trackSlot struct {
	source bridge.Source
	track  bridge.Track
}

func trackSlotOf(m rose.ConferenceMediaType) trackSlot {
	switch m {
	case rose.MediaVideo:
		return trackSlot{bridge.Camera, bridge.Video}
	case rose.MediaScreen:
		return trackSlot{bridge.Screen, bridge.Video}
	}
	return trackSlot{bridge.Camera, bridge.Audio}
}

// member is a party as one client sees it. It is changed only between editMember and shareMember.
type member struct {
	interned unique.Handle[partyInfo]
	pubs     []bridge.Publication     // oldest first
	lastSent unique.Handle[partyView] // the view last sent to the client; zero if none
	by       bridge.ParticipantID     // the participant that caused the pending change
	cache    *partyCache
	watched  bool // a running call needs the pointer to follow the party's changes
}

// equal compares two members that shareMember accepts.
func (m *member) equal(o *member) bool {
	return m.interned == o.interned && m.lastSent == o.lastSent && bridge.SamePublications(m.pubs, o.pubs)
}

// partyInfo holds the fields of a participant that this dialect uses.
type partyInfo struct {
	ID      bridge.ParticipantID
	Name    string
	Dialect string
	Role    bridge.Role
	Can     bridge.Permissions
	Joined  int64 // Unix nanoseconds
	Phone   bool
	Raised  bool   // the hand is raised
	Avatar  string // the value of attrAvatar; empty for an asn party, whose image is in Party
	Party   string // the value of attrParty
}

// partyView is the state of a party that is visible to clients.
type partyView struct {
	partyInfo
	media   [3]bridge.TrackState // in the order of mediaTypes
	capable [3]bool              // likewise; only for participants of other dialects
}

// newMember returns a party whose current state counts as sent.
func newMember(p bridge.Participant, pubs []bridge.Publication) member {
	m := member{pubs: pubs, cache: new(partyCache)}
	m.update(p)
	m.lastSent = m.view()
	return m
}

// update stores the participant's current state.
func (m *member) update(p bridge.Participant) {
	avatar := p.Attrs[attrAvatar]
	if p.Dialect == Name {
		avatar = ""
	}
	m.interned = unique.Make(partyInfo{
		ID: p.ID, Name: p.Name, Dialect: p.Dialect, Role: p.Role, Can: p.Can, Joined: p.Joined.UnixNano(), Phone: p.Kind == bridge.Phone,
		Raised: !p.Hand.IsZero(), Avatar: avatar, Party: p.Attrs[attrParty],
	})
}

func (m *member) info() partyInfo { return m.interned.Value() }

// view returns the party's current client-visible state.
func (m *member) view() unique.Handle[partyView] {
	v := partyView{partyInfo: m.info()}
	if v.Can &= publishing; v.Can != 0 {
		v.Can = publishing // clients see only whether the party is a publisher
	}
	if v.Role != bridge.Moderator {
		v.Role = bridge.NoRole // clients see all other roles as "user"
	}
	for i, media := range mediaTypes() {
		v.capable[i] = v.Dialect != Name && m.canSend(media)
		switch s, ok := m.stream(media); {
		case !ok:
		case mediaState(s, media) == bridge.Live:
			v.media[i] = bridge.Live
		default:
			v.media[i] = bridge.Muted
		}
	}
	return unique.Make(v)
}

// differOnWire reports whether two views have different wire forms.
func differOnWire(a, b partyView) bool {
	x, y := a, b
	x.Name, x.Party, y.Name, y.Party = "", "", "", ""
	// The name is stored in both Name and Party, which are updated by separate commands.
	return x != y || !bytes.Equal(rose.JSON.Marshal(a.party()), rose.JSON.Marshal(b.party()))
}

// stream returns the publication that carries the media type.
func (m *member) stream(media rose.ConferenceMediaType) (bridge.Publication, bool) {
	if len(m.pubs) == 0 {
		return bridge.Publication{}, false
	}
	if p, _ := dialects.CombineStreams(m.pubs, trackSlotOf(media).source); mediaState(p, media) != bridge.Absent {
		return p, true
	}
	return bridge.Publication{}, false
}

// mediaState returns the state of a media type in a publication. For a screen share without video it is the state
// of the audio.
func mediaState(p bridge.Publication, media rose.ConferenceMediaType) bridge.TrackState {
	if media == rose.MediaScreen && p.Video == bridge.Absent {
		return p.Audio
	}
	return p.State(trackSlotOf(media).track)
}

// defaultPermissions returns the publishing permissions of the party's role.
func (m *member) defaultPermissions() bridge.Permissions {
	return m.info().Role.Permissions() & publishing
}

// audible reports whether the party publishes unmuted audio.
func (m *member) audible() bool {
	p, there := m.stream(rose.MediaAudio)
	return there && mediaState(p, rose.MediaAudio) == bridge.Live
}

// moderates reports whether the party is a moderator.
func (m *member) moderates() bool { return m.info().Role == bridge.Moderator }

// clientDetails returns the details that an asn client has set for itself. own is false for a participant of
// another dialect, whose details a moderator may have set.
func (p partyInfo) clientDetails() (details rose.ConferenceParty, own bool) {
	if p.Party == "" {
		return details, false
	}
	_ = rose.JSON.Unmarshal([]byte(p.Party), &details) // written by this dialect, so it is valid
	return details, p.Dialect == Name
}

// hasImage reports whether the ID is that of the party's image.
func (p partyInfo) hasImage(image string) bool {
	if p.Avatar != "" && image == p.avatarID() {
		return true
	}
	if image == "" || !strings.Contains(p.Party, image) {
		return false
	}
	details, _ := p.clientDetails()
	return details.ImageID != nil && *details.ImageID == image
}

// party returns the wire form (PROTOCOL.md 14). partyCache caches it.
func (v partyView) party() *rose.ConferenceParty {
	p, own := v.clientDetails()
	if !own {
		p.Capabilities = v.capabilities()
	}
	if v.Avatar != "" && p.ImageID == nil {
		p.ImageID = new(v.avatarID())
	}
	if name := nameOrGuest(v.Name); !own || bridge.Truncate(p.Contact.DisplayName, bridge.MaxName) != v.Name {
		p.Contact.DisplayName = name // renamed in the room
	}
	p.PartyID, p.Joined = v.ID.String(), time.Unix(0, v.Joined).UTC()
	p.Role = rose.RoleUser
	if v.Role == bridge.Moderator {
		p.Role = rose.RoleModerator
	}
	p.Publisher = v.Can != 0
	p.Media = []rose.PublishedMedia{}
	for i, media := range mediaTypes() {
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
	propertyAvatar  = "avatar" // image URL of a participant of another dialect
	propertyHand    = "hand"   // "raised"
)

// properties returns the state of the room model for which the protocol has no field.
func (p partyInfo) properties() (all []rose.StringPair) {
	if p.Avatar != "" {
		all = append(all, rose.StringPair{Key: propertyAvatar, Value: p.Avatar})
	}
	if p.Raised {
		all = append(all, rose.StringPair{Key: propertyHand, Value: "raised"})
	}
	return all
}

// dialectNkMEDIA is the name of the only dialect that cannot share a screen.
const dialectNkMEDIA = "nkmedia"

// canSend reports whether a participant of another dialect can send a media type (PROTOCOL.md 9).
func (m *member) canSend(media rose.ConferenceMediaType) bool {
	if _, sends := m.stream(media); sends {
		return true
	}
	who := m.info()
	switch {
	case who.Phone:
		return media == rose.MediaAudio
	case !who.Can.Has(permission(media)):
		return false
	case media == rose.MediaScreen:
		return who.Dialect != dialectNkMEDIA
	}
	// A client that sends only one of microphone and camera has shown that it lacks the other.
	_, audio := m.stream(rose.MediaAudio)
	_, video := m.stream(rose.MediaVideo)
	return !audio && !video
}

// capabilities returns the capabilities of a participant of another dialect.
func (v partyView) capabilities() rose.ConferenceCapabilities {
	c := rose.ConferenceCapabilities{ClientCapabilities: []int64{}, CustomCapabilities: []rose.StringPair{}}
	for i, media := range mediaTypes() {
		if v.capable[i] {
			c.ClientCapabilities = append(c.ClientCapabilities, int64(media))
		}
	}
	return c
}

// nameOrGuest returns name, or "Guest" if name is empty.
func nameOrGuest(name string) string {
	if name == "" {
		return "Guest"
	}
	return name
}

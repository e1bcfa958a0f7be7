package livekit

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unique"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// The attributes that seats of this dialect have in the room. Those of the first two names
// are also those of people whom a federation seats.
const (
	attrIdentity = "livekit.identity"
	attrKind     = "livekit.kind"
	attrVia      = "livekit.via" // the cluster whose federation has signed the token; ours does not export such a seat
	attrSession  = "livekit/session"
	attrMetadata = "livekit/metadata"
	attrOwn      = "livekit/own/" // before the names of the attributes that clients know
)

// attrCluster is the attribute by which the tokens of a federation name its cluster.
const attrCluster = "bridge.cluster"

// attrHand is the attribute by which clients are told of a raised hand, in milliseconds
// since 1970, and may raise one.
const attrHand = "bridge.hand"

// handKeys are the attributes by which clients of different makers say that a hand is raised.
var handKeys = []string{attrHand, "hand", "handRaised", "hand_raised", "raisedHand", "raised_hand"}

// person is what a client may know of a participant. It is the same for all who look, so a
// room has it once.
type person struct {
	id                            bridge.ParticipantID
	sid, identity, name, metadata string
	own                           string // attributes, in JSON
	only                          string // who may get what it sends; see allow.go
	kind                          livekit.ParticipantInfo_Kind
	can                           bridge.Permissions
	grants                        grants
	hidden                        bool
	joined                        int64 // milliseconds since 1970
}

// member is somebody who is here, as one client is told.
type member struct {
	is      unique.Handle[person]
	pubs    []bridge.Publication // oldest first
	version uint32               // of what the client was told last
	talks   bool                 // as the client was told last
	talked  bool                 // it was told of that at all
	naming  func()               // takes back that it is told without a name; nil: it was told
}

func (m *member) who() person { return m.is.Value() }

// held reports whether the client is not told of the member yet.
func (m *member) held() bool { return m.naming != nil }

func (m *member) take(p bridge.Participant) { m.is = unique.Make(personOf(p)) }

// personOf reads a participant.
func personOf(p bridge.Participant) person {
	who := person{
		id: p.ID, sid: participantSID(p), identity: foreign + p.ID.String(), name: p.Name, metadata: p.Attrs[attrMetadata],
		only: p.Attrs[attrOnly], kind: kindOf(p), can: p.Can, joined: p.Joined.UnixMilli(),
	}
	who.grants, _ = grantsOf(p)
	who.hidden = p.Kind.Hidden()
	if native(p) {
		who.identity = cmp.Or(p.Attrs[attrIdentity], who.identity)
	}
	own := map[string]string{}
	for key, value := range p.Attrs {
		if name, ok := strings.CutPrefix(key, attrOwn); ok {
			own[name] = value
		}
	}
	if !p.Hand.IsZero() {
		own[attrHand] = strconv.FormatInt(p.Hand.UnixMilli(), 10)
	}
	if len(own) > 0 {
		text, _ := json.Marshal(own) // texts always encode
		who.own = string(text)
	}
	return who
}

// attributes are those that clients know.
func (p person) attributes() (all map[string]string) {
	if p.own != "" {
		_ = json.Unmarshal([]byte(p.own), &all) // we have written it
	}
	return all
}

// native reports whether somebody is a client of this dialect. People whom a federation seats
// have its name, too.
func native(p bridge.Participant) bool { return p.Dialect == Name && p.Kind != bridge.Federated }

// federates reports whether the client is another Dragoman.
func (t *seat) federates() bool { return t.self.Attrs[attrVia] != "" }

// sees reports whether the client is told of somebody. Another Dragoman does not get those whom
// this one has imported: two that name each other would import them back and forth for ever.
func (t *seat) sees(p bridge.Participant) bool {
	return !p.Kind.Hidden() && (p.Kind != bridge.Federated || !t.federates())
}

// look takes in the room as it is.
func (t *seat) look(at bridge.Snapshot) {
	versions := t.members
	t.room, t.self, t.members = at.Room, at.Self, map[bridge.ParticipantID]*member{}
	t.me = &member{pubs: t.session.Published()}
	t.me.take(at.Self)
	t.members[at.Self.ID] = t.me
	for _, p := range at.Participants {
		if t.sees(p) {
			m := &member{}
			m.take(p)
			t.members[p.ID] = m
		}
	}
	for _, p := range at.Publications {
		if m := t.members[p.Owner]; m != nil {
			m.pubs = append(m.pubs, p)
		}
	}
	for id, m := range t.members {
		if was := versions[id]; was != nil {
			m.version, m.talks, m.talked = was.version, was.talks, was.talked
		}
	}
	t.session.At = bridge.Snapshot{} // it is as large as the room, and there are as many
}

// find returns who is here under an identity, oneself included; nil: nobody.
func (t *seat) find(identity string) *member {
	if m := t.members[participantID(t.room.ID, identity)]; m != nil && m.who().identity == identity {
		return m
	}
	var id bridge.ParticipantID
	if text, ok := strings.CutPrefix(identity, foreign); ok && id.UnmarshalText([]byte(text)) == nil {
		return t.members[id]
	}
	return nil
}

// info is a member as the client is told of it now. Later states have higher versions: clients
// ignore others (PROTOCOL.md 11).
func (t *seat) info(m *member) *livekit.ParticipantInfo {
	m.version++
	i := m.who().info(m.pubs)
	i.Version = m.version
	if m == t.me {
		i.Tracks = t.up.infos()
		if t.waiting {
			i.Permission = &livekit.ParticipantPermission{}
		}
	}
	return i
}

// info is a participant with what it sends.
func (p person) info(pubs []bridge.Publication) *livekit.ParticipantInfo {
	i := &livekit.ParticipantInfo{
		Sid: p.sid, Identity: p.identity, Name: p.name, State: livekit.ParticipantInfo_ACTIVE, Metadata: p.metadata,
		JoinedAt: p.joined / 1000, JoinedAtMs: p.joined, Permission: p.permission(), Kind: p.kind, Attributes: p.attributes(),
	}
	for _, pub := range pubs {
		for _, track := range []bridge.Track{bridge.Audio, bridge.Video} {
			if pub.State(track) != bridge.Absent {
				i.Tracks = append(i.Tracks, trackInfo(pub, track))
			}
		}
	}
	i.IsPublisher = len(i.Tracks) > 0
	return i
}

// gone is a member who has left.
func (t *seat) gone(m *member, why bridge.Reason) *livekit.ParticipantInfo {
	i := t.info(m)
	i.State, i.Tracks, i.DisconnectReason = livekit.ParticipantInfo_DISCONNECTED, nil, disconnectReason(why)
	return i
}

func disconnectReason(why bridge.Reason) livekit.DisconnectReason {
	switch why {
	case bridge.ByModerator:
		return livekit.DisconnectReason_PARTICIPANT_REMOVED
	case bridge.ByLoss, bridge.TooSlow:
		return livekit.DisconnectReason_CONNECTION_TIMEOUT
	case bridge.ByMove:
		return livekit.DisconnectReason_MIGRATION
	}
	return livekit.DisconnectReason_CLIENT_INITIATED
}

// sourceOf is what LiveKit calls a track of a publication.
func sourceOf(src bridge.Source, t bridge.Track) livekit.TrackSource {
	return map[bridge.Source][2]livekit.TrackSource{
		bridge.Camera: {livekit.TrackSource_MICROPHONE, livekit.TrackSource_CAMERA},
		bridge.Screen: {livekit.TrackSource_SCREEN_SHARE_AUDIO, livekit.TrackSource_SCREEN_SHARE},
	}[src][t]
}

// trackInfo is a track of anybody's, as far as the room knows it.
func trackInfo(pub bridge.Publication, t bridge.Track) *livekit.TrackInfo {
	state := pub.State(t)
	i := &livekit.TrackInfo{
		Sid: trackSID(pub.ID, t), Muted: state == bridge.Muted || state == bridge.ForceMuted, Source: sourceOf(pub.Source, t),
		Stream: map[bridge.Source]string{bridge.Camera: "camera", bridge.Screen: "screen"}[pub.Source], MimeType: "audio/opus",
	}
	if t == bridge.Audio {
		return i
	}
	i.Type, i.MimeType, i.Simulcast = livekit.TrackType_VIDEO, "video/VP8", len(pub.Layers) > 1 //nolint:staticcheck // old clients read it
	for n, l := range pub.Layers {
		i.Width, i.Height = uint32(l.Width), uint32(l.Height) //nolint:gosec // the room knows none below 0
		i.Layers = append(i.Layers, &livekit.VideoLayer{      //nolint:staticcheck // the same
			Quality: quality(n, len(pub.Layers)), Width: i.Width, Height: i.Height, Rid: l.RID, SpatialLayer: int32(n), //nolint:gosec // there are a few
		})
	}
	i.Codecs = []*livekit.SimulcastCodecInfo{{MimeType: i.MimeType, Layers: i.Layers}} //nolint:staticcheck // the same
	return i
}

// quality is that of a layer, 0 for the lowest: the best one is high (PROTOCOL.md 9).
func quality(n, of int) livekit.VideoQuality {
	return livekit.VideoQuality(max(0, int(livekit.VideoQuality_HIGH)-(of-1-n))) //nolint:gosec // 0 to 2
}

// roomInfo is a room as clients and programs are told of it.
func roomInfo(r bridge.Info) *livekit.Room {
	return &livekit.Room{
		Sid: roomSID(r), Name: string(r.ID), Metadata: r.About, CreationTime: r.Created.Unix(), CreationTimeMs: r.Created.UnixMilli(),
		NumParticipants: uint32(r.Members), MaxParticipants: uint32(r.Max), ActiveRecording: r.Recording, //nolint:gosec // not below 0
	}
}

// roomSpec is the room that is made for somebody who joins, or by RoomService.
func roomSpec(id bridge.RoomID, c *livekit.RoomConfiguration) bridge.Spec {
	return bridge.Spec{
		ID: id, About: c.GetMetadata(), Max: int(c.GetMaxParticipants()),
		NeverJoined: time.Duration(c.GetEmptyTimeout()) * time.Second, EmptyTimeout: time.Duration(c.GetDepartureTimeout()) * time.Second,
	}
}

// keysOf are the attributes by which a client says that its hand is raised.
func keysOf(attributes map[string]string) (raised []string) {
	for _, key := range handKeys {
		if v := strings.ToLower(attributes[key]); !slices.Contains([]string{"", "0", "false", "no", "off", "null", "down"}, v) {
			raised = append(raised, key)
		}
	}
	return raised
}

// own are attributes that a client has given, under the names that they have in the room.
func own(attributes map[string]string) map[string]string {
	all := map[string]string{}
	for key, value := range maps.All(attributes) {
		if key != attrHand { // the hand itself says so
			all[attrOwn+key] = value
		}
	}
	return all
}

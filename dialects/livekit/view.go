package livekit

import (
	"maps"
	"net/netip"
	"slices"
	"strings"
	"unique"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// Participant attributes of this dialect.
const (
	attrVia      = bridge.AttrVia // the cluster whose federation signed the token; such a participant is not exported again
	attrMetadata = bridge.AttrMetadata
	attrOwn      = bridge.AppAttrPrefix // prefix of the attributes that LiveKit clients see
)

// attrCluster is the token attribute in which a federation names its cluster.
const attrCluster = "bridge.cluster"

// attrHand is the attribute that shows a raised hand to clients, as Unix time in milliseconds. Clients may also
// set it.
const attrHand = "bridge.hand"

// handKeys are the attributes with which various LiveKit applications signal a raised hand.
var handKeys = []string{attrHand, "hand", "handRaised", "hand_raised", "raisedHand", "raised_hand", "handRaisedAt"}

// participantView is the part of a participant that clients may see. It is the same for all clients, so it is
// interned and stored once.
type participantView struct {
	id                            bridge.ParticipantID
	sid, identity, name, metadata string
	own                           packedAttributes // client-visible attributes
	only                          string           // subscription permissions; see allow.go
	viewers                       string           // see updateMember
	client                        string           // see attrClient
	dataTracks                    string           // see attrDataTracks
	kind                          livekit.ParticipantInfo_Kind
	can                           bridge.Permissions
	grants                        grants
	hidden, forwarded, dependent  bool
	caller                        bool          // see bridge.Participant.CallerIdentity
	joined                        int64         // see bridge.Participant.SessionStart
	user                          bridge.UserID // only for setPseudonym
	invitee                       bridge.UserID // only for setPseudonym
	device                        string        // only for setPseudonym
	remote                        netip.Addr    // only for setPseudonym
}

// member is a participant as reported to one client. It is changed only between Edit and shareMember.
type member struct {
	handle      unique.Handle[participantView]
	pubs        []bridge.Publication // oldest first
	version     uint32               // version of the last update sent
	quality     uint8                // bridge.Participant.Quality
	talks       bool                 // last speaking state sent
	talked      bool                 // a speaking state has been sent
	restricts   bool                 // it has had subscription permissions
	cancelDelay func()               // cancels the delayed announcement of a nameless member; nil once announced
}

// equal compares two members that shareMember accepts.
func (m *member) equal(o *member) bool {
	sameSpeech := m.talks == o.talks && m.talked == o.talked
	return m.handle == o.handle && m.version == o.version && m.quality == o.quality && sameSpeech && m.restricts == o.restricts &&
		bridge.SamePublications(m.pubs, o.pubs)
}

// shareMember ends the editing of a member, unless the membership or a timer points to it.
func (ms *membership) shareMember(m *member) {
	if m != ms.me && !m.unannounced() {
		ms.members.Share(m.view().id, m)
	}
}

func (m *member) view() participantView { return m.handle.Value() }

// unannounced reports whether the member's announcement to the client is still delayed.
func (m *member) unannounced() bool { return m.cancelDelay != nil }

// updateMember stores a participant's current state. Only the hidden connection of a federation needs bridge.AttrViewers,
// which is long and changes at every admission.
func (ms *membership) updateMember(m *member, p bridge.Participant) {
	type sidKey struct {
		id      bridge.ParticipantID
		session string
	}
	sid, _ := ms.session.EncodeOnce(sidKey{p.ID, p.Attrs[api.AttrSession]}, func() ([]byte, error) { return []byte(api.ParticipantSID(p)), nil })
	who := ms.adaptView(viewWithSID(p, string(sid)))
	if api.IsNative(p) {
		who.joined = max(who.joined, m.earliestStart(who.sid))
	}
	if ms.revokesMicrophone(p) {
		who.can &^= bridge.PublishAudio
	}
	switch list := p.Attrs[bridge.AttrViewers]; {
	case list == "" || !ms.isFederation():
	case p.ID == ms.self.ID: // for its token: a puppet that reconnects stays hidden until it has sent the list again
		who.viewers = bridge.EncodeViewers(nil)
	case ms.self.Kind.Hidden():
		who.viewers = list
	}
	m.handle, m.restricts = unique.Make(who), m.restricts || who.only != ""
}

// earliestStart returns the lowest joined_at_ms with which the client accepts a session in place of the member's
// (PROTOCOL.md 11). The room ensures it too, unless it has lost the previous session with its node.
func (m *member) earliestStart(sid string) int64 {
	switch {
	case m.handle == unique.Handle[participantView]{}:
		return 0
	case m.view().sid == sid:
		return m.view().joined
	}
	return m.view().joined + 1
}

// findPublication returns the zero Publication if the member is nil or has no such publication.
func (m *member) findPublication(id bridge.PublicationID) bridge.Publication {
	if m != nil {
		if i := slices.IndexFunc(m.pubs, func(p bridge.Publication) bool { return p.ID == id }); i >= 0 {
			return m.pubs[i]
		}
	}
	return bridge.Publication{}
}

// viewOf returns the client-visible part of a participant.
func viewOf(p bridge.Participant) participantView { return viewWithSID(p, api.ParticipantSID(p)) }

func viewWithSID(p bridge.Participant, sid string) participantView {
	who := viewWithoutAttributes(p, sid)
	who.own = packVisible(p)
	return who
}

// describe returns a participant's ParticipantInfo for an application, with the tracks of pubs.
func describe(p bridge.Participant, pubs []bridge.Publication) *livekit.ParticipantInfo {
	i := &livekit.ParticipantInfo{}
	describeIn(i, p, pubs)
	return i
}

// describeIn is describe for an existing message; see participantView.fillInfo.
func describeIn(i *livekit.ParticipantInfo, p bridge.Participant, pubs []bridge.Publication) {
	who := viewWithoutAttributes(p, api.ParticipantSID(p))
	who.fillInfo(i, pubs)
	i.Attributes = addVisible(i.Attributes, p)
}

func viewWithoutAttributes(p bridge.Participant, sid string) participantView {
	who := participantView{
		id: p.ID, sid: sid, identity: api.IdentityOf(p), name: p.Name, metadata: p.Attrs[attrMetadata],
		only: p.Attrs[attrOnly], kind: api.KindOf(p), can: p.Can, joined: p.SessionStart(),
	}
	who.grants, _ = grantsOf(p)
	who.hidden, who.dependent = p.Kind.Hidden(), p.Dependent || p.Kind == bridge.Recorder
	if api.IsNative(p) {
		who.client, who.dataTracks = p.Attrs[attrClient], p.Attrs[attrDataTracks]
	} else if p.Kind != bridge.Phone { // callers share the address of their trunk
		who.user, who.remote, who.device, who.invitee = p.EntitledUser(), p.Remote, p.Device, p.Invitee
	}
	who.forwarded, who.caller = p.Attrs[attrForwarded] != "", p.CallerIdentity() != ""
	return who
}

// attributes returns the client-visible attributes.
func (p participantView) attributes() map[string]string { return p.addAttributes(nil) }

func (p *participantView) addAttributes(to map[string]string) map[string]string {
	if p.viewers != "" {
		to = map[string]string{bridge.AppAttrViewers: p.viewers}
	}
	return p.own.addTo(to)
}

// isFederation reports whether the client is another Dragoman server.
func (ms *membership) isFederation() bool { return ms.self.Attrs[attrVia] != "" }

// isVisible reports whether a participant is shown to the client. Another Dragoman server is not shown imported
// participants, because two servers that federate with each other would import them back and forth forever.
func (ms *membership) isVisible(p bridge.Participant) bool {
	return !p.Kind.Hidden() && (p.Kind != bridge.Federated || !ms.isFederation())
}

// loadSnapshot replaces the membership's state with a room snapshot.
func (ms *membership) loadSnapshot(at bridge.Snapshot) {
	before := ms.members
	ms.waiting = at.Waiting
	ms.data.announcedEncrypted = false // the snapshot may have new participants
	ms.room, ms.self, ms.members = at.Room, at.Self, bridge.NewRoster[bridge.ParticipantID](ms.session, (*member).equal)
	pubs := map[bridge.ParticipantID][]bridge.Publication{at.Self.ID: ms.session.Published()}
	for _, p := range at.Publications {
		pubs[p.Owner] = append(pubs[p.Owner], p)
	}
	add := func(p bridge.Participant) {
		m := before.Value(p.ID)
		m.pubs, m.quality, m.cancelDelay = pubs[p.ID], p.Quality, nil
		ms.updateMember(&m, p)
		ms.members.Put(p.ID, m)
	}
	add(at.Self)
	ms.me = ms.members.Edit(at.Self.ID)
	for _, p := range at.Participants {
		if ms.isVisible(p) {
			add(p)
		}
	}
	for id, was := range before.All() {
		for _, pub := range was.pubs {
			ms.down.endTracks(pub, ms.members.Get(id).findPublication(pub.ID))
		}
	}
	if ms.isFederation() {
		ms.session.ConfirmAnswers()
	}
	if !ms.isCompanion() {
		ms.notices.AwaitsReceipt = ms.isFederation() || !ms.data.open && !at.Self.Dependent // an agent gets no notices
		ms.notices.Attach(ms.handler.conn, ms.session, at, ms.showNotice)
	}
	ms.session.At = bridge.Snapshot{} // each member would otherwise retain a copy of the whole room
}

// findPublication returns the zero Publication if no member has that publication.
func (ms *membership) findPublication(id bridge.PublicationID) (pub bridge.Publication) {
	for _, m := range ms.members.All() {
		if pub = m.findPublication(id); pub.ID == id {
			break
		}
	}
	return pub
}

// listTracks returns the publication of each track in the room, by sid.
func (ms *membership) listTracks() map[string]*bridge.Publication {
	all := map[string]*bridge.Publication{}
	for _, m := range ms.members.All() {
		for i, pub := range m.pubs {
			for _, t := range []bridge.Track{bridge.Audio, bridge.Video} {
				if pub.State(t) != bridge.Absent {
					all[api.TrackSID(pub, t)] = &m.pubs[i]
				}
			}
		}
	}
	return all
}

// otherInfos returns nextInfo for all members except the client. It follows loadSnapshot, so no timer points to one.
func (ms *membership) otherInfos() (all []*livekit.ParticipantInfo) {
	for id, m := range ms.members.All() {
		if m != ms.me {
			next := *m
			next.version = max(next.version, ms.goneVersion) // the client may have missed that the member left and returned
			all = append(all, ms.nextInfo(&next))
			ms.members.Put(id, next)
		}
	}
	return all
}

// byIdentity returns the member with an identity, which may be the client itself, or nil.
func (ms *membership) byIdentity(identity string) *member {
	if m := ms.members.Get(api.ParticipantID(ms.room.ID, identity)); m != nil && m.view().identity == identity {
		return m
	}
	var id bridge.ParticipantID
	if text, ok := strings.CutPrefix(identity, api.ForeignPrefix); ok && id.UnmarshalText([]byte(text)) == nil {
		return ms.members.Get(id)
	}
	return ms.findCaller(identity)
}

// findCaller returns the dispatch rule's caller that has an identity, or nil. Its id does not derive from the identity.
func (ms *membership) findCaller(identity string) *member {
	if !strings.HasPrefix(identity, bridge.CallerPrefix) {
		return nil
	}
	for id, m := range ms.members.All() {
		if who := m.view(); who.caller && who.identity == identity {
			return ms.members.Get(id)
		}
	}
	return nil
}

// nextInfo returns a member's current ParticipantInfo with an incremented version. Clients ignore updates with a
// lower version (PROTOCOL.md 11).
func (ms *membership) nextInfo(m *member) *livekit.ParticipantInfo {
	m.version++
	return ms.currentInfo(m)
}

func (ms *membership) currentInfo(m *member) *livekit.ParticipantInfo {
	i := m.view().info(m.pubs)
	i.Version = m.version
	ms.setPseudonym(i, m.view())
	if m == ms.me {
		i.Tracks = ms.up.trackInfos()
		if ms.waiting {
			i.Permission = &livekit.ParticipantPermission{}
		}
	}
	return i
}

// info returns the participant's ParticipantInfo, with the tracks of pubs.
func (p participantView) info(pubs []bridge.Publication) *livekit.ParticipantInfo {
	i := &livekit.ParticipantInfo{}
	p.fillInfo(i, pubs)
	return i
}

// fillInfo overwrites a ParticipantInfo, and reuses its permission, attributes and lists.
func (p *participantView) fillInfo(i *livekit.ParticipantInfo, pubs []bridge.Publication) {
	permission := i.Permission
	if permission == nil {
		permission = &livekit.ParticipantPermission{}
	}
	p.fillPermission(permission)
	clear(i.Attributes)
	*i = livekit.ParticipantInfo{
		Sid: p.sid, Identity: p.identity, Name: p.name, State: livekit.ParticipantInfo_ACTIVE, Metadata: p.metadata,
		JoinedAt: p.joined / 1000, JoinedAtMs: p.joined, Permission: permission, Kind: p.kind, Attributes: p.addAttributes(i.Attributes),
		Tracks: i.Tracks[:0], Capabilities: i.Capabilities[:0],
	}
	for _, pub := range pubs {
		for _, track := range []bridge.Track{bridge.Audio, bridge.Video} {
			if pub.State(track) != bridge.Absent {
				i.Tracks = append(i.Tracks, api.TrackInfo(pub, track))
			}
		}
	}
	if p.forwarded {
		i.KindDetails = []livekit.ParticipantInfo_KindDetail{livekit.ParticipantInfo_FORWARDED}
	}
	i.ClientProtocol, i.Capabilities = parseClient(p.client, i.Capabilities)
	i.DataTracks = p.dataTrackInfos()
	i.IsPublisher = len(i.Tracks)+len(i.DataTracks) > 0
}

// disconnectedInfo returns the ParticipantInfo of a member that has left.
func (ms *membership) disconnectedInfo(m *member, why livekit.DisconnectReason) *livekit.ParticipantInfo {
	i := ms.nextInfo(m)
	ms.goneVersion = max(ms.goneVersion, m.version)
	i.State, i.Tracks, i.DataTracks, i.DisconnectReason = livekit.ParticipantInfo_DISCONNECTED, nil, nil, why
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

// raisedHandKeys returns the attributes that signal a raised hand.
func raisedHandKeys(attributes map[string]string) (raised []string) {
	for _, key := range handKeys {
		if v := strings.ToLower(attributes[key]); !slices.Contains([]string{"", "0", "false", "no", "off", "null", "down"}, v) {
			raised = append(raised, key)
		}
	}
	return raised
}

// toRoomAttrs returns a client's attributes under the names that they have in the room.
func toRoomAttrs(attributes map[string]string) map[string]string {
	all := map[string]string{}
	for key, value := range maps.All(attributes) {
		if key != attrHand { // derived from the room's raised-hand state
			all[attrOwn+key] = value
		}
	}
	return all
}

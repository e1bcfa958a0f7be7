package livekit

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/bridge/persist"
	"dragoman/dialects/livekit/internal/api"
	"dragoman/dialects/notice"
)

// The extensions that this dialect and cluster/livekit use between two Dragoman installations.
const (
	attrAccount   = "bridge.account"  // token attribute: a pseudonym of the account of a puppet's participant
	attrGuest     = "bridge.guest"    // token attribute: a pseudonym of a guest's address and name
	attrPublic    = "bridge.public"   // stream attribute: a message to the room, of which only the destinations are admitted
	attrGuarded   = "bridge.guarded"  // stream attribute, and room metadata: see bridge.Info.IsGuarded
	attrNotice    = "bridge.notice"   // stream attribute: a notice from a server
	notifiedTopic = "bridge.notified" // data topic: the puppet's participant knows of the recording and has not objected

	// attrSubjects is a token attribute that requests the identities of bridge.Info.Subjects. They follow it as a JSON array,
	// on the last line of the room's metadata.
	attrSubjects = "bridge.subjects"

	attrNoticeValue   = "bridge.notice_value"  // stream attribute: see bridge.Notice.EncodeForSite
	attrTranscription = "bridge.transcription" // stream attribute: see bridge.AttrTranscription
)

// knowsExtensions reports whether the client is a federation that sets bridge.AttrSites.
func (ms *membership) knowsExtensions() bool {
	return ms.isFederation() && ms.self.Attrs[bridge.AttrSites] != ""
}

// federatedNode returns a name for the node whose hidden connection has this token, or "" for any other client. The
// identity of such a connection starts with CLUSTER/NODE/. The name includes the API key, so that the holder of another
// key cannot join the node's budget.
func (tok accessToken) federatedNode() string {
	cluster := tok.Attributes[attrCluster]
	rest, inCluster := strings.CutPrefix(tok.Identity, cluster+"/")
	node, _, hasNode := strings.Cut(rest, "/")
	isObserver := tok.Video.Hidden && tok.Video.RoomAdmin && !tok.Video.GetCanUpdateOwnMetadata()
	if cluster == "" || !inCluster || !hasNode || !isObserver {
		return ""
	}
	return fmt.Sprintf("%q", []string{tok.key.Key, tok.Attributes[bridge.AppAttrSites], cluster, node})
}

// identifyPuppet makes bans and attendance apply to the person behind a puppet, whose identity changes with each join.
// A guest's grant changes too, so a guest keeps only restrictions.
func (p connectParams) identifyPuppet(req *bridge.JoinRequest) {
	if person := p.person(); person != "" {
		if req.User = person; p.Attributes[attrAccount] != "" {
			req.Grant.ID = persist.GrantIDOf(bridge.GrantToken, bridge.Secret(person))
		}
	}
}

// person returns the user behind a puppet, or "" if the token names none or the client could have changed it.
func (p connectParams) person() bridge.UserID {
	pseudonym := cmp.Or(p.Attributes[attrAccount], p.Attributes[attrGuest])
	hasPseudonym := p.via != "" && pseudonym != ""
	if !hasPseudonym || p.Video.GetCanUpdateOwnMetadata() || !api.IsValidIdentity(p.via+"/"+pseudonym) {
		return ""
	}
	return bridge.UserID("livekit:" + p.via + "/" + pseudonym)
}

// setPseudonym lets a federation recognize a participant of another dialect, whose identity changes with each join.
func (ms *membership) setPseudonym(i *livekit.ParticipantInfo, who participantView) {
	if !ms.knowsExtensions() || !strings.HasPrefix(who.identity, api.ForeignPrefix) {
		return
	}
	delete(i.Attributes, attrAccount)
	delete(i.Attributes, attrGuest)
	person := bridge.Participant{User: who.user, Remote: who.remote, Device: who.device, Invitee: who.invitee, Name: cmp.Or(who.name, who.identity)}
	pseudonym, guest := person.Pseudonym(func(text string) []byte {
		return ms.handler.server.env.IDs.Key("federation pseudonym\x00" + string(ms.room.ID) + "\x00" + text)
	})
	if pseudonym == "" {
		return
	}
	attr := attrAccount
	if guest {
		attr = attrGuest
	}
	if i.Attributes == nil {
		i.Attributes = map[string]string{}
	}
	i.Attributes[attr] = pseudonym
}

// serverInfo describes this server to the client. A federation also gets the installation's ID.
func (ms *membership) serverInfo() *livekit.ServerInfo {
	info := api.ServerInfo()
	if ms.knowsExtensions() {
		info.DebugInfo = ms.handler.server.env.IDs.Site()
	}
	return info
}

// roomInfo describes the room to the client. A federation does not learn of a third server's recording, which does not
// include its participants. In a ring of servers, the recording would otherwise never end.
func (ms *membership) roomInfo() *livekit.Room {
	info := api.RoomInfo(ms.room)
	ms.counts.recount(ms.members)
	info.NumParticipants, info.NumPublishers = ms.counts.participants, ms.counts.publishers
	if ms.isFederation() { // it would announce a stream as a recording; see describeStream
		info.ActiveRecording = ms.room.IsRecorded() && !ms.room.RemoteRecording
	}
	if ms.knowsExtensions() && ms.room.IsGuarded() {
		info.Metadata = attrGuarded
	}
	info.Metadata += ms.describeStream(ms.room)
	if ms.wantsSubjects() {
		info.Metadata += "\n" + attrSubjects + ms.encodeSubjects()
	}
	return info
}

func (ms *membership) wantsSubjects() bool {
	return ms.knowsExtensions() && ms.self.Attrs[attrOwn+attrSubjects] != ""
}

// encodeSubjects returns the identities that the room's recordings can capture, or "" for all.
func (ms *membership) encodeSubjects() string {
	if ms.room.Subjects == "" {
		return ""
	}
	identities := []string{}
	for id, m := range ms.members.All() {
		if ms.room.Subjects.Includes(id) {
			identities = append(identities, m.view().identity)
		}
	}
	text, _ := json.Marshal(identities) // encoding strings cannot fail
	return string(text)
}

// kickReason returns the disconnect reason for a kick. After PARTICIPANT_REMOVED, a federation also kicks the
// participant from its own room.
func (ms *membership) kickReason(e bridge.Kicked) livekit.DisconnectReason {
	if ms.knowsExtensions() && (e.Local || e.Reason == bridge.RevokedReason) {
		return livekit.DisconnectReason_USER_REJECTED
	}
	return livekit.DisconnectReason_PARTICIPANT_REMOVED
}

// notifyFederation passes on the events that LiveKit's protocol lacks: notices for a puppet's participant, and answers
// to a recording, which also apply to a recording by the federation.
func (ms *membership) notifyFederation(ctx context.Context, e bridge.Event) error {
	if !ms.knowsExtensions() {
		return nil
	}
	switch e := e.(type) {
	case bridge.Unplayable, bridge.Data:
		if n, ok := notice.ForEvent(e); ok && !ms.self.Kind.Hidden() {
			return ms.data.sendPuppetNotice(ctx, n.Value)
		}
	case bridge.Changed:
		text := map[bridge.Consent]string{bridge.ConsentYes: bridge.ChatConsentYes, bridge.ConsentNo: bridge.ChatConsentNo}[e.P.Consent]
		answered := e.Changes&bridge.ConsentChanged != 0 && text != ""
		if answered && ms.self.Kind.Hidden() && !e.P.IsRemote() {
			return ms.data.sendChat(ctx, bridge.Said{ID: bridge.NewMessageID(), From: e.P.ID, Text: text, At: time.Now()})
		}
	}
	return nil
}

// sendPuppetNotice sends a notice that the puppet's own server translates.
func (d *dataChannels) sendPuppetNotice(ctx context.Context, n bridge.Notice) error {
	attrs, _ := json.Marshal(map[string]string{attrNotice: "true", attrNoticeValue: n.EncodeForSite()}) // encoding strings cannot fail
	return d.sendText(ctx, participantView{}, bridge.Said{
		ID: bridge.NewMessageID(), To: d.membership.self.ID, Text: catalog.English().Format(n), At: time.Now(),
		Attrs: map[string]string{attrStreamAttrs: string(attrs)},
	})
}

// decodeNotice returns the notice in a stream with attrNotice.
func (s *chatStream) decodeNotice(text string) bridge.Notice {
	var attrs map[string]string
	_ = json.Unmarshal([]byte(s.extra), &attrs) // this package wrote the value
	return bridge.DecodeSiteNotice(text, attrs[attrNoticeValue])
}

// onPuppetNotified applies the room's consent rule to a remote participant that has not answered.
func (ms *membership) onPuppetNotified(ctx context.Context) error {
	switch {
	case !ms.room.IsRecorded():
		return nil
	case ms.room.Consent == bridge.ConsentAsk, ms.self.Consent == bridge.ConsentNo: // the statement below would replace an objection by consent
		return ms.data.sendPuppetNotice(ctx, bridge.NewNotice("notice.federation.asksConsent"))
	}
	return ms.data.flow.Do(ctx, bridge.SetConsent{Consent: bridge.ConsentYes, Scope: bridge.ForRecordings}, ms.data.packetFailed)
}

// hasExtension reports whether a federation has set an attribute of a stream.
func (ms *membership) hasExtension(h *livekit.DataStream_Header, attr string) bool {
	return ms.isFederation() && h.GetAttributes()[attr] != ""
}

// attrHiddenReaders is the attribute of a chat message with attrPublic that lists the identities of its hidden
// destinations, as JSON. Say.Except cannot name the other hidden clients, because the sender does not see them.
const attrHiddenReaders = "livekit/hidden"

func (ms *membership) encodeHiddenReaders(p *livekit.DataPacket) string {
	hidden := slices.DeleteFunc(slices.Clone(p.GetDestinationIdentities()), func(name string) bool { return ms.byIdentity(name) != nil })
	text, _ := json.Marshal(hidden) // encoding strings cannot fail
	return string(text)
}

func decodeHiddenReaders(e bridge.Said) (identities []string) {
	_ = json.Unmarshal([]byte(e.Attrs[attrHiddenReaders]), &identities) // this package wrote the value
	return identities
}

// isWithheld reports whether the client is hidden, and the federation that sent a message has not admitted it.
func (ms *membership) isWithheld(e bridge.Said) bool {
	return ms.self.Kind.Hidden() && e.Attrs[attrHiddenReaders] != "" && !slices.Contains(decodeHiddenReaders(e), ms.me.view().identity)
}

// puppetDestinations returns the destinations that a federation sees. A puppet delivers the message itself if they
// lack its observer.
func (ms *membership) puppetDestinations(e bridge.Said) []string {
	if e.Attrs[attrHiddenReaders] == "" || !ms.isFederation() {
		return nil
	}
	return append(decodeHiddenReaders(e), ms.me.view().identity)
}

// chatCommands returns the commands that deliver a complete chat message.
func (ms *membership) chatCommands(s *chatStream, say bridge.Say) (all []bridge.Command) {
	if s.transcription {
		if ms.handler.server.cfg.Agents.TranscriptionChat {
			return nil // this server posts the caption itself
		}
		say.Attrs[bridge.AttrTranscription] = "true"
	}
	if !s.notice && ms.session.IsChatCommand(say.Text) {
		return []bridge.Command{ms.convertCommand(s, say)}
	}
	if s.public {
		say.ID = api.MessageID(ms.self.ID, s.id, bridge.ParticipantID{})
		say.Attrs[attrHiddenReaders] = s.hidden
		for id := range ms.members.All() { // includes the sender, so the room never stores the message
			if !slices.Contains(s.to, id) {
				say.Except = append(say.Except, id)
			}
		}
		return []bridge.Command{say}
	}
	if s.guarded {
		say = say.Unstored()
	}
	for _, to := range s.to {
		if say.ID, say.To = api.MessageID(ms.self.ID, s.id, to), to; s.notice {
			all = append(all, bridge.SiteOfClient(ms.self).RelayNotice(s.decodeNotice(say.Text), to)...)
		} else {
			all = append(all, say)
		}
	}
	return all
}

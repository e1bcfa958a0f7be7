package livekit

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/google/uuid"
	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
)

// notifiedTopic is the topic of a packet to a Dragoman: the participant knows of its recording and has not objected.
const notifiedTopic = "bridge.notified"

// puppetRoom is a puppet's access to the local room.
type puppetRoom struct {
	rules    *atomic.Pointer[exportRules]
	origin   map[string]string   // see originAttrs
	transit  bool                // the participant is imported, so other rooms may have the same ID
	notify   func(bridge.Notice) // does not block
	toRoster func(topic string, n nodeMessage)
	onPacket func(dataPacket) // nil unless the participant is a LiveKit client

	onCaption func(dataPacket)
}

// appliedRules is the state of the rules on one connection of a puppet.
type appliedRules struct {
	applied            *exportRules
	admitted, reported bool   // see checkAdmission
	withholds          bool   // see applyRules
	answer             string // the last answer to a Dragoman's recording
	streamAnswer       string // see answerStream
}

func (p *puppet) reportAdmission(admitted bool) {
	if p.server.Import {
		p.toRoster(topicAdmission, nodeMessage{From: p.id, Admitted: admitted})
	}
}

// checkAdmission reports to the roster whether the puppet may subscribe. In a waiting room it has no permissions.
func (p *puppet) checkAdmission() {
	if admitted := p.conn.LocalParticipant.Permissions().GetCanSubscribe(); admitted != p.admitted || !p.reported {
		p.admitted, p.reported = admitted, true
		p.reportAdmission(admitted)
	}
}

// applyRules applies the local room's rules to the connection, and returns the publications to export. LiveKit's
// server exempts recorders from subscription permissions, so only withholding all media keeps a participant out of
// its recording.
func (p *puppet) applyRules(is bridge.Participant, pubs []bridge.Publication) []bridge.Publication {
	rules := p.rules.Load()
	p.checkAdmission()
	p.restrictSubscribers(rules)
	signal(p.queued)
	withholds := objectsToRecording(is, rules.recording) && p.server.Import && p.conn.IsRecording() && !isDragoman(p.conn)
	if withholds && !p.withholds {
		p.notify(bridge.NewNotice("notice.federation.withheld"))
	}
	if p.withholds = withholds; withholds || !p.admitted || slices.Contains(rules.Absent, p.id) {
		p.streamAnswer = "" // a waiting room drops the confirmation
		return nil
	}
	p.answerRecording(is, rules)
	p.answerStream(is, rules)
	return pubs
}

// objectsToRecording reports whether a remote recording must not include a participant of a room.
func objectsToRecording(who bridge.Participant, room bridge.Info) bool {
	mustAgree := room.Consent == bridge.ConsentAsk || who.IsRemote() // in transit, as for a local recording
	return who.Consent == bridge.ConsentNo || mustAgree && who.Consent != bridge.ConsentYes
}

// restrictSubscribers allows only the admitted participants to subscribe. The SDK repeats that after a reconnect.
func (p *puppet) restrictSubscribers(rules *exportRules) {
	was := p.applied
	unchanged := was == rules || was != nil && was.Open == rules.Open && slices.Equal(was.subscribers, rules.subscribers)
	if unchanged {
		return
	}
	p.applied = rules
	allowed := &livekit.SubscriptionPermission{AllParticipants: rules.Open}
	for _, identity := range rules.subscribers {
		allowed.TrackPermissions = append(allowed.TrackPermissions, &livekit.TrackPermission{ParticipantIdentity: identity, AllTracks: true})
	}
	p.conn.LocalParticipant.SetSubscriptionPermission(allowed)
}

// answerRecording passes the participant's consent to a Dragoman that records. The next sync repeats a failed attempt.
func (p *puppet) answerRecording(is bridge.Participant, rules *exportRules) {
	var answer string
	switch _, lost := p.feed.lostAt(); {
	case lost || !isDragoman(p.conn):
	case is.Consent == bridge.ConsentNo && (p.conn.IsRecording() || rules.Stream != 0 || p.streamAnswer != ""):
		answer = bridge.ChatConsentNo
	case !p.conn.IsRecording():
	case is.Consent == bridge.ConsentYes:
		answer = bridge.ChatConsentYes
	case rules.recording.Records(is):
		answer = notifiedTopic
	}
	var err error
	switch self := p.conn.LocalParticipant; answer {
	case "", p.answer:
	case notifiedTopic: // addressed to the puppet itself
		err = self.PublishDataPacket(&lksdk.UserDataPacket{Topic: notifiedTopic},
			lksdk.WithDataPublishReliable(true), lksdk.WithDataPublishDestination([]string{self.Identity()}))
	default:
		err = streamText(p.conn, uuid.NewString(), answer, time.Now(), nil, nil)
	}
	if err == nil {
		p.answer = answer
	}
}

package livekit

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"

	"dragoman/bridge"
)

// This file extends the consent to public streams across a federation. dialects/livekit describes the two extensions.
const (
	attrStream    = "bridge.stream"
	streamedTopic = "bridge.streamed"
)

// cutStream separates the line of attrStream from a Dragoman's metadata. The ID is zero without one.
func cutStream(metadata string) (rest string, id bridge.StreamID) {
	mark := "\n" + attrStream + " "
	if i := strings.LastIndex(metadata, mark); i >= 0 {
		if n, err := strconv.ParseInt(metadata[i+len(mark):], 10, 64); err == nil {
			return metadata[:i], bridge.StreamID(n)
		}
	}
	return metadata, 0
}

// isStreamed reports whether the peering sends to a Dragoman's room that is public.
func (p *peering) isStreamed() bool {
	return p.roster != nil && p.access.Stream != 0 && p.server.Export != exportNone
}

// mirrorStream declares to the room what the LiveKit rooms produce. It returns false if the next pass must retry that.
func (r *room) mirrorStream(recorded, streamed bool) bool {
	var value string
	switch {
	case streamed && recorded:
		value = bridge.StreamWithFile
	case streamed:
		value = bridge.StreamOnly
	}
	if value != r.streams && isRetryable(r.tryCommand(bridge.SetAttrs{Attrs: map[string]string{bridge.AttrStream: value}})) {
		return false
	}
	r.streams = value
	return true
}

// answerStream tells a Dragoman that streams that the local room would include the participant. The next sync repeats a failed attempt.
func (p *puppet) answerStream(is bridge.Participant, rules *exportRules) {
	var answer string
	room := rules.recording
	if _, lost := p.feed.lostAt(); !lost && rules.Stream != 0 && room.WillStream(is) && is.Stream.Notified == room.StreamID() {
		answer = fmt.Sprintf("%d %t", rules.Stream, room.AgreesToStream(is))
	}
	if self := p.conn.LocalParticipant; answer != "" && answer != p.streamAnswer {
		packet := &lksdk.UserDataPacket{Topic: streamedTopic, Payload: []byte(answer)}
		if self.PublishDataPacket(packet, lksdk.WithDataPublishReliable(true), lksdk.WithDataPublishDestination([]string{self.Identity()})) != nil {
			return
		}
	}
	p.streamAnswer = answer
}

// stream returns the stream outside their own server that would include the members, or zero.
func (v roomView) stream() bridge.StreamID {
	if !v.info.IsStreamed() || v.info.Stream.Remote && !v.transitStreamed {
		return 0
	}
	return v.info.Stream.ID
}

// streamNotice returns the notice that applies to a member, which is zero without a stream.
func (r *roster) streamNotice(m *remoteMember) bridge.Notice {
	switch {
	case r.view.stream() == 0:
		return bridge.Notice{}
	case r.view.info.AgreesToStream(bridge.Participant{Consent: m.consent, Stream: m.standing}):
		return bridge.NewNotice("notice.federation.streamIncluded")
	}
	return bridge.NewNotice("notice.federation.streamExcluded")
}

// renewStreamNotice makes a member get the notice again if the room lacks its confirmation, as for another stream, or after an outage.
func (r *roster) renewStreamNotice(m *remoteMember) {
	if id := r.view.stream(); id != 0 && m.standing.Notified != id && m.readsNotices() {
		m.noticed[aboutStream] = bridge.Notice{}
	}
}

// confirmStreamNotice reports to the room that a member's notice is on its way. A member is streamed only after it has answered.
func (r *roster) confirmStreamNotice(m *remoteMember) {
	id := r.view.stream()
	if id != 0 && m.standing.Notified != id && m.isInside() && m.readsNotices() && r.do(m, bridge.ConfirmStreamNotice{Stream: id}) {
		m.standing.Notified = id
	}
}

// readsNotices is false for callers and programs. A Dragoman passes on their consent to its own recordings.
func (m *remoteMember) readsNotices() bool {
	return m.info.kind == livekit.ParticipantInfo_STANDARD || m.info.kind == livekit.ParticipantInfo_BRIDGE
}

package livekit

import (
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"
	lksdk "github.com/livekit/server-sdk-go/v2"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/bridge/transcription"
)

// The topics under which the LiveKit dialect passes DataPackets through a room.
const (
	topicPacket = "livekit/packet"
	topicLossy  = "livekit/lossy"
)

const (
	streamTrack     = "lk.transcribed_track_id"
	maxEarlyPackets = 256                   // per recipient
	congestedTime   = 20 * time.Millisecond // before a packet for a congested recipient is retried
)

// dataPacket is a packet of an application: data, an RPC, a transcription or part of a stream.
type dataPacket struct {
	*livekit.DataPacket
	lossy bool
}

// inboundPacket is a packet that a puppet has received for its participant.
type inboundPacket struct {
	dataPacket
	to bridge.ParticipantID
	at time.Time

	caption *transcription.Part // nil unless the packet is part of one; the packet and to may then be zero
}

// crosses reports whether a packet is forwarded as data. Chat is translated instead, so that each room's rules apply.
func crosses(p *livekit.DataPacket) bool {
	switch p.GetValue().(type) {
	case nil, *livekit.DataPacket_ChatMessage, *livekit.DataPacket_Speaker, *livekit.DataPacket_Metrics, *livekit.DataPacket_EncryptedPacket:
		return false
	}
	topic := p.GetUser().GetTopic()
	return topic != oldChatTopic && topic != notifiedTopic && topic != streamedTopic && p.GetStreamHeader().GetTopic() != chatTopic
}

// readdress replaces the sender, and clears the fields that only the previous server can interpret.
func readdress(p *livekit.DataPacket, from string) {
	p.ParticipantIdentity, p.ParticipantSid, p.Sequence, p.DestinationIdentities = from, "", 0, nil
	if u := p.GetUser(); u != nil {
		u.ParticipantIdentity, u.ParticipantSid, u.DestinationIdentities, u.DestinationSids = from, "", nil, nil //nolint:staticcheck // old clients use these fields
		u.Nonce = nil                                                                                            // LiveKit would drop the copy for a second destination
	}
}

// setTranscribedTrack replaces the track of a transcription. The function returns the SID of a speaker's microphone.
func setTranscribedTrack(p *livekit.DataPacket, microphoneOf func(identity string) string) {
	if t := p.GetTranscription(); t != nil {
		t.TrackId = microphoneOf(t.TranscribedParticipantIdentity)
	} else if attrs := p.GetStreamHeader().GetAttributes(); attrs[streamTrack] != "" {
		attrs[streamTrack] = microphoneOf(p.ParticipantIdentity)
	}
}

// isLiveKitClient reports whether a participant is a client of the local LiveKit dialect.
func isLiveKitClient(who bridge.Participant) bool {
	return who.Dialect == dialect && who.Kind != bridge.Federated
}

// localIdentity returns the identity under which the LiveKit dialect shows a participant.
func localIdentity(who bridge.Participant) string {
	if who.Kind != bridge.Federated {
		return who.ViewerName()
	}
	return "~" + who.ID.String()
}

// localMicrophone returns the SID that the LiveKit dialect derives for a participant's microphone, or "".
func (r *room) localMicrophone(identity string) (sid string) {
	for _, pub := range r.pubs {
		if pub.Source != bridge.Camera || pub.Audio == bridge.Absent || localIdentity(r.people[pub.Owner]) != identity {
			continue
		}
		if sid == "" || readDescription(pub, bridge.Audio).GetSource() == livekit.TrackSource_MICROPHONE {
			sid = "TR_" + pub.TrackID(bridge.Audio)
		}
	}
	return sid
}

// remoteMicrophone returns the SID of a participant's microphone in LiveKit, or "".
func remoteMicrophone(conn *lksdk.Room, identity string) string {
	var pub lksdk.TrackPublication
	if identity == conn.LocalParticipant.Identity() {
		pub = conn.LocalParticipant.GetTrackPublication(livekit.TrackSource_MICROPHONE)
	} else if speaker := conn.GetParticipantByIdentity(identity); speaker != nil {
		pub = speaker.GetTrackPublication(livekit.TrackSource_MICROPHONE)
	}
	if pub == nil {
		return ""
	}
	return pub.SID()
}

// remoteIdentity translates an identity of the local LiveKit dialect. It returns "" for an unknown one.
func (p *peering) remoteIdentity(local string) string {
	for _, who := range p.room.people {
		if localIdentity(who) != local {
			continue
		}
		if p.imported(who) {
			return who.Attrs[attrIdentity]
		}
		return puppetIdentity(p.room.federation.cfg.Cluster, who.ID)
	}
	return ""
}

// findByRemoteIdentity returns the imported participant with an identity, or the local one whose puppet has it.
func (p *peering) findByRemoteIdentity(identity string) (bridge.Participant, bool) {
	if who, ok := p.room.people[participantID(p.server.Name, identity)]; ok {
		return who, true
	}
	id, isPuppet := puppetOf(p.room.federation.cfg.Cluster, identity)
	who, ok := p.room.people[id]
	return who, ok && isPuppet
}

// exportPacket queues a local client's packet on its puppet, for the given identities or for all.
func (p *peering) exportPacket(one *puppet, raw []byte, isLossy bool, to ...string) {
	out, cfg := &livekit.DataPacket{}, p.room.federation.cfg
	if proto.Unmarshal(raw, out) != nil || !crosses(out) {
		return
	}
	from := puppetIdentity(cfg.Cluster, one.id)
	if t := out.GetTranscription(); t != nil {
		t.TranscribedParticipantIdentity = p.remoteIdentity(t.TranscribedParticipantIdentity)
	}
	readdress(out, from)
	one.queue(outgoing{packet: dataPacket{out, isLossy}, size: len(raw), to: to, at: time.Now()})
}

// delivery is the result of deliverPacket.
type delivery uint8

const (
	handled delivery = iota // delivered or refused
	senderUnknown
	recipientCongested
)

// receivePacket passes a packet to the actor. It blocks the puppet's data channel while the recipient is congested, so
// that the backpressure reaches the remote server.
func (p *peering) receivePacket(in inboundPacket) {
	r, taken := p.room, make(chan bool, 1)
	for {
		r.call(func() { taken <- p.importPacket(in) })
		select {
		case <-r.ctx.Done():
			return
		case ok := <-taken:
			if ok || !bridge.Sleep(r.ctx, congestedTime) {
				return
			}
		}
	}
}

// importPacket delivers a packet, or holds it until LiveKit has announced its sender. It reports false if the recipient
// is congested.
func (p *peering) importPacket(in inboundPacket) bool {
	if !in.lossy && !p.deliverEarlyPackets(in.to) {
		return false
	}
	if result := p.deliverPacket(in); result != senderUnknown || in.lossy {
		return result != recipientCongested
	}
	held := p.early[in.to]
	if len(held) >= maxEarlyPackets {
		i := indexOfBusiestSender(held, func(in inboundPacket) string { return in.GetParticipantIdentity() })
		held = slices.Delete(held, i, i+1)
		p.room.federation.count.dropped.Add(1)
	}
	p.early[in.to] = append(held, in)
	return true
}

// deliverEarlyPackets delivers a recipient's held packets whose senders are now admitted, and drops the expired ones.
// It reports false if the recipient is congested.
func (p *peering) deliverEarlyPackets(to bridge.ParticipantID) bool {
	result := handled
	p.early[to] = slices.DeleteFunc(p.early[to], func(in inboundPacket) bool {
		if result == recipientCongested {
			return false
		}
		if result = p.deliverPacket(in); result == senderUnknown && time.Since(in.at) > earlyTime {
			p.room.federation.count.dropped.Add(1)
			return true
		}
		return result == handled
	})
	if len(p.early[to]) == 0 {
		delete(p.early, to)
	}
	return result != recipientCongested
}

// deliverPacket sends a packet to its local recipient, if the room allows that.
func (p *peering) deliverPacket(in inboundPacket) delivery {
	if in.caption != nil {
		return p.deliverCaption(in)
	}
	from, known := p.findByRemoteIdentity(in.ParticipantIdentity)
	if !known {
		return senderUnknown
	}
	allowed := p.imported(from) && from.Can.Has(bridge.SendingData)
	if !allowed {
		return handled
	}
	in.DataPacket = proto.CloneOf(in.DataPacket) // a retry needs the original
	readdress(in.DataPacket, localIdentity(from))
	if t := in.GetTranscription(); t != nil {
		speaker, _ := p.findByRemoteIdentity(t.TranscribedParticipantIdentity) // clients ignore an unknown speaker
		t.TranscribedParticipantIdentity = localIdentity(speaker)
	}
	setTranscribedTrack(in.DataPacket, p.room.localMicrophone)
	send := bridge.Send{To: in.to, Topic: topicPacket, Paced: !in.lossy}
	if in.lossy {
		send.Topic = topicLossy
	}
	send.Data, _ = proto.Marshal(in.DataPacket) // the packet was decoded, so it is valid
	if err := p.room.tryCommand(send); send.Paced && bridge.IsCongested(err) {
		return recipientCongested
	} else if err != nil {
		p.room.federation.count.dropped.Add(1)
	}
	return handled
}

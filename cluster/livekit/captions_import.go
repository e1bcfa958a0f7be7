package livekit

import (
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/bridge/transcription"
)

// The roster's connection imports the captions for the whole room. A puppet imports only those that the roster does not
// receive, because they are addressed to some participants.

// maxCaptionStreams limits the unfinished transcription streams of a data channel.
const maxCaptionStreams = 256

// trackCaption reports whether a packet belongs to a transcription.
func (r *chatReader) trackCaption(p *livekit.DataPacket) bool {
	if h := p.GetStreamHeader(); h.GetTopic() == transcription.Topic && h.GetStreamId() != "" && len(h.GetStreamId()) <= maxKey {
		if h.InlineContent == nil {
			r.captions = append(r.captions[max(0, len(r.captions)+1-maxCaptionStreams):], h.GetStreamId())
		}
		return true
	}
	i := slices.Index(r.captions, p.GetStreamChunk().GetStreamId()+p.GetStreamTrailer().GetStreamId())
	if i >= 0 && p.GetStreamTrailer() != nil {
		r.captions = slices.Delete(r.captions, i, i+1)
	}
	return i >= 0 || p.GetTranscription() != nil
}

// receivePuppetCaption runs in the goroutine that reads a puppet's data channel.
func (p *peering) receivePuppetCaption(one *puppet, in dataPacket) {
	if to := in.GetDestinationIdentities(); len(to) > 0 && !slices.ContainsFunc(to, one.isRoster) {
		p.receiveCaption(in, one.id)
	}
}

// receiveCaption passes a packet to the actor. to is zero for the whole room.
func (p *peering) receiveCaption(in dataPacket, to bridge.ParticipantID) {
	if in.GetStreamHeader().GetAttributes()[attrSites] == p.room.federation.cfg.Site {
		return // an echo; the reader ignores the rest of its stream
	}
	in.DestinationIdentities = nil // the reader would retain them
	p.room.call(func() {
		if p.transcriptions[to] == nil {
			p.transcriptions[to] = &transcription.Reader{}
		}
		p.importParts(p.transcriptions[to].Read(in.DataPacket), in, to)
	})
}

// flushCaptions imports the texts that a pause has made final, and deletes the readers of closed puppets.
func (p *peering) flushCaptions() {
	for to, reader := range p.transcriptions {
		p.importParts(reader.Flush(), dataPacket{}, to)
		if !to.IsZero() && p.puppets[to] == nil {
			delete(p.transcriptions, to)
		}
	}
}

// importParts imports one caption for each part. The first one carries the packet, which may be empty.
func (p *peering) importParts(parts []transcription.Part, in dataPacket, to bridge.ParticipantID) {
	for _, part := range parts {
		if part.Speaker != "" && !p.importPacket(inboundPacket{dataPacket: in, to: to, at: time.Now(), caption: &part}) {
			p.room.federation.count.dropped.Add(1)
		}
		in.DataPacket = nil
	}
}

// deliverCaption sends a caption to the room, if its speaker and a visible sender are admitted.
func (p *peering) deliverCaption(in inboundPacket) delivery {
	part := in.caption
	speaker, knowsSpeaker := p.findByRemoteIdentity(part.Speaker)
	sender, visible := p.findByRemoteIdentity(part.Sender)
	switch {
	case !knowsSpeaker || !visible && part.Sender != "":
		return senderUnknown
	case visible && (!p.imported(sender) || !sender.Can.Has(bridge.SendingData)):
		return handled
	}
	c := bridge.Caption{From: sender.ID, Speaker: speaker.ID, Lossy: in.lossy, Server: p.server.Name, InChat: p.room.federation.cfg.CaptionsInChat}
	if !visible || sender.Attrs[attrKind] == kindOf(livekit.ParticipantInfo_AGENT) { // any client can use the topic
		c.Segment, c.Text, c.Final = part.Segment, part.Text, part.Final
	}
	if !in.to.IsZero() {
		c.To, c.Private = []bridge.ParticipantID{in.to}, true
	}
	if in.DataPacket != nil {
		c.Packet = p.localizeCaption(in.DataPacket, speaker)
	}
	if p.room.tryCommand(bridge.SendCaption{Caption: c}) != nil {
		p.room.federation.count.dropped.Add(1)
	}
	return handled
}

// localizeCaption encodes a packet with the identities and the track that local clients know.
func (p *peering) localizeCaption(in *livekit.DataPacket, speaker bridge.Participant) []byte {
	var from string
	if who, ok := p.findByRemoteIdentity(in.ParticipantIdentity); ok {
		from = localIdentity(who)
	}
	readdress(in, from)
	if t := in.GetTranscription(); t != nil {
		t.TranscribedParticipantIdentity = localIdentity(speaker)
	}
	setTranscribedTrack(in, p.room.localMicrophone)
	raw, _ := proto.Marshal(in) // the packet was decoded, so it is valid
	return raw
}

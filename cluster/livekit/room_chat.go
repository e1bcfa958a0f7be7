package livekit

import (
	"time"

	"dragoman/bridge"
)

// senderPuppets returns the puppets of a participant on this node, by peering. It first applies the earlier events,
// which may have added the sender or removed a recipient.
func (r *room) senderPuppets(from bridge.ParticipantID) map[*peering]*puppet {
	if r.dirty || len(r.wake) > 0 {
		r.reconcile(time.Now())
	}
	all := map[*peering]*puppet{}
	for _, p := range r.peerings {
		if one := p.puppets[from]; one != nil {
			all[p] = one
		}
	}
	return all
}

// forwardPublicChat sends a public message to LiveKit through its author's puppet, if that is on this node.
func (r *room) forwardPublicChat(e bridge.Said) {
	if !e.To.IsZero() || e.Group != "" || e.Text == "" {
		return
	}
	for p, one := range r.senderPuppets(e.From) {
		if !e.IsForServer(p.server.Name) {
			continue
		}
		one.queue(outgoing{id: e.ID.String(), text: e.Text, size: len(e.Text), at: e.At, transcription: e.Attrs[bridge.AttrTranscription] != ""})
	}
}

// handleRosterMessage passes a message of this node's roster to the nodes that it concerns.
func (p *peering) handleRosterMessage(topic string, n nodeMessage) {
	r := p.room
	lacksRoster := topic == topicAccess && p.roster == nil
	if lacksRoster || topic != topicAccess && p.sendViaPuppet(topic, n) {
		return
	}
	send := bridge.Send{Topic: topic, Data: n.encode()}
	if r.do(send); topic == topicAccess && r.session != nil {
		send.To = r.session.At.Self.ID // through the room, so that the report follows the joins that it reflects
		r.do(send)
	}
}

// sendViaPuppet queues a private message or a packet on the sender's puppet. It reports false if the puppet is not on
// this node.
func (p *peering) sendViaPuppet(topic string, n nodeMessage) bool {
	one := p.puppets[n.From]
	switch {
	case one == nil:
		return false
	case topic == topicAddressed:
		p.exportPacket(one, n.Packet, n.Lossy, n.Identity)
	default:
		one.queue(outgoing{id: n.Key, text: n.Text, size: len(n.Text), to: []string{n.Identity}, at: time.Now(), transcription: n.Transcription})
	}
	return true
}

// sendToRoster sends a message to the roster, on this node or another.
func (p *peering) sendToRoster(topic string, n nodeMessage) {
	if n.Server = p.server.Name; p.roster != nil {
		p.roster.put(receivedMessage{topic: topic, note: n})
	} else {
		p.room.do(bridge.Send{Topic: topic, Data: n.encode()})
	}
}

// handleData handles a client's packet for the whole room, or a message from an actor.
func (r *room) handleData(e bridge.Data) {
	switch e.Topic {
	case topicPacket, topicLossy:
		for p, one := range r.senderPuppets(e.From) {
			p.exportPacket(one, e.Data, e.Topic == topicLossy)
		}
	case topicPrivate, topicAddressed, topicAccess, topicAdmission, topicWhisper, topicNotice, topicSpeakers, topicWebhook:
		if _, visible := r.people[e.From]; !visible { // only hidden participants are trusted
			r.handleNodeMessage(e)
		}
	}
}

func (r *room) handleNodeMessage(e bridge.Data) {
	n, ok := decodeNodeMessage(e.Data)
	p := r.peerings[n.Server]
	switch {
	case !ok || p == nil:
	case e.Topic == topicPrivate, e.Topic == topicAddressed:
		p.sendViaPuppet(e.Topic, n)
	case e.Topic == topicAccess:
		p.applyAccess(n.Access)
	case p.roster != nil:
		p.roster.put(receivedMessage{topic: e.Topic, source: e.From, note: n})
	}
}

// webhook notifies the roster of a webhook for its LiveKit room.
func (r *room) webhook(server, remote string) {
	if p := r.peerings[server]; p != nil && p.remoteRoom == remote {
		p.sendToRoster(topicWebhook, nodeMessage{})
	}
}

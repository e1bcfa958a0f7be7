package livekit

import (
	"slices"
	"time"

	"dragoman/bridge"
)

// forwardPublicChat sends a public message to LiveKit through its author's puppet, if that is on this node.
func (r *room) forwardPublicChat(e bridge.Said) {
	if who, known := r.people[e.From]; known {
		if _, remote := federated(who); remote {
			r.said = append(r.said, e.ID)
			if len(r.said) > maxKeys {
				r.said = slices.Delete(r.said, 0, len(r.said)-maxKeys)
			}
		}
	}
	if !e.To.IsZero() || e.Group != "" || e.Text == "" {
		return
	}
	for _, p := range r.peerings {
		if one := p.puppets[e.From]; one != nil {
			one.queueChat(outgoingChat{id: e.ID.String(), text: e.Text, at: e.At})
		}
	}
}

// forwardPrivateChat sends a private message to a LiveKit participant through the author's puppet, on this node or
// another.
func (r *room) forwardPrivateChat(n nodeMessage) {
	if !r.sendViaPuppet(n) {
		r.do(bridge.Send{Topic: topicPrivate, Data: n.encode()})
	}
}

// sendViaPuppet queues a private message on the author's puppet. It reports false if the puppet is not on this
// node.
func (r *room) sendViaPuppet(n nodeMessage) bool {
	p := r.peerings[n.Server]
	if p == nil || p.puppets[n.From] == nil {
		return false
	}
	p.puppets[n.From].queueChat(outgoingChat{id: n.Key, text: n.Text, to: []string{n.Identity}, at: time.Now()})
	return true
}

// holdWhisper holds a message that a puppet received until it is known whether it also appears in public chat.
func (r *room) holdWhisper(server string, to bridge.ParticipantID, c chat) {
	if slices.Contains(r.said, messageID(server, c.from, c.key)) {
		return
	}
	if len(r.whispers) >= maxWhispers {
		r.federation.count.dropped.Add(1)
		return
	}
	r.whispers = append(r.whispers, whisper{server: server, to: to, chat: c, due: time.Now().Add(whisperTime)})
}

// deliverWhispers delivers, as private messages, the held messages that did not appear in public chat in time.
func (r *room) deliverWhispers(now time.Time) {
	due := 0
	for _, w := range r.whispers {
		if now.Before(w.due) {
			break
		}
		due++
		if slices.Contains(r.said, messageID(w.server, w.chat.from, w.chat.key)) {
			continue
		}
		n := nodeMessage{Server: w.server, Identity: w.chat.from, To: w.to, Key: w.chat.key, Text: w.chat.text}
		if p := r.peerings[w.server]; p != nil && p.roster != nil {
			p.roster.put(receivedMessage{topic: topicWhisper, note: n})
		} else {
			r.do(bridge.Send{Topic: topicWhisper, Data: n.encode()})
		}
	}
	r.whispers = slices.Delete(r.whispers, 0, due)
}

// handleNodeMessage handles a data message from another node's actor.
func (r *room) handleNodeMessage(e bridge.Data) {
	if _, visible := r.people[e.From]; visible {
		return // only hidden participants are trusted
	}
	if !slices.Contains([]string{topicPrivate, topicWhisper, topicSpeakers, topicWebhook}, e.Topic) {
		return
	}
	n, ok := decodeNodeMessage(e.Data)
	if !ok {
		return
	}
	p := r.peerings[n.Server]
	switch {
	case p == nil:
	case e.Topic == topicPrivate:
		r.sendViaPuppet(n)
	case p.roster != nil:
		p.roster.put(receivedMessage{topic: e.Topic, source: e.From, note: n})
	}
}

// webhook notifies the roster, on this node or another, of a webhook for its LiveKit room.
func (r *room) webhook(server, remote string) {
	p := r.peerings[server]
	switch {
	case p == nil || p.remoteRoom != remote:
	case p.roster != nil:
		p.roster.put(receivedMessage{topic: topicWebhook, note: nodeMessage{Server: server}})
	default:
		r.do(bridge.Send{Topic: topicWebhook, Data: nodeMessage{Server: server}.encode()})
	}
}

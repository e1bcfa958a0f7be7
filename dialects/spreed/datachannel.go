package spreed

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// receiptTimeout keeps a failover from blocking the connection in confirmReceipt.
const receiptTimeout = time.Second

// onPeerChanged handles a change of a peer connection's transport state.
func (cs *calls) onPeerChanged(ctx context.Context, e bridge.PeerChanged) error {
	l := cs.byPeerID(e.Peer)
	if l == nil {
		return nil
	}
	switch e.State {
	case bridge.PeerConnected:
		l.connected = true
		delete(cs.tried, l.remote.ID)
		cs.up.chooseSource(ctx)
		cs.meeting.held.save(ctx)
	case bridge.PeerDisconnected:
		l.connected = false // it may recover; meanwhile the upload moves to another connection
		cs.up.chooseSource(ctx)
	case bridge.PeerClosed:
		return cs.onClosedByClient(ctx, l)
	case bridge.PeerFailed:
		return cs.handleFailure(ctx, l, "failed")
	}
	return nil
}

func (cs *calls) onPeerTrack(ctx context.Context, e bridge.PeerTrack) error {
	l := cs.byPeerID(e.Peer)
	if l == nil {
		return nil
	}
	return cs.up.onTrack(ctx, l, e)
}

// onPeerChannel handles a data channel that has opened or closed.
func (cs *calls) onPeerChannel(ctx context.Context, e bridge.PeerChannel) error {
	l := cs.byPeerID(e.Peer)
	if l == nil || e.Label != wire.Channel {
		return nil
	}
	l.open = e.Open
	if e.Open {
		l.queue.Open(l.peer, wire.Channel, true)
		cs.meeting.screens.announceAll(ctx, l) // late joiners need the announcement, too (PROTOCOL.md 14.12)
		if l.remote.virtual() && l.remote.Talking {
			cs.sendTalking(ctx, l, true)
		}
	}
	return nil
}

// onPeerMessage handles a document from a call's data channel (PROTOCOL.md 10). Documents that only Spreed clients
// understand are forwarded unchanged.
func (cs *calls) onPeerMessage(ctx context.Context, e bridge.PeerMessage) error {
	l := cs.byPeerID(e.Peer)
	if l == nil || e.Label != wire.Channel || !e.Text {
		return nil
	}
	d, err := wire.DecodeChannel(e.Data)
	if err != nil {
		cs.handler().conn.Refused()
		return nil
	}
	return cs.handleDocument(ctx, l, d, e.Data)
}

// handleDocument handles a decoded document of a data channel. raw is the document as received.
func (cs *calls) handleDocument(ctx context.Context, l *peerConn, d wire.ChannelDocument, raw []byte) error {
	switch d.Type {
	case wire.TypeChat:
		if d.Chat == nil {
			return nil
		}
		cs.handler().counts.unicastChats.Add(1)
		cs.confirmReceipt(ctx, l, d.Chat.Status)
		return cs.meeting.handlePrivateChat(ctx, l.remote, wire.Chat{To: l.remote.id, Type: wire.TypeChat, Chat: d.Chat}, raw)
	case wire.TypeScreenshare:
		if !cs.meeting.self.Can.Has(bridge.PublishScreen) {
			return cs.meeting.noteRefusal(bridge.NewNotice("refusal.screen"))
		}
		if d.Screenshare != nil && d.Screenshare.ID != "" {
			cs.meeting.screens.onShareStarted(ctx, d.Screenshare.ID)
		}
	case wire.TypePresentation, wire.TypeYouTubeVideo:
		if l.remote.virtual() {
			return cs.notePresentation(ctx, l, d)
		}
	case wire.TypeTalking:
	default:
		return nil
	}
	if l.remote.virtual() {
		return nil
	}
	return cs.forward(ctx, l.remote, raw)
}

// forward sends a document to the data channel of another Spreed client. The protocol has no error
// document. If the room is unreachable, the call therefore ends, as a direct connection would.
func (cs *calls) forward(ctx context.Context, m *member, doc []byte) error {
	id := m.ID
	return cs.flow.Do(ctx, bridge.Send{To: id, Topic: topicChannel, Data: doc, Paced: true}, func(err error) error {
		cs.log().Info("data channel document not delivered", "participant", id, "err", err)
		cs.handler().conn.Refused()
		if l := cs.conns[id]; l != nil && bridge.CodeOf(err) == bridge.Unavailable {
			return cs.handleFailure(context.WithoutCancel(ctx), l, "failed")
		}
		return nil
	})
}

// enqueue sends a member's document on the data channel of the call with it, if there is one.
func (cs *calls) enqueue(ctx context.Context, m *member, doc []byte) {
	if l := cs.conns[m.ID]; l != nil {
		l.queue.Send(ctx, doc)
	}
}

// trySend writes a member's document on the data channel of the call with that member. It returns false if the
// channel cannot accept the document now; the caller then uses the WebSocket.
func (cs *calls) trySend(m *member, doc []byte) bool {
	l := cs.conns[m.ID]
	return l != nil && l.open && l.queue.Empty() && l.peer.Message(wire.Channel, true, doc) == nil
}

// channelMessage identifies a private message that was sent on a data channel.
type channelMessage struct {
	id  bridge.MessageID
	mid string // chosen by the sender's client; may be empty
}

// trySendOnce is trySend for a private message. The room repeats those after a reconnect, although the data channel has
// delivered them meanwhile.
func (cs *calls) trySendOnce(m *member, msg channelMessage, doc []byte) bool {
	l := cs.conns[m.ID]
	if l != nil && slices.Contains(l.sentChat, msg) {
		return true
	}
	if !cs.trySend(m, doc) {
		return false
	}
	l.sentChat = append(l.sentChat[max(0, len(l.sentChat)+1-maxMids):], msg)
	return true
}

// confirmReceipt reports a client's delivery receipt to the room. A stalled WebSocket confirms nothing, so another node would
// repeat the message. st may be nil.
func (cs *calls) confirmReceipt(ctx context.Context, l *peerConn, st *wire.ChatStatus) {
	if st == nil || st.State != wire.StateDelivered {
		return
	}
	i := slices.IndexFunc(l.sentChat, func(msg channelMessage) bool { return msg.mid == st.Mid })
	if i < 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, receiptTimeout)
	defer cancel()
	confirm := bridge.ConfirmChat{Private: []bridge.MessageRef{{ID: l.sentChat[i].id, From: l.remote.ID}}}
	_ = cs.meeting.session.Do(ctx, confirm) // the next pong also confirms the message
}

// onTalking sends Talking for a member of another dialect. Spreed clients send their own.
func (cs *calls) onTalking(ctx context.Context, e bridge.Talking) error {
	m := cs.meeting.members.Edit(e.ID)
	if m == nil {
		return nil
	}
	m.Talking = e.On
	cs.meeting.shareMember(m)
	if l := cs.conns[e.ID]; l != nil && l.open && m.virtual() {
		cs.sendTalking(ctx, l, e.On)
	}
	return nil
}

func (cs *calls) sendTalking(ctx context.Context, l *peerConn, on bool) {
	doc, err := json.Marshal(wire.Talking{Type: wire.TypeTalking, Talking: on})
	if err == nil {
		l.queue.Send(ctx, doc)
	}
}

package spreed

import (
	"context"
	"encoding/json"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// onPeerChanged handles a change of a peer connection's transport state.
func (k *calls) onPeerChanged(ctx context.Context, e bridge.PeerChanged) error {
	l := k.byPeerID(e.Peer)
	if l == nil {
		return nil
	}
	switch e.State {
	case bridge.PeerConnected:
		l.connected = true
		delete(k.tried, l.remote.ID)
		k.up.chooseSource(ctx)
	case bridge.PeerDisconnected:
		l.connected = false // it may recover; meanwhile the upload moves to another connection
		k.up.chooseSource(ctx)
	case bridge.PeerFailed, bridge.PeerClosed:
		return k.handleFailure(ctx, l, "failed")
	}
	return nil
}

func (k *calls) onPeerTrack(ctx context.Context, e bridge.PeerTrack) error {
	l := k.byPeerID(e.Peer)
	if l == nil {
		return nil
	}
	return k.up.onTrack(ctx, l, e)
}

// onPeerChannel handles a data channel that has opened or closed.
func (k *calls) onPeerChannel(ctx context.Context, e bridge.PeerChannel) error {
	l := k.byPeerID(e.Peer)
	if l == nil || e.Label != wire.Channel {
		return nil
	}
	l.open = e.Open
	if e.Open {
		l.queue.Open(l.peer, wire.Channel, true)
		k.m.screens.announceAll(ctx, l) // late joiners need the announcement, too (PROTOCOL.md 14.12)
		if l.remote.virtual() && l.remote.Talking {
			k.sendTalking(ctx, l, true)
		}
	}
	return nil
}

// onPeerMessage handles a document from a call's data channel (PROTOCOL.md 10). Documents that only Spreed clients
// understand are forwarded unchanged.
func (k *calls) onPeerMessage(ctx context.Context, e bridge.PeerMessage) error {
	l := k.byPeerID(e.Peer)
	if l == nil || e.Label != wire.Channel || !e.Text {
		return nil
	}
	d, err := wire.DecodeChannel(e.Data)
	if err != nil {
		k.s().c.Refused()
		return nil
	}
	return k.handleDocument(ctx, l, d, e.Data)
}

// handleDocument handles a decoded document of a data channel. raw is the document as received.
func (k *calls) handleDocument(ctx context.Context, l *peerConn, d wire.ChannelDocument, raw []byte) error {
	switch d.Type {
	case wire.TypeChat:
		if d.Chat == nil {
			return nil
		}
		k.s().counts.unicastChats.Add(1)
		return k.m.handlePrivateChat(ctx, l.remote, wire.Chat{To: l.remote.id, Type: wire.TypeChat, Chat: d.Chat}, raw)
	case wire.TypeScreenshare:
		if !k.m.self.Can.Has(bridge.PublishScreen) {
			return nil
		}
		if d.Screenshare != nil && d.Screenshare.ID != "" {
			k.m.screens.onShareStarted(ctx, d.Screenshare.ID)
		}
	case wire.TypePresentation, wire.TypeYouTubeVideo:
		if l.remote.virtual() {
			return k.notePresentation(ctx, l, d)
		}
	case wire.TypeTalking:
	default:
		return nil
	}
	if l.remote.virtual() {
		return nil
	}
	return k.forward(ctx, l.remote, raw)
}

// forward sends a document to the data channel of another Spreed client. The protocol has no error
// document. If the room is unreachable, the call therefore ends, as a direct connection would.
func (k *calls) forward(ctx context.Context, x *member, doc []byte) error {
	id := x.ID
	return k.flow.Do(ctx, bridge.Send{To: id, Topic: topicChannel, Data: doc, Paced: true}, func(err error) error {
		k.s().c.Log.Info("data channel document not delivered", "participant", id, "err", err)
		k.s().c.Refused()
		if l := k.conns[id]; l != nil && bridge.CodeOf(err) == bridge.Unavailable {
			return k.handleFailure(context.WithoutCancel(ctx), l, "failed")
		}
		return nil
	})
}

// enqueue sends a member's document on the data channel of the call with it, if there is one.
func (k *calls) enqueue(ctx context.Context, x *member, doc []byte) {
	if l := k.conns[x.ID]; l != nil {
		l.queue.Send(ctx, doc)
	}
}

// trySend writes a member's document on the data channel of the call with that member. It returns false if the
// channel cannot accept the document now; the caller then uses the WebSocket.
func (k *calls) trySend(x *member, doc []byte) bool {
	l := k.conns[x.ID]
	return l != nil && l.open && l.queue.Empty() && l.peer.Message(wire.Channel, true, doc) == nil
}

// onTalking sends Talking for a member of another dialect. Spreed clients send their own.
func (k *calls) onTalking(ctx context.Context, e bridge.Talking) error {
	x := k.m.members[e.ID]
	if x == nil {
		return nil
	}
	x.Talking = e.On
	if l := k.conns[e.ID]; l != nil && l.open && x.virtual() {
		k.sendTalking(ctx, l, e.On)
	}
	return nil
}

func (k *calls) sendTalking(ctx context.Context, l *peerConn, on bool) {
	doc, err := json.Marshal(wire.Talking{Type: wire.TypeTalking, Talking: on})
	if err == nil {
		l.queue.Send(ctx, doc)
	}
}

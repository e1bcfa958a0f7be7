package spreed

import (
	"context"
	"encoding/json"

	"dragoman/bridge"
	"dragoman/dialects/spreed/wire"
)

// changed handles a change of a leg's transport state.
func (k *calls) changed(ctx context.Context, e bridge.PeerChanged) error {
	l := k.of(e.Peer)
	if l == nil {
		return nil
	}
	switch e.State {
	case bridge.PeerConnected:
		l.connected = true
		delete(k.tried, l.who.ID)
		k.up.chooseLeg(ctx)
	case bridge.PeerDisconnected:
		l.connected = false // it may come back; meanwhile another leg has the upload
		k.up.chooseLeg(ctx)
	case bridge.PeerFailed, bridge.PeerClosed:
		return k.failed(ctx, l, "failed")
	}
	return nil
}

func (k *calls) track(ctx context.Context, e bridge.PeerTrack) error {
	l := k.of(e.Peer)
	if l == nil {
		return nil
	}
	return k.up.heard(ctx, l, e)
}

// channel handles a data channel that has opened or closed.
func (k *calls) channel(ctx context.Context, e bridge.PeerChannel) error {
	l := k.of(e.Peer)
	if l == nil || e.Label != wire.Channel {
		return nil
	}
	l.open = e.Open
	if e.Open {
		l.queue.Open(l.peer, wire.Channel, true)
		k.m.screens.tell(ctx, l) // also to those who come late (PROTOCOL.md 14.12)
		if l.who.virtual() && l.who.Talking {
			k.talk(ctx, l, true)
		}
	}
	return nil
}

// message takes a document from the data channel of a leg (PROTOCOL.md 10). What is
// only for Spreed clients is copied to the other side as it is.
func (k *calls) message(ctx context.Context, e bridge.PeerMessage) error {
	l := k.of(e.Peer)
	if l == nil || e.Label != wire.Channel || !e.Text {
		return nil
	}
	d, err := wire.DecodeChannel(e.Data)
	if err != nil {
		k.s().c.Refused()
		return nil
	}
	switch d.Type {
	case wire.TypeChat:
		if d.Chat == nil {
			return nil
		}
		k.s().counts.unicastChats.Add(1)
		return k.m.whisper(ctx, l.who, wire.Chat{To: l.who.id, Type: wire.TypeChat, Chat: d.Chat}, e.Data)
	case wire.TypeScreenshare:
		if !k.m.self.Can.Has(bridge.PublishScreen) {
			return nil
		}
		if d.Screenshare != nil && d.Screenshare.ID != "" {
			k.m.screens.shared(ctx, d.Screenshare.ID)
		}
	case wire.TypeTalking, wire.TypePresentation, wire.TypeYouTubeVideo:
	default:
		return nil
	}
	if l.who.virtual() {
		return nil
	}
	return k.forward(ctx, l.who, e.Data)
}

// forward sends a document to the data channel of another Spreed client. The protocol has no error
// document. If the room is unreachable, the call therefore ends, as a direct connection would.
func (k *calls) forward(ctx context.Context, x *member, doc []byte) error {
	id := x.ID
	return k.flow.Do(ctx, bridge.Send{To: id, Topic: topicChannel, Data: doc, Paced: true}, func(err error) error {
		k.s().c.Log.Info("data channel document not delivered", "participant", id, "err", err)
		k.s().c.Refused()
		if l := k.legs[id]; l != nil && bridge.CodeOf(err) == bridge.Unavailable {
			return k.failed(context.WithoutCancel(ctx), l, "failed")
		}
		return nil
	})
}

// enqueue sends a member's document on the data channel of the call with it, if there is one.
func (k *calls) enqueue(ctx context.Context, x *member, doc []byte) {
	if l := k.legs[x.ID]; l != nil {
		l.queue.Send(ctx, doc)
	}
}

// pass writes a member's document on the data channel of the call with it. It reports false if
// the channel cannot take the document now; the caller then uses the WebSocket.
func (k *calls) pass(x *member, doc []byte) bool {
	l := k.legs[x.ID]
	return l != nil && l.open && l.queue.Empty() && l.peer.Message(wire.Channel, true, doc) == nil
}

// talking sends Talking for a member of another dialect. Spreed clients send their own.
func (k *calls) talking(ctx context.Context, e bridge.Talking) error {
	x := k.m.members[e.ID]
	if x == nil {
		return nil
	}
	x.Talking = e.On
	if l := k.legs[e.ID]; l != nil && l.open && x.virtual() {
		k.talk(ctx, l, e.On)
	}
	return nil
}

func (k *calls) talk(ctx context.Context, l *leg, on bool) {
	doc, err := json.Marshal(wire.Talking{Type: wire.TypeTalking, Talking: on})
	if err == nil {
		l.queue.Send(ctx, doc)
	}
}

package spreed

import (
	"context"
	"encoding/json"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/spreed/wire"
)

// renderers maps room events to their handlers. TestEveryEvent lists the events that are ignored.
var renderers = dialects.NewRenderers(
	dialects.On(func(m *meeting, ctx context.Context, e bridge.Joined) error {
		m.unblock(e.P)
		return m.announceMember(ctx, m.addMember(e.P, false))
	}),
	dialects.On(func(m *meeting, ctx context.Context, e bridge.Left) error {
		if e.Reason == bridge.ByModerator {
			m.block(e.P)
		}
		if err := m.held.onLeft(ctx, e); err != nil {
			return err
		}
		return m.onLeft(ctx, e)
	}),
	dialects.On(func(m *meeting, ctx context.Context, e bridge.Changed) error {
		if err := m.endMutedCalls(ctx, e.P); err != nil {
			return err
		}
		x := m.members.Get(e.P.ID)
		wasApart := x != nil && x.Attrs[attrApart] != ""
		if err := m.onChanged(ctx, e); err != nil || !wasApart {
			return err
		}
		return m.calls.extendCall(ctx)
	}),
	on((*meeting).onRoomChanged),
	on(func(m *meeting, _ bridge.Relocated) error { m.moved = true; return nil }),
	on((*meeting).onMoved),
	on((*meeting).onKicked),
	dialects.On((*meeting).onKnocked),
	on((*meeting).onEnded),
	dialects.On((*meeting).onPublished),
	dialects.On((*meeting).onPublicationChanged),
	dialects.On((*meeting).onUnpublished),
	on((*meeting).onSaid),
	on((*meeting).onTyping),
	on((*meeting).onSeen),
	dialects.On((*meeting).onData),
	dialects.On(func(m *meeting, ctx context.Context, e bridge.Talking) error { return m.calls.onTalking(ctx, e) }),
	on((*meeting).onMuteAsked),
	on((*meeting).onRecording),
	on((*meeting).onEnding),
	on((*meeting).onPeerCandidate),
	on((*meeting).onPeerPath),
	onPeer((*screens).onPeerChanged, (*calls).onPeerChanged),
	onPeer((*screens).onPeerTrack, (*calls).onPeerTrack),
	onPeer((*screens).onPeerChannel, (*calls).onPeerChannel),
	onPeer((*screens).onPeerMessage, (*calls).onPeerMessage),
	dialects.On(func(m *meeting, ctx context.Context, e bridge.PeerNegotiate) error {
		return m.calls.replaceCall(ctx, m.calls.byPeerID(e.Peer))
	}),
)

// onEvent translates a room event for the client.
func (m *meeting) onEvent(ctx context.Context, e bridge.Event) error {
	if err := m.sendSessionEvent(e); err != nil {
		return err
	}
	if err := renderers.Render(ctx, m, e); err != nil {
		return err
	}
	if m.handler.waiting != nil { // see onKnocked; the feed cancels its timers
		return m.notices.Observe(ctx, e)
	}
	if err := m.syncRelay(ctx); err != nil {
		return err
	}
	return m.notices.Observe(ctx, e)
}

// on is dialects.On for a renderer that needs no context.
func on[E bridge.Event](render func(*meeting, E) error) dialects.Renderer[*meeting] {
	return dialects.On(func(m *meeting, _ context.Context, e E) error { return render(m, e) })
}

// onPeer dispatches a peer connection event to the screens first, and to the calls if no screen owns the peer.
func onPeer[E bridge.Event](screen func(*screens, context.Context, E) bool, call func(*calls, context.Context, E) error) dialects.Renderer[*meeting] {
	return dialects.On(func(m *meeting, ctx context.Context, e E) error {
		if screen(&m.screens, ctx, e) {
			return nil
		}
		return call(&m.calls, ctx, e)
	})
}

// unicast sends a document From a member To the client.
func (m *meeting) unicast(x *member, doc any) error {
	return m.handler.write(wire.Envelope{Data: doc, From: x.id, To: m.handler.id, A: m.attestationOf(x)})
}

// broadcast sends the client a document From a member to the whole room, that is, without To.
func (m *meeting) broadcast(x *member, doc any) error {
	return m.handler.write(wire.Envelope{Data: doc, From: x.id, A: m.attestationOf(x)})
}

// broadcastShared is broadcast for a document that other clients receive too. content is a comparable value that, with
// the member's Id, determines the document.
func (m *meeting) broadcastShared(x *member, content any, build func() any) error {
	type key struct {
		from     address
		attested int64
		content  any
	}
	k := key{x.address(), time.Now().Truncate(attestRotate).Unix(), content}
	return m.handler.writeEncoded(m.session.EncodeOnce(k, func() ([]byte, error) {
		return wire.Encode(wire.Envelope{Data: build(), From: x.id, A: m.attestationOf(x)})
	}))
}

// sendPresence sends a member's Joined or Status document.
func (m *meeting) sendPresence(x *member, kind string) error {
	type content struct {
		kind, user, agent, status string
		rev                       uint64
	}
	status := statusOf(x)
	c := content{kind, x.Attrs[attrUser], ua(x), string(status), x.rev}
	return m.broadcastShared(x, c, func() any {
		if kind == wire.TypeJoined {
			return wire.Joined{Type: kind, ID: x.id, Userid: c.user, Ua: c.agent, Prio: wire.Prio, Status: status}
		}
		return wire.Status{Type: kind, ID: x.id, Userid: c.user, Rev: c.rev, Prio: wire.Prio, Status: status}
	})
}

// attestationOf returns the attestation of a member (PROTOCOL.md 4).
func (m *meeting) attestationOf(x *member) string { return m.handler.attestationFor(x.address()) }

// announceMember sends Joined for a new member, and then the Conference document.
func (m *meeting) announceMember(ctx context.Context, x *member) error {
	if x.screenOf != nil {
		return nil
	}
	if err := m.sendPresence(x, wire.TypeJoined); err != nil {
		return err
	}
	if err := m.calls.announceNewcomer(ctx, x); err != nil {
		return err
	}
	m.screens.resumePull(ctx)
	if x.virtual() && !m.privacy.hinted {
		m.scheduleReview()
	}
	return m.held.onPresent(ctx, x)
}

// onLeft announces that a member has left. Left does not end a call, so a Bye is sent first (PROTOCOL.md 14.6).
func (m *meeting) onLeft(ctx context.Context, e bridge.Left) error {
	x := m.members.Get(e.P.ID)
	if x == nil {
		return nil
	}
	how, removed := wire.Hard, e.Reason == bridge.ByMove || e.Reason == bridge.ByModerator
	if !x.virtual() && (e.Reason == bridge.ByWish || removed) {
		how = wire.Soft
	}
	if cs := &m.calls; e.Reason == bridge.ByMove && cs.conns[x.ID] != nil {
		cs.moving, cs.interrupted, cs.rung = true, len(cs.conns) == 1, false
		defer func() { cs.moving = false }()
	}
	if removed && m.callsDirectly(x) {
		if err := m.calls.sendBye(x, ""); err != nil {
			return err
		}
	}
	return m.removeMember(ctx, x, how)
}

func (m *meeting) removeMember(ctx context.Context, x *member, how string) error {
	m.members.Delete(x.ID)
	delete(m.mids, x.ID)
	if x.screenOf != nil {
		m.unlistScreen(x)
		return nil
	}
	m.showOrphanedScreens(x)
	m.screens.onMemberLeft(ctx, x)
	if x.virtual() {
		m.scheduleReview()
	}
	defer m.renewHint(m.calls.joinsMeeting())
	if err := m.calls.hangUp(ctx, x, ""); err != nil {
		return err
	}
	return m.broadcastShared(x, how, func() any { return wire.Left{Type: wire.TypeLeft, ID: x.id, Status: how} })
}

// onChanged applies a change of a participant's status, raised hand or permissions.
func (m *meeting) onChanged(ctx context.Context, e bridge.Changed) error {
	if e.P.ID == m.self.ID {
		was := m.self.Can
		m.self = e.P
		if e.Changes&bridge.RoleChanged == 0 {
			return nil
		}
		m.publishCamera(ctx)
		m.calls.up.chooseSource(ctx)
		if m.handler.cfg.Peers != peersRelay {
			return nil // the other members' handlers restart the affected calls
		}
		return m.restartRestrictedCalls(ctx, was, e.P.Can, m.listVisible()...)
	}
	x := m.members.Edit(e.P.ID)
	if x == nil {
		return nil
	}
	defer m.shareMember(x)
	told := changesStatus(x, e)
	was := x.Can
	raised := !x.raised && !e.P.Hand.IsZero()
	x.update(e.P)
	x.rev = revOf(x, m.currentRev(x), time.Now())
	if x.screenOf != nil {
		if !strings.HasSuffix(x.Name, screenSuffix) {
			return m.showAsParticipant(ctx, x)
		}
		return nil
	}
	if told {
		if err := m.sendPresence(x, wire.TypeStatus); err != nil {
			return err
		}
	}
	if raised && e.Changes&bridge.HandChanged != 0 {
		return m.sendNote(x, "notice.spreed.handRaised")
	}
	if was != x.Can {
		return m.restartRestrictedCalls(ctx, was, x.Can, x)
	}
	return nil
}

// changesStatus reports whether clients get a Status for an event that has not been applied to x yet.
func changesStatus(x *member, e bridge.Changed) bool {
	if x.virtual() {
		return e.Changes&(bridge.NameChanged|bridge.AttrsChanged) != 0
	}
	isRenamedByOther := e.Changes&bridge.NameChanged != 0 && e.By != e.P.ID
	return isRenamedByOther || x.Attrs[attrBroadcastRev] != e.P.Attrs[attrBroadcastRev]
}

func (m *meeting) onPublished(ctx context.Context, e bridge.Published) error {
	m.storeStream(e.Pub)
	if err := m.endMutedScreen(ctx, bridge.Publication{}, e.Pub); err != nil {
		return err
	}
	if e.Pub.Video == bridge.ForceMuted {
		m.calls.up.changed(e.Pub) // the mute has followed the client into another room; see resumeCamera
	}
	return m.offerStream(ctx, e.Pub)
}

func (m *meeting) onPublicationChanged(ctx context.Context, e bridge.PublicationChanged) error {
	old := m.streams[e.Pub.ID]
	m.storeStream(e.Pub)
	if err := m.endMutedScreen(ctx, old, e.Pub); err != nil {
		return err
	}
	if e.Pub.Owner == m.self.ID {
		was := m.calls.up.now // unlike old, it survives a reconnect
		m.calls.up.changed(e.Pub)
		m.resumeCamera(ctx, was, e.Pub)
		return m.noteForceMute(old, e)
	}
	if shown, ok := m.camera(e.Pub.Owner); ok && e.Pub.Source == bridge.Camera {
		return m.offerStream(ctx, shown) // another one, if this publication has lost its video
	}
	return m.offerStream(ctx, e.Pub)
}

func (m *meeting) onUnpublished(ctx context.Context, e bridge.Unpublished) error {
	m.deleteStream(e.Pub)
	if e.Pub.Owner == m.self.ID {
		m.calls.up.unpublished(e.Pub)
		if e.Pub.Source == bridge.Screen {
			m.screens.noteStop(ctx)
		}
		return nil
	}
	m.screens.onUnpublished(ctx, e.Pub)
	if other, ok := m.camera(e.Pub.Owner); ok {
		return m.offerStream(ctx, other)
	}
	return nil
}

func (m *meeting) offerStream(ctx context.Context, p bridge.Publication) error {
	x := m.members.Get(p.Owner)
	switch {
	case x == nil:
		return nil
	case m.key.automatic() && m.calls.needsOtherCodecs(m.calls.conns[x.ID], p) && m.calls.conns[x.ID].state == stateNegotiated:
		return m.calls.replaceCall(ctx, m.calls.conns[x.ID])
	case p.Source == bridge.Screen:
		m.screens.announce(ctx, p)
		return nil
	case x.screenOf != nil:
		return m.showAsParticipant(ctx, x)
	}
	if err := m.calls.switchStream(x, p); err != nil {
		return err
	}
	return m.calls.extendCall(ctx)
}

// onData handles a message from the handler of another Spreed session in the room.
func (m *meeting) onData(ctx context.Context, e bridge.Data) error {
	x := m.members.Get(e.From)
	if x == nil || x.virtual() {
		return nil
	}
	switch e.Topic {
	case topicDocument:
		return m.onMemberDocument(x, e.Data)
	case topicBroadcast:
		return m.broadcast(x, json.RawMessage(e.Data))
	case topicJoined:
		return m.announceMember(ctx, x)
	case topicReturned:
		return m.calls.onMemberReturned(ctx, x)
	case topicRoom:
		return m.onRoomDocument(ctx, x, e.Data)
	case topicCall:
		return m.calls.onIncomingCall(ctx, x, decodePayload[callNote](e))
	case topicAccept:
		return m.calls.onAccepted(ctx, x)
	case topicHeld:
		return m.held.onHeldByPeer(ctx, x)
	case topicBye:
		return m.calls.byeFrom(ctx, x, e.Data)
	case topicChannel:
		m.screens.forwardDocument(ctx, x, e.Data)
	}
	return nil
}

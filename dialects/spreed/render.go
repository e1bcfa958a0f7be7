package spreed

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/spreed/wire"
)

// renderers has the events that a meeting acts on. README.md lists the others.
var renderers = dialects.NewRenderers(
	dialects.On(func(m *meeting, ctx context.Context, e bridge.Joined) error {
		m.unblock(e.P)
		return m.joined(ctx, m.add(e.P))
	}),
	dialects.On(func(m *meeting, ctx context.Context, e bridge.Left) error {
		if e.Reason == bridge.ByModerator {
			m.block(e.P)
		}
		return m.left(ctx, e)
	}),
	dialects.On((*meeting).changed),
	on((*meeting).roomChanged),
	on(func(m *meeting, _ bridge.Relocated) error { m.moved = true; return nil }),
	on((*meeting).kicked),
	on((*meeting).ended),
	dialects.On((*meeting).published),
	dialects.On((*meeting).republished),
	dialects.On((*meeting).unpublished),
	on((*meeting).said),
	on((*meeting).typing),
	on((*meeting).seen),
	dialects.On((*meeting).data),
	dialects.On(func(m *meeting, ctx context.Context, e bridge.Talking) error { return m.calls.talking(ctx, e) }),
	on((*meeting).muteAsked),
	on((*meeting).recording),
	on((*meeting).ending),
	on((*meeting).restarting),
	onPeer((*screens).changed, (*calls).changed),
	onPeer((*screens).track, (*calls).track),
	onPeer((*screens).channel, (*calls).channel),
	onPeer((*screens).message, (*calls).message),
	dialects.On(func(m *meeting, ctx context.Context, e bridge.PeerNegotiate) error {
		return m.calls.renew(ctx, m.calls.of(e.Peer))
	}),
)

// on is dialects.On for a renderer that needs no context.
func on[E bridge.Event](render func(*meeting, E) error) dialects.Renderer[*meeting] {
	return dialects.On(func(m *meeting, _ context.Context, e E) error { return render(m, e) })
}

// onPeer gives an event of a peer connection to the screens and, if it is none of theirs, to the calls.
func onPeer[E bridge.Event](screen func(*screens, context.Context, E) bool, call func(*calls, context.Context, E) error) dialects.Renderer[*meeting] {
	return dialects.On(func(m *meeting, ctx context.Context, e E) error {
		if screen(&m.screens, ctx, e) {
			return nil
		}
		return call(&m.calls, ctx, e)
	})
}

// A unicast is a document From a member To the client.
func (m *meeting) unicast(x *member, doc any) error {
	return m.s.write(wire.Envelope{Data: doc, From: x.id, To: m.s.id, A: m.proof(x)})
}

// A broadcast is a document From a member to everybody.
func (m *meeting) broadcast(x *member, doc any) error {
	return m.s.write(wire.Envelope{Data: doc, From: x.id, A: m.proof(x)})
}

// proof is the attestation of a member (PROTOCOL.md 4).
func (m *meeting) proof(x *member) string { return m.s.vouch(x.address()) }

// joined announces a newcomer, and then the conference that it belongs to.
func (m *meeting) joined(ctx context.Context, x *member) error {
	if x.screenOf != nil {
		return nil
	}
	err := m.broadcast(x, wire.Joined{
		Type: wire.TypeJoined, ID: x.id, Userid: x.Attrs[attrUser], Ua: ua(x), Prio: wire.Prio, Status: status(x),
	})
	if err != nil {
		return err
	}
	if err := m.calls.greet(ctx, x); err != nil {
		return err
	}
	m.screens.joined(ctx)
	return nil
}

// left announces that a member has gone. Left does not end a call, so a Bye comes first
// (PROTOCOL.md 14.6).
func (m *meeting) left(ctx context.Context, e bridge.Left) error {
	x := m.members[e.P.ID]
	if x == nil {
		return nil
	}
	how := wire.Hard
	if !x.virtual() && (e.Reason == bridge.ByWish || e.Reason == bridge.ByMove || e.Reason == bridge.ByModerator) {
		how = wire.Soft
	}
	return m.gone(ctx, x, how)
}

func (m *meeting) gone(ctx context.Context, x *member, how string) error {
	delete(m.members, x.ID)
	delete(m.mids, x.ID)
	if x.screenOf != nil {
		return nil
	}
	m.orphans(x)
	m.order = slices.DeleteFunc(m.order, func(o *member) bool { return o == x })
	m.screens.gone(ctx, x)
	if err := m.calls.hangUp(ctx, x, ""); err != nil {
		return err
	}
	return m.broadcast(x, wire.Left{Type: wire.TypeLeft, ID: x.id, Status: how})
}

// changed tells the status of a member anew.
func (m *meeting) changed(ctx context.Context, e bridge.Changed) error {
	if e.P.ID == m.self.ID {
		was := m.self.Can
		m.self = e.P
		if e.Changes&bridge.RoleChanged == 0 {
			return nil
		}
		m.publish(ctx)
		m.calls.up.chooseLeg(ctx)
		if m.s.cfg.Peers != peersRelay {
			return nil // the others see to it
		}
		return m.restricted(ctx, was, e.P.Can, m.order...)
	}
	x := m.members[e.P.ID]
	if x == nil {
		return nil
	}
	told := x.Attrs[attrTold] != e.P.Attrs[attrTold]
	if x.virtual() {
		told = e.Changes&(bridge.NameChanged|bridge.AttrsChanged) != 0
	}
	was := x.Can
	raised := !x.raised && !e.P.Hand.IsZero()
	x.take(e.P)
	x.rev = revOf(x, x.rev)
	if x.screenOf != nil {
		if !strings.HasSuffix(x.Name, screenSuffix) {
			return m.reveal(ctx, x)
		}
		return nil
	}
	if told {
		err := m.broadcast(x, wire.Status{
			Type: wire.TypeStatus, ID: x.id, Userid: x.Attrs[attrUser], Rev: x.rev, Prio: wire.Prio, Status: status(x),
		})
		if err != nil {
			return err
		}
	}
	if raised && e.Changes&bridge.HandChanged != 0 {
		return m.remark(x, "raises a hand")
	}
	if was != x.Can {
		return m.restricted(ctx, was, x.Can, x)
	}
	return nil
}

func (m *meeting) published(ctx context.Context, e bridge.Published) error {
	m.put(e.Pub)
	return m.streamed(ctx, e.Pub)
}

func (m *meeting) republished(ctx context.Context, e bridge.PublicationChanged) error {
	old := m.streams[e.Pub.ID]
	m.put(e.Pub)
	if e.Pub.Owner == m.self.ID {
		m.calls.up.changed(e.Pub)
		return m.noteSilenced(old, e)
	}
	return m.streamed(ctx, e.Pub)
}

func (m *meeting) unpublished(ctx context.Context, e bridge.Unpublished) error {
	m.drop(e.Pub)
	if e.Pub.Owner == m.self.ID {
		m.calls.up.unpublished(e.Pub)
		return nil
	}
	m.screens.unpublished(ctx, e.Pub)
	if other, ok := m.camera(e.Pub.Owner); ok {
		return m.streamed(ctx, other)
	}
	return nil
}

func (m *meeting) streamed(ctx context.Context, p bridge.Publication) error {
	x := m.members[p.Owner]
	switch {
	case x == nil:
		return nil
	case p.Source == bridge.Screen:
		m.screens.announce(ctx, p)
		return nil
	case x.screenOf != nil:
		return m.reveal(ctx, x)
	}
	if err := m.calls.show(x, p); err != nil {
		return err
	}
	return m.calls.gather(ctx)
}

// data takes what the speaker of another Spreed session says.
func (m *meeting) data(ctx context.Context, e bridge.Data) error {
	x := m.members[e.From]
	if x == nil || x.virtual() {
		return nil
	}
	switch e.Topic {
	case topicDocument:
		return m.unicast(x, json.RawMessage(e.Data))
	case topicShout:
		return m.broadcast(x, json.RawMessage(e.Data))
	case topicJoined:
		return m.joined(ctx, x)
	case topicRoom:
		return m.roomTold(ctx, x, e.Data)
	case topicCall:
		return m.calls.called(ctx, x, read[callNote](e))
	case topicAccept:
		return m.calls.accepted(ctx, x)
	case topicBye:
		return m.calls.byeFrom(ctx, x, e.Data)
	case topicChannel:
		m.screens.copied(ctx, x, e.Data)
	}
	return nil
}

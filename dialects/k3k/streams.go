package k3k

import (
	"context"

	"dragoman/bridge"
	"dragoman/dialects"
)

// putStream adds or replaces a stream, and returns its owner or nil. A frontend 2.x learns of streams on its media connection.
func (ms *membership) putStream(p bridge.Publication) *member {
	if ms.usesLiveKit() {
		return nil
	}
	return ms.changeMember(p.Owner, func(m *member) { m.streams = bridge.WithPublication(m.streams, p) })
}

// onPublished records a new stream of another participant and announces it.
func (ms *membership) onPublished(ctx context.Context, e bridge.Published) error {
	isOwnCamera := e.Pub.Owner == ms.me.info().ID && e.Pub.Source == bridge.Camera
	mayBeForced := isOwnCamera && !ms.notices.IsMicrophoneDisabled() && !ms.notices.IsMicrophoneForced()
	if mayBeForced && !ms.usesLiveKit() { // otherwise publishState has sent the request
		return ms.onForceMuted(bridge.PublicationChanged{Pub: e.Pub})
	}
	m := ms.putStream(e.Pub)
	if m == nil {
		return nil // the client's own stream, or a hidden participant's
	}
	return ms.syncSession(ctx, m, sessionTypeOf(e.Pub.Source))
}

func (ms *membership) onPublicationChanged(ctx context.Context, e bridge.PublicationChanged) error {
	if self := ms.me.info().ID; e.Pub.Owner == self && e.By != self {
		return ms.onForceMuted(e)
	}
	return ms.onPublished(ctx, bridge.Published{Pub: e.Pub})
}

func (ms *membership) onUnpublished(ctx context.Context, e bridge.Unpublished) error {
	if e.Pub.Owner == ms.me.info().ID {
		return ms.onOwnUnpublished(ctx, e.Pub)
	}
	m := ms.changeMember(e.Pub.Owner, func(m *member) { m.streams = bridge.WithoutPublication(m.streams, e.Pub.ID) })
	if m == nil {
		return nil
	}
	return ms.syncSession(ctx, m, sessionTypeOf(e.Pub.Source))
}

// syncSession brings the client up to date on one of a member's media sessions.
func (ms *membership) syncSession(ctx context.Context, m *member, sort sessionType) error {
	if ms.pending[m.info().ID] != nil {
		return nil // announcePending will sync it
	}
	p, ok := m.stream(sort)
	k := sessionKey{m.info().ID, sort}
	told := ms.announced.Value(k)
	switch sub := ms.subscriptions[k]; {
	case !ok && told.pub.IsZero():
		return ms.queue.drop(ctx, k) // the stream ended before it was announced
	case !ok:
		return ms.withdraw(ctx, m, sort)
	case told.pub.IsZero():
		return ms.announce(ctx, m, sort)
	case told.pub != p.ID, sub != nil && !sub.covers(dialects.KindsOf(p)):
		// A subscription cannot be renegotiated, so it is replaced (PROTOCOL.md 12.5).
		if err := ms.withdraw(ctx, m, sort); err != nil {
			return err
		}
		return ms.announce(ctx, m, sort)
	case told == mediaStateOf(p):
		return nil
	case told.muted() && sub == nil: // the update makes the client subscribe
		return ms.announce(ctx, m, sort)
	}
	ms.announced.Put(k, mediaStateOf(p))
	return ms.sendUpdate(m)
}

// announce queues the announcement of a media session. A muted session takes no slot, because the client that
// needs the queue does not subscribe to it.
func (ms *membership) announce(ctx context.Context, m *member, sort sessionType) error {
	k := sessionKey{m.info().ID, sort}
	if p, ok := m.stream(sort); ok && mediaStateOf(p).muted() {
		ms.announced.Put(k, mediaStateOf(p))
		if err := ms.sendUpdate(m); err != nil {
			return err
		}
		return ms.queue.drop(ctx, k)
	}
	return ms.queue.add(ctx, slot{key: k, time: subscribeTime, open: func(ctx context.Context) error {
		m := ms.members.Get(k.who)
		if m == nil {
			return ms.queue.done(ctx, k)
		}
		p, ok := m.stream(k.sort)
		if !ok || ms.announced.Value(k) == mediaStateOf(p) { // ended, or muted again, while the slot waited
			return ms.queue.done(ctx, k)
		}
		ms.announced.Put(k, mediaStateOf(p))
		ms.expectSubscribe(k)
		return ms.sendUpdate(m)
	}})
}

// expectSubscribe records that the client may now subscribe to an announced session. A client that subscribed to
// the previous one gets more time: it will subscribe again even if it is busy, and the next announcement would
// consume its listener.
func (ms *membership) expectSubscribe(k sessionKey) {
	ms.prompt = ms.prompt && ms.offered == sessionKey{}
	ms.offered = k
	if ms.prompt {
		ms.queue.extend(k, promptTime)
	}
}

// recordSubscribe records that the client has subscribed.
func (ms *membership) recordSubscribe(k sessionKey) {
	if ms.offered == k {
		ms.offered, ms.prompt = sessionKey{}, true
	}
}

// reannounce queues a second announcement of a session whose offer is unanswered. A client that has lost its
// listener subscribes again (PROTOCOL.md 13.1); other clients see no change.
func (ms *membership) reannounce(ctx context.Context, k sessionKey) error {
	if ms.queue.waits(k) {
		return nil
	}
	return ms.queue.add(ctx, slot{key: k, time: subscribeTime, open: func(ctx context.Context) error {
		m, s := ms.members.Get(k.who), ms.subscriptions[k]
		if m == nil || s == nil || !s.offering {
			return ms.queue.done(ctx, k)
		}
		return ms.sendUpdate(m)
	}})
}

// withdraw ends a media session in three steps: an update with audio and video off, webrtc_down, and an update
// without the session. Otherwise one client keeps the session's flags and its video tile (PROTOCOL.md 13.2).
func (ms *membership) withdraw(ctx context.Context, m *member, sort sessionType) error {
	k := sessionKey{m.info().ID, sort}
	told := ms.announced.Get(k)
	if told == nil {
		return ms.queue.drop(ctx, k)
	}
	if !told.muted() {
		ms.announced.Put(k, mediaState{pub: told.pub})
		if err := ms.sendUpdate(m); err != nil {
			return err
		}
	}
	if sub := ms.subscriptions[k]; sub != nil {
		sub.close()
		if err := ms.handler.send(nsMedia, "webrtc_down", k.doc()); err != nil {
			return err
		}
	}
	ms.announced.Delete(k)
	if ms.offered == k {
		ms.offered = sessionKey{}
	}
	if err := ms.sendUpdate(m); err != nil {
		return err
	}
	return ms.queue.drop(ctx, k)
}

// doc returns the fields that identify the media session on the wire.
func (k sessionKey) doc() sessionDoc { return sessionDoc{k.who, k.sort} }

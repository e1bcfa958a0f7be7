package k3k

import (
	"context"

	"dragoman/bridge"
	"dragoman/dialects"
)

// onPublished records a new stream of another participant and announces it.
func (t *membership) onPublished(ctx context.Context, e bridge.Published) error {
	m := t.findMember(e.Pub.Owner)
	if m == nil {
		return nil // the client's own stream, or a hidden participant's
	}
	t.owners[e.Pub.ID] = m
	m.putStream(e.Pub)
	return t.syncSession(ctx, m, sessionTypeOf(e.Pub.Source))
}

func (t *membership) onPublicationChanged(ctx context.Context, e bridge.PublicationChanged) error {
	if e.Pub.Owner == t.me.info().ID {
		return t.onForceMuted(e)
	}
	m := t.owners[e.Pub.ID]
	if m == nil {
		return nil
	}
	m.putStream(e.Pub)
	return t.syncSession(ctx, m, sessionTypeOf(e.Pub.Source))
}

func (t *membership) onUnpublished(ctx context.Context, e bridge.Unpublished) error {
	if e.Pub.Owner == t.me.info().ID {
		return t.onOwnUnpublished(ctx, e.Pub)
	}
	m := t.owners[e.Pub.ID]
	if m == nil {
		return nil
	}
	delete(t.owners, e.Pub.ID)
	m.removeStream(e.Pub)
	return t.syncSession(ctx, m, sessionTypeOf(e.Pub.Source))
}

// syncSession brings the client up to date on one of a member's media sessions.
func (t *membership) syncSession(ctx context.Context, m *member, sort sessionType) error {
	if t.pending[m.info().ID] != nil {
		return nil // announcePending will sync it
	}
	p, ok := m.stream(sort)
	told := m.announced[sort]
	k := sessionKey{m.info().ID, sort}
	switch sub := t.subscriptions[k]; {
	case !ok && told.pub.IsZero():
		return t.queue.drop(ctx, k) // the stream ended before it was announced
	case !ok:
		return t.withdraw(ctx, m, sort)
	case told.pub.IsZero():
		return t.announce(ctx, m, sort)
	case told.pub != p.ID, sub != nil && !sub.covers(dialects.KindsOf(p)):
		// A subscription cannot be renegotiated, so it is replaced (PROTOCOL.md 12.5).
		if err := t.withdraw(ctx, m, sort); err != nil {
			return err
		}
		return t.announce(ctx, m, sort)
	case told == mediaStateOf(p):
		return nil
	case told.muted() && sub == nil: // the update makes the client subscribe
		return t.announce(ctx, m, sort)
	}
	m.setAnnounced(sort, mediaStateOf(p))
	return t.sendUpdate(m)
}

// announce queues the announcement of a media session. A muted session takes no slot, because the client that
// needs the queue does not subscribe to it.
func (t *membership) announce(ctx context.Context, m *member, sort sessionType) error {
	k := sessionKey{m.info().ID, sort}
	if p, ok := m.stream(sort); ok && mediaStateOf(p).muted() {
		m.setAnnounced(sort, mediaStateOf(p))
		if err := t.sendUpdate(m); err != nil {
			return err
		}
		return t.queue.drop(ctx, k)
	}
	return t.queue.add(ctx, slot{key: k, time: subscribeTime, open: func(ctx context.Context) error {
		m := t.members[k.who]
		if m == nil {
			return t.queue.done(ctx, k)
		}
		p, ok := m.stream(k.sort)
		if !ok || m.announced[k.sort] == mediaStateOf(p) { // ended, or muted again, while the slot waited
			return t.queue.done(ctx, k)
		}
		m.setAnnounced(k.sort, mediaStateOf(p))
		t.expectSubscribe(k)
		return t.sendUpdate(m)
	}})
}

// expectSubscribe records that the client may now subscribe to an announced session. A client that subscribed to
// the previous one gets more time: it will subscribe again even if it is busy, and the next announcement would
// consume its listener.
func (t *membership) expectSubscribe(k sessionKey) {
	t.prompt = t.prompt && t.offered == sessionKey{}
	t.offered = k
	if t.prompt {
		t.queue.extend(k, promptTime)
	}
}

// recordSubscribe records that the client has subscribed.
func (t *membership) recordSubscribe(k sessionKey) {
	if t.offered == k {
		t.offered, t.prompt = sessionKey{}, true
	}
}

// reannounce queues a second announcement of a session whose offer is unanswered. A client that has lost its
// listener subscribes again (PROTOCOL.md 13.1); other clients see no change.
func (t *membership) reannounce(ctx context.Context, k sessionKey) error {
	if t.queue.waits(k) {
		return nil
	}
	return t.queue.add(ctx, slot{key: k, time: subscribeTime, open: func(ctx context.Context) error {
		m, s := t.members[k.who], t.subscriptions[k]
		if m == nil || s == nil || !s.offering {
			return t.queue.done(ctx, k)
		}
		return t.sendUpdate(m)
	}})
}

// withdraw ends a media session in three steps: an update with audio and video off, webrtc_down, and an update
// without the session. Otherwise one client keeps the session's flags and its video tile (PROTOCOL.md 13.2).
func (t *membership) withdraw(ctx context.Context, m *member, sort sessionType) error {
	k := sessionKey{m.info().ID, sort}
	told, was := m.announced[sort]
	if !was {
		return t.queue.drop(ctx, k)
	}
	if !told.muted() {
		m.setAnnounced(sort, mediaState{pub: told.pub})
		if err := t.sendUpdate(m); err != nil {
			return err
		}
	}
	if sub := t.subscriptions[k]; sub != nil {
		sub.close()
		if err := t.s.send(nsMedia, "webrtc_down", k.doc()); err != nil {
			return err
		}
	}
	delete(m.announced, sort)
	if t.offered == k {
		t.offered = sessionKey{}
	}
	if err := t.sendUpdate(m); err != nil {
		return err
	}
	return t.queue.drop(ctx, k)
}

// doc returns the fields that identify the media session on the wire.
func (k sessionKey) doc() sessionDoc { return sessionDoc{k.who, k.sort} }

package k3k

import (
	"context"

	"dragoman/bridge"
)

// published notes a stream of somebody.
func (t *seat) published(ctx context.Context, e bridge.Published) error {
	m := t.known(e.Pub.Owner)
	if m == nil {
		return nil // one's own, or of somebody whom nobody sees
	}
	t.owners[e.Pub.ID] = m
	m.put(e.Pub)
	return t.review(ctx, m, sortOf(e.Pub.Source))
}

func (t *seat) republished(ctx context.Context, e bridge.PublicationChanged) error {
	if e.Pub.Owner == t.me.who().ID {
		return t.silenced(e)
	}
	m := t.owners[e.Pub.ID]
	if m == nil {
		return nil
	}
	m.put(e.Pub)
	return t.review(ctx, m, sortOf(e.Pub.Source))
}

func (t *seat) unpublished(ctx context.Context, e bridge.Unpublished) error {
	if e.Pub.Owner == t.me.who().ID {
		return t.revoked(ctx, e.Pub)
	}
	m := t.owners[e.Pub.ID]
	if m == nil {
		return nil
	}
	delete(t.owners, e.Pub.ID)
	m.remove(e.Pub)
	return t.review(ctx, m, sortOf(e.Pub.Source))
}

// review brings the client up to date on one of a member's media sessions.
func (t *seat) review(ctx context.Context, m *member, sort sort) error {
	if t.held[m.who().ID] != nil {
		return nil // later
	}
	p, ok := m.stream(sort)
	told := m.told[sort]
	k := key{m.who().ID, sort}
	switch sub := t.subscriptions[k]; {
	case !ok && told.pub.IsZero():
		return t.queue.drop(ctx, k) // before it was announced
	case !ok:
		return t.withdraw(ctx, m, sort)
	case told.pub.IsZero():
		return t.announce(ctx, k)
	case told.pub != p.ID, sub != nil && !sub.sends(kindsOf(p)):
		// What was offered cannot be changed afterwards (PROTOCOL.md 12.5).
		if err := t.withdraw(ctx, m, sort); err != nil {
			return err
		}
		return t.announce(ctx, k)
	case told != mediaStateOf(p):
		m.note(sort, mediaStateOf(p))
		return t.update(m)
	}
	return nil
}

// announce tells a media session when it is its turn.
func (t *seat) announce(ctx context.Context, k key) error {
	if t.queue.waits(k) {
		return nil
	}
	return t.queue.add(ctx, slot{key: k, time: subscribeTime, open: func(ctx context.Context) error {
		m := t.members[k.who]
		if m == nil {
			return t.queue.done(ctx, k)
		}
		p, ok := m.stream(k.sort)
		if !ok {
			return t.queue.done(ctx, k)
		}
		m.note(k.sort, mediaStateOf(p))
		t.expect(m, k.sort)
		return t.update(m)
	}})
}

// expect records that the client may now subscribe to an announced session. A client that
// subscribed to the previous one gets more time: it will do so again, even if it is busy, and the
// next announcement would consume its listener. No client subscribes to a session that is all
// muted.
func (t *seat) expect(m *member, sort sort) {
	if told := m.told[sort]; !told.audio && !told.video {
		return
	}
	t.prompt = t.prompt && t.offered == key{}
	t.offered = key{m.who().ID, sort}
	if t.prompt {
		t.queue.extend(t.offered, promptTime)
	}
}

// asked records that the client has subscribed.
func (t *seat) asked(k key) {
	if t.offered == k {
		t.offered, t.prompt = key{}, true
	}
}

// remind queues a second announcement of a session whose offer is unanswered. A client that has
// lost its listener subscribes again (PROTOCOL.md 13.1); others see no change.
func (t *seat) remind(ctx context.Context, k key) error {
	if t.queue.waits(k) {
		return nil
	}
	return t.queue.add(ctx, slot{key: k, time: subscribeTime, open: func(ctx context.Context) error {
		m, s := t.members[k.who], t.subscriptions[k]
		if m == nil || s == nil || !s.offering {
			return t.queue.done(ctx, k)
		}
		return t.update(m)
	}})
}

// withdraw ends a media session in steps: flags off, webrtc_down, then an update without it.
// Otherwise one client keeps its flags and its tile (PROTOCOL.md 13.2).
func (t *seat) withdraw(ctx context.Context, m *member, sort sort) error {
	k := key{m.who().ID, sort}
	told, was := m.told[sort]
	if !was {
		return t.queue.drop(ctx, k)
	}
	if told.audio || told.video {
		m.note(sort, mediaState{pub: told.pub})
		if err := t.update(m); err != nil {
			return err
		}
	}
	if sub := t.subscriptions[k]; sub != nil {
		sub.close()
		if err := t.s.say(nsMedia, "webrtc_down", k.doc()); err != nil {
			return err
		}
	}
	delete(m.told, sort)
	if t.offered == k {
		t.offered = key{}
	}
	if err := t.update(m); err != nil {
		return err
	}
	return t.queue.drop(ctx, k)
}

// doc names the media session on the wire.
func (k key) doc() sessionDoc { return sessionDoc{k.who, k.sort} }

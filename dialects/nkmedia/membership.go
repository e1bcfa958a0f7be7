package nkmedia

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/notice"
)

// membership is one of this client's participants in a room. At most one of its sessions publishes. Some dialects
// show only one camera per participant, so a second publisher gets its own membership.
type membership struct {
	s               *connHandler
	session         *bridge.Session
	room            bridge.RoomID
	conf            conference
	waiting         bool               // in the waiting room
	self            bridge.Participant // as the room sees it
	sessions        []*mediaSession
	reads           bool   // also kept for reading the message log
	stays           bool   // a listener that is kept without sessions, because it would lose its breakout group
	transferred     bool   // moved to another room than a breakout group
	cancelReadTimer func() // cancels the timer that ends reads; may be nil

	feed    *dialects.RoomFeed // for an mcu session, which shares its membership with no other; otherwise nil
	notices notice.Feed
}

// maxSessionsPerMembership is the maximum number of sessions that share a membership. A room allows a participant
// no more peer connections than that.
const maxSessionsPerMembership = 250

// assignMembership adds a session to a membership in a room. It joins the room if no membership has space.
func (s *connHandler) assignMembership(ctx context.Context, room bridge.RoomID, m *mediaSession) error {
	i := slices.IndexFunc(s.memberships, func(t *membership) bool {
		return t.room == room && t.feed == nil && m.kind != mcu && len(t.sessions) < maxSessionsPerMembership && (m.kind == listen || t.publisher() == nil)
	})
	if i < 0 {
		var attrs map[string]string
		if m.kind == publish { // set at the join, which saves the other participants a separate event
			attrs, m.attrSet = map[string]string{attrSession + m.id: m.publisherAttr()}, true
		}
		if _, err := s.joinVisible(ctx, room, attrs, m.kind == mcu); err != nil {
			return err
		}
		i = len(s.memberships) - 1
	}
	m.membership = s.memberships[i]
	m.membership.stays = false
	m.membership.sessions = append(m.membership.sessions, m)
	return nil
}

// joinVisible joins a room as a visible participant. With mixed, the membership gets a feed.
func (s *connHandler) joinVisible(ctx context.Context, room bridge.RoomID, attrs map[string]string, mixed bool) (*membership, error) {
	if t := s.membershipIn(room); t != nil && t.transferred { // the new membership would be in the room that the client has left
		return nil, refuse(invalidOperation)
	}
	t, without := &membership{s: s, room: room}, s.revokedIn(ctx, room)
	for _, other := range s.memberships {
		if other.room == room && !other.waiting { // a further membership must not restore a revoked permission
			without |= other.session.At.Self.Can &^ other.self.Can
		}
	}
	x, err := s.join(ctx, bridge.JoinRequest{
		Room: room, User: s.grant.User, Name: s.user, Secret: s.secrets[room], AtMost: s.grant.Role, Add: s.grant.Add, Attrs: attrs,
		Without: without, Shows: bridge.ShowsRecording,
	}, t)
	if err != nil {
		return nil, s.recordWrongPassword(room, err)
	}
	t.session, t.waiting, t.conf, t.self = x, x.At.Waiting, confOf(x.At.Room), x.At.Self
	if mixed {
		t.feed = &dialects.RoomFeed{}
		t.feed.Load(x.At)
	}
	if err := t.inheritConsent(ctx); err != nil {
		s.leave(ctx, x)
		return nil, err
	}
	t.notices.Attach(s.c, x, x.At, t.showNotice)
	dropSnapshot(x)
	s.memberships = append(s.memberships, t)
	if _, barred := s.barred[room]; barred {
		delete(s.barred, room)
		if s.wants(string(room)) {
			s.watchRoom(ctx, room, false)
		}
	}
	return t, s.moveWatch(ctx, room)
}

// membershipIn returns one of this client's memberships in a room, or nil. Memberships in the waiting room do not
// count.
func (s *connHandler) membershipIn(room bridge.RoomID) *membership {
	i := slices.IndexFunc(s.memberships, func(t *membership) bool { return t.room == room && !t.waiting })
	if i < 0 {
		return nil
	}
	return s.memberships[i]
}

// inRoom reports whether this client has been admitted to a room.
func (s *connHandler) inRoom(room bridge.RoomID) bool { return s.membershipIn(room) != nil }

// publisher returns the session that publishes.
func (t *membership) publisher() *mediaSession {
	i := slices.IndexFunc(t.sessions, func(m *mediaSession) bool { return m.kind != listen })
	if i < 0 {
		return nil
	}
	return t.sessions[i]
}

// removeSession removes a session from the membership. After the last session, the membership leaves the room or
// becomes a reader.
func (t *membership) removeSession(ctx context.Context, m *mediaSession) {
	t.sessions, t.feed = slices.DeleteFunc(t.sessions, func(o *mediaSession) bool { return o == m }), nil
	if w := t.s.watches[t.room]; w != nil && !t.waiting && !t.reads && len(t.sessions) == 0 && !w.controls && w.wantsMessages() && w.roster.inUse() {
		t.reads = t.session.Do(ctx, bridge.SetAttrs{Attrs: map[string]string{attrReads: "1"}}) == nil
	}
	t.leaveIfUnused(ctx)
}

// leaveIfUnused leaves the room if the membership has no sessions and is not a reader.
func (t *membership) leaveIfUnused(ctx context.Context) {
	if len(t.sessions) > 0 || t.reads || t.stays || !slices.Contains(t.s.memberships, t) {
		return
	}
	if t.cancelReadTimer != nil {
		t.cancelReadTimer()
	}
	t.s.memberships = slices.DeleteFunc(t.s.memberships, func(o *membership) bool { return o == t })
	t.s.leave(ctx, t.session)
	_ = t.s.moveWatch(ctx, t.room) // the read loop detects a closed socket
}

// revocation holds the permissions that a moderator has revoked from the client in a room. A listener leaves the
// room when it loses its permission, and its next session must not get the permission back.
type revocation struct {
	room time.Time // the room's creation time, to recognize a recreated room
	can  bridge.Permissions
}

// recordRevocation records the revoked permissions for the client's next join.
func (t *membership) recordRevocation() {
	lost := (t.s.revocations[t.room].can | t.session.At.Self.Can) &^ t.self.Can
	if len(t.s.revocations) >= maxCached {
		clear(t.s.revocations)
	}
	t.s.revocations[t.room] = revocation{t.session.At.Room.Created, lost}
}

// revokedIn returns the permissions that a moderator has revoked from the client in a room.
func (s *connHandler) revokedIn(ctx context.Context, room bridge.RoomID) bridge.Permissions {
	l, ok := s.revocations[room]
	if !ok {
		return 0
	}
	if info, err := s.d.env.Host.Lookup(ctx, room); err != nil || !info.Created.Equal(l.room) {
		delete(s.revocations, room)
		return 0
	}
	return l.can
}

// setSessionAttr sets a session's attrSession. An empty value removes it.
func (t *membership) setSessionAttr(ctx context.Context, m *mediaSession, what string) error {
	return t.session.Do(ctx, bridge.SetAttrs{Attrs: map[string]string{attrSession + m.id: what}})
}

// membershipRenderers holds the handlers of a membership's room events. watchRenderers holds those of a watch.
var membershipRenderers = dialects.NewRenderers(
	dialects.On(func(t *membership, ctx context.Context, e bridge.Said) error { return t.s.onMessageNumbered(ctx, e) }),
	dialects.On(func(t *membership, ctx context.Context, e bridge.Unpublished) error {
		return t.onUnpublished(ctx, e.Pub)
	}),
	dialects.On(func(t *membership, ctx context.Context, e bridge.PublicationChanged) error {
		return t.onPublicationChanged(ctx, e.Pub)
	}),
	dialects.On(func(t *membership, ctx context.Context, e bridge.Entered) error { return t.onEntered(ctx, e.At) }),
	dialects.On((*membership).onAdmitted),
	dialects.On((*membership).onKnocked),
	dialects.On((*membership).onChanged),
	dialects.On((*membership).onKicked),
	dialects.On((*membership).onEnded),
	dialects.On((*membership).onSessionMoved),
	dialects.On((*membership).onPeerChanged),
	dialects.On((*membership).onPeerNegotiate),
)

// onEvent implements eventHandler.
func (t *membership) onEvent(ctx context.Context, e bridge.Event) error {
	if err := membershipRenderers.Render(ctx, t, e); err != nil {
		return err
	}
	if t.feed != nil {
		if err := t.feed.Observe(e); err != nil {
			return t.end(ctx, sessionFailed, err)
		}
	}
	return t.notices.Observe(ctx, e)
}

func (t *membership) onAdmitted(ctx context.Context, _ bridge.Admitted) error {
	if err := t.session.Do(ctx, bridge.Enter{}); err != nil {
		return t.end(ctx, userStop, err)
	}
	return nil
}

func (t *membership) onChanged(ctx context.Context, e bridge.Changed) error {
	if e.P.ID != t.session.At.Self.ID {
		return nil
	}
	if t.self = e.P; !e.P.Can.Has(bridge.Subscribing) {
		return t.stopListening(ctx)
	}
	delete(t.s.revocations, t.room)
	return nil
}

func (t *membership) onKicked(ctx context.Context, _ bridge.Kicked) error {
	delete(t.s.revocations, t.room) // a later join gets the default permissions
	t.s.bar(t.session.At.Room)
	return t.end(ctx, userStop, refuse(unauthorized))
}

func (t *membership) onEnded(ctx context.Context, e bridge.Ended) error {
	if w := t.s.watches[t.room]; w != nil && t.isMoved() { // the room of a breakout group outlives the meeting
		t.s.leave(ctx, w.session)
		if err := w.onEvent(ctx, e); err != nil {
			return err
		}
	}
	return t.end(ctx, confDestroyed, refuse(confNotFound))
}

// onKnocked ends the sessions of a client that is sent back to the waiting room.
func (t *membership) onKnocked(ctx context.Context, e bridge.Knocked) error {
	if e.P.ID != t.session.At.Self.ID || e.Gone {
		return nil
	}
	t.waiting = true
	t.s.bar(t.session.At.Room)
	return t.end(ctx, userStop, nil)
}

// onLost implements eventHandler.
func (t *membership) onLost(ctx context.Context, err error) error {
	return t.end(ctx, sessionFailed, err)
}

func (t *membership) onPeerChanged(ctx context.Context, e bridge.PeerChanged) error {
	if m := t.sessionOfPeer(e.Peer); m != nil {
		return m.onPeerState(ctx, e.State)
	}
	return nil
}

func (t *membership) onPeerNegotiate(_ context.Context, e bridge.PeerNegotiate) error {
	if m := t.sessionOfPeer(e.Peer); m != nil {
		m.unfit = true
	}
	return nil
}

func (t *membership) sessionOfPeer(id bridge.PeerID) *mediaSession {
	i := slices.IndexFunc(t.sessions, func(m *mediaSession) bool { return m.peer != nil && m.peer.ID() == id })
	if i < 0 {
		return nil
	}
	return t.sessions[i]
}

// forEachSession calls f for the sessions that match. f may end them.
func (t *membership) forEachSession(match func(*mediaSession) bool, f func(*mediaSession) error) error {
	for _, m := range slices.Clone(t.sessions) {
		if match(m) {
			if err := f(m); err != nil {
				return err
			}
		}
	}
	return nil
}

// onPublicationChanged ends the listeners of a stream that has gained a track, so that the client listens again to
// all tracks.
func (t *membership) onPublicationChanged(ctx context.Context, pub bridge.Publication) error {
	has := dialects.KindsOf(pub)
	return t.forEachSession(func(m *mediaSession) bool { return m.kind == listen && m.pub == pub.ID && m.heard.And(has) != has }, func(m *mediaSession) error {
		return m.end(ctx, publisherStopped)
	})
}

// onUnpublished ends the sessions that listen to a stream and, if a moderator has ended the stream, the session
// that published it.
func (t *membership) onUnpublished(ctx context.Context, pub bridge.Publication) error {
	t.stays = t.stays || t.isMoved() && t.publisher() == nil && t.s.watches[t.room] != nil
	return t.forEachSession(func(m *mediaSession) bool { return m.pub == pub.ID }, func(m *mediaSession) error {
		if m.kind == listen {
			return m.end(ctx, publisherStopped)
		}
		m.published = false
		return m.end(ctx, userStop)
	})
}

// stopListening ends the listening sessions after the client has lost the permission to subscribe.
func (t *membership) stopListening(ctx context.Context) error {
	t.recordRevocation()
	return t.forEachSession(func(m *mediaSession) bool { return m.kind == listen }, func(m *mediaSession) error { return m.end(ctx, userStop) })
}

// onEntered starts the sessions that have waited for admission.
func (t *membership) onEntered(ctx context.Context, at bridge.Snapshot) error {
	t.waiting, t.conf, t.self = false, confOf(at.Room), at.Self
	if t.feed != nil {
		t.feed.Load(at)
	}
	if err := t.inheritConsent(ctx); err != nil {
		return t.end(ctx, userStop, err)
	}
	t.notices.Attach(t.s.c, t.session, at, t.showNotice)
	return t.forEachSession(func(m *mediaSession) bool { return m.begin != nil }, func(m *mediaSession) error {
		begin := m.begin
		m.begin = nil
		return begin(ctx)
	})
}

// end ends all sessions of the membership: running sessions with code, and sessions in the waiting room with err.
func (t *membership) end(ctx context.Context, code int, err error) error {
	t.reads, t.stays = false, false
	defer t.leaveIfUnused(ctx)
	return t.forEachSession(func(*mediaSession) bool { return true }, func(m *mediaSession) error {
		if m.pendingCreate != nil {
			if err == nil {
				err = refuse(unauthorized)
			}
			m.discard(ctx)
			return m.pendingCreate.respond(ctx, nil, err)
		}
		return m.end(ctx, code)
	})
}

package nkmedia

import (
	"context"
	"maps"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/notice"
)

// membership is one of this client's participants in a room. At most one of its sessions publishes. Some dialects
// show only one camera per participant, so a second publisher gets its own membership.
type membership struct {
	handler         *connHandler
	session         *bridge.Session
	room            bridge.RoomID
	conf            conference
	waiting         bool               // in the waiting room
	self            bridge.Participant // as the room sees it
	sessions        []*mediaSession
	reads           bool   // also kept for reading the message log
	stays           bool   // a listener that is kept without sessions, because it would lose its breakout group
	hangsUp         bool   // the client has destroyed a session that publishes
	transferred     bool   // moved to another room than a breakout group
	cancelReadTimer func() // cancels the timer that ends reads; may be nil

	feed    *dialects.RoomFeed // for a mixed session, which shares its membership with no other; otherwise nil
	layout  string             // the value of docLayout
	ownMove bool               // the events of a move by set_type are being handled

	notices         notice.Feed
	recordingNotice notice.Notice // the latest one
	earlyNotices    []earlyNotice
	notified        bool            // the client has confirmed recordingNotice
	streamNotice    notice.Notice   // the latest one
	knownStream     bridge.StreamID // the client has confirmed its notice

	following followState
}

// maxSessionsPerMembership is the maximum number of sessions that share a membership. A room allows a participant
// no more peer connections than that.
const maxSessionsPerMembership = 250

// assignMembership adds a session to a membership in a room. It joins the room if no membership has space.
func (h *connHandler) assignMembership(ctx context.Context, room bridge.RoomID, m *mediaSession) error {
	i := slices.IndexFunc(h.memberships, func(ms *membership) bool {
		shareable := ms.room == room && ms.feed == nil && !m.mixed
		hasPlace := len(ms.sessions) < maxSessionsPerMembership && (m.kind == listen || ms.publisher() == nil)
		return shareable && hasPlace
	})
	if i < 0 {
		var attrs map[string]string
		if m.kind == publish { // set at the join, which saves the other participants a separate event
			attrs, m.attrSet = map[string]string{attrSession + m.id: m.publisherAttr()}, true
		}
		if _, err := h.joinVisible(ctx, room, attrs, m.mixed); err != nil {
			return err
		}
		i = len(h.memberships) - 1
	}
	m.membership = h.memberships[i]
	m.membership.stays = false
	m.membership.sessions = append(m.membership.sessions, m)
	return nil
}

// joinVisible joins a room as a visible participant. With mixed, the membership gets a feed.
func (h *connHandler) joinVisible(ctx context.Context, room bridge.RoomID, attrs map[string]string, mixed bool) (*membership, error) {
	if ms := h.membershipIn(room); ms != nil && ms.transferred { // the new membership would be in the room that the client has left
		return nil, refuse(invalidOperation)
	}
	t := &membership{handler: h, room: room}
	x, err := h.join(ctx, h.visibleRequest(ctx, room, attrs), t)
	if err != nil {
		h.conn.Env.LogRefusedJoin(h.conn.Remote, room, bridge.MessageOf(err))
		return nil, h.recordWrongPassword(room, err)
	}
	t.session, t.waiting, t.conf, t.self = x, x.At.Waiting, confOf(x.At.Room), x.At.Self
	if mixed {
		t.feed = &dialects.RoomFeed{}
		t.loadFeed(x.At)
	}
	t.notices.SendsAudio, t.notices.AwaitsReceipt = t.sendsAudio, true
	t.notices.Attach(h.conn, x, x.At, t.showNotice)
	dropSnapshot(x)
	t.following = followState{room: x.Room(), open: x.At.Room.Breakouts.IsOpen()}
	h.memberships = append(h.memberships, t)
	return t, h.resumeWatch(ctx, room)
}

// visibleRequest returns the request with which a membership enters a room.
func (h *connHandler) visibleRequest(ctx context.Context, room bridge.RoomID, attrs map[string]string) bridge.JoinRequest {
	req := bridge.JoinRequest{
		Room: room, User: h.grant.User, Name: h.user, Secret: h.secrets[room],
		Shows: bridge.ShowsRecording | bridge.ShowsPolls, Attrs: map[string]string{bridge.AttrUnnotified: "1"},
		Grant: bridge.Grant{Role: h.grant.Role, Add: h.grant.Add, Without: h.revokedIn(ctx, room)},
	}
	maps.Copy(req.Attrs, attrs)
	for _, other := range h.memberships {
		if other.room == room && !other.waiting { // a further membership must not restore a revoked permission
			req.Grant.Without |= other.session.At.Self.Can &^ other.self.Can
		}
	}
	return req
}

// resumeWatch updates the watch of a room that the client has entered.
func (h *connHandler) resumeWatch(ctx context.Context, room bridge.RoomID) error {
	if _, barred := h.barred[room]; barred {
		delete(h.barred, room)
		if h.wants(string(room)) {
			h.watchRoom(ctx, room, false)
		}
	}
	return h.moveWatch(ctx, room)
}

// membershipIn returns one of this client's memberships in a room, or nil. Memberships in the waiting room do not
// count.
func (h *connHandler) membershipIn(room bridge.RoomID) *membership {
	i := slices.IndexFunc(h.memberships, func(ms *membership) bool { return ms.room == room && !ms.waiting })
	if i < 0 {
		return nil
	}
	return h.memberships[i]
}

// inRoom reports whether this client has been admitted to a room.
func (h *connHandler) inRoom(room bridge.RoomID) bool { return h.membershipIn(room) != nil }

// publisher returns the session that publishes.
func (ms *membership) publisher() *mediaSession {
	i := slices.IndexFunc(ms.sessions, func(m *mediaSession) bool { return m.kind != listen })
	if i < 0 {
		return nil
	}
	return ms.sessions[i]
}

// removeSession removes a session from the membership. After the last session, the membership leaves the room or
// becomes a reader.
func (ms *membership) removeSession(ctx context.Context, m *mediaSession) {
	ms.sessions, ms.feed = slices.DeleteFunc(ms.sessions, func(o *mediaSession) bool { return o == m }), nil
	w := ms.handler.watches[ms.room]
	unused := !ms.waiting && !ms.reads && len(ms.sessions) == 0
	needsReader := w != nil && !w.controls && w.wantsMessages()
	if unused && needsReader && w.roster.inUse() {
		ms.reads = ms.session.Do(ctx, bridge.SetAttrs{Attrs: map[string]string{attrReads: "1"}}) == nil
	}
	ms.leaveIfUnused(ctx)
}

// leaveIfUnused leaves the room if the membership has no sessions and is not a reader.
func (ms *membership) leaveIfUnused(ctx context.Context) {
	inUse := len(ms.sessions) > 0 || ms.reads || ms.stays
	if inUse || !slices.Contains(ms.handler.memberships, ms) {
		return
	}
	if ms.cancelReadTimer != nil {
		ms.cancelReadTimer()
	}
	ms.handler.memberships = slices.DeleteFunc(ms.handler.memberships, func(o *membership) bool { return o == ms })
	if ms.hangsUp {
		ms.session.EndAdmission(ctx, bridge.EndAdmission{MayReload: true}) // the client may only replace its session
	}
	ms.handler.leave(ctx, ms.session)
	_ = ms.handler.moveWatch(ctx, ms.room) // the read loop detects a closed socket
}

// revocation holds the permissions that the client has lost in a room. A listener leaves the room when it loses
// its permission, and its next session must not get it back. The attendance lacks the changes that a service makes.
type revocation struct {
	room time.Time // the room's creation time, to recognize a recreated room
	can  bridge.Permissions
}

// recordRevocation records the revoked permissions for the client's next join.
func (ms *membership) recordRevocation() {
	lost := (ms.handler.revocations[ms.room].can | ms.session.At.Self.Can) &^ ms.self.Can
	if len(ms.handler.revocations) >= maxCached {
		clear(ms.handler.revocations)
	}
	ms.handler.revocations[ms.room] = revocation{ms.session.At.Room.Created, lost}
}

// revokedIn returns the permissions that a moderator has revoked from the client in a room.
func (h *connHandler) revokedIn(ctx context.Context, room bridge.RoomID) bridge.Permissions {
	l, ok := h.revocations[room]
	if !ok {
		return 0
	}
	if info, err := h.server.env.Host.Lookup(ctx, room); err != nil || !info.Created.Equal(l.room) {
		delete(h.revocations, room)
		return 0
	}
	return l.can
}

// setSessionAttr sets a session's attrSession. An empty value removes it.
func (ms *membership) setSessionAttr(ctx context.Context, m *mediaSession, what string) error {
	return ms.session.Do(ctx, bridge.SetAttrs{Attrs: map[string]string{attrSession + m.id: what}})
}

// membershipRenderers holds the handlers of a membership's room events. watchRenderers holds those of a watch.
var membershipRenderers = dialects.NewRenderers(
	dialects.On(func(ms *membership, ctx context.Context, e bridge.Said) error {
		return ms.handler.onMessageNumbered(ctx, e)
	}),
	dialects.On(func(t *membership, ctx context.Context, e bridge.Unpublished) error {
		return t.onUnpublished(ctx, e.Pub)
	}),
	dialects.On(func(t *membership, ctx context.Context, e bridge.PublicationChanged) error {
		return t.onPublicationChanged(ctx, e)
	}),
	dialects.On(func(t *membership, ctx context.Context, e bridge.Entered) error { return t.onEntered(ctx, e.At) }),
	dialects.On((*membership).onAdmitted),
	dialects.On((*membership).onKnocked),
	dialects.On((*membership).onChanged),
	dialects.On((*membership).onDocChanged),
	dialects.On((*membership).onKicked),
	dialects.On((*membership).onEnded),
	dialects.On((*membership).onSessionMoved),
	dialects.On((*membership).onPeerChanged),
	dialects.On((*membership).onPeerNegotiate),
)

// onEvent implements eventHandler.
func (ms *membership) onEvent(ctx context.Context, e bridge.Event) error {
	if err := membershipRenderers.Render(ctx, ms, e); err != nil {
		return err
	}
	ms.followMoves(e)
	if ms.feed != nil {
		if err := ms.feed.Observe(e); err != nil {
			return ms.end(ctx, sessionFailed, err)
		}
	}
	return ms.notices.Observe(ctx, e)
}

func (ms *membership) onAdmitted(ctx context.Context, _ bridge.Admitted) error {
	if err := ms.session.Enter(ctx); err != nil {
		return ms.end(ctx, userStop, err)
	}
	return nil
}

func (ms *membership) onChanged(ctx context.Context, e bridge.Changed) error {
	if e.P.ID != ms.session.At.Self.ID {
		return nil
	}
	if ms.self = e.P; !e.P.Can.Has(bridge.Subscribing) {
		return ms.stopListening(ctx)
	}
	delete(ms.handler.revocations, ms.room)
	return nil
}

func (ms *membership) onKicked(ctx context.Context, _ bridge.Kicked) error {
	delete(ms.handler.revocations, ms.room) // only the attendance applies to a later join
	ms.handler.bar(ms.session.At.Room)
	return ms.end(ctx, userStop, refuse(unauthorized))
}

func (ms *membership) onEnded(ctx context.Context, e bridge.Ended) error {
	if w := ms.handler.watches[ms.room]; w != nil && ms.isMoved() { // the room of a breakout group outlives the meeting
		ms.handler.leave(ctx, w.session)
		if err := w.onEvent(ctx, e); err != nil {
			return err
		}
	}
	return ms.end(ctx, confDestroyed, refuse(confNotFound))
}

// onKnocked ends the sessions of a client that is sent back to the waiting room.
func (ms *membership) onKnocked(ctx context.Context, e bridge.Knocked) error {
	if e.P.ID != ms.session.At.Self.ID || e.Gone || ms.waiting {
		return nil
	}
	ms.waiting = true
	ms.handler.bar(ms.session.At.Room)
	return ms.end(ctx, userStop, nil)
}

// onLost implements eventHandler.
func (ms *membership) onLost(ctx context.Context, err error) error {
	return ms.end(ctx, sessionFailed, err)
}

func (ms *membership) onPeerChanged(ctx context.Context, e bridge.PeerChanged) error {
	if m := ms.sessionOfPeer(e.Peer); m != nil {
		return m.onPeerState(ctx, e.State)
	}
	return nil
}

func (ms *membership) onPeerNegotiate(_ context.Context, e bridge.PeerNegotiate) error {
	if m := ms.sessionOfPeer(e.Peer); m != nil {
		m.unfit = true
	}
	return nil
}

func (ms *membership) sessionOfPeer(id bridge.PeerID) *mediaSession {
	i := slices.IndexFunc(ms.sessions, func(m *mediaSession) bool { return m.peer != nil && m.peer.ID() == id })
	if i < 0 {
		return nil
	}
	return ms.sessions[i]
}

// forEachSession calls f for the sessions that match. f may end them.
func (ms *membership) forEachSession(match func(*mediaSession) bool, f func(*mediaSession) error) error {
	for _, m := range slices.Clone(ms.sessions) {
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
func (ms *membership) onPublicationChanged(ctx context.Context, e bridge.PublicationChanged) error {
	pub := e.Pub
	for _, m := range ms.handler.media {
		if m.pub == pub.ID {
			m.endUnmutes(pub, e.By == ms.self.ID)
		}
	}
	has := dialects.KindsOf(pub)
	return ms.forEachSession(func(m *mediaSession) bool { return m.kind == listen && m.pub == pub.ID && m.heard.And(has) != has }, func(m *mediaSession) error {
		return m.end(ctx, publisherStopped)
	})
}

// onUnpublished ends the sessions that listen to a stream and, if a moderator has ended the stream, the session
// that published it.
func (ms *membership) onUnpublished(ctx context.Context, pub bridge.Publication) error {
	ms.stays = ms.stays || ms.isMoved() && ms.publisher() == nil && ms.handler.watches[ms.room] != nil
	return ms.forEachSession(func(m *mediaSession) bool { return m.pub == pub.ID }, func(m *mediaSession) error {
		if m.kind == listen && m.outlastsMove() {
			return m.displace(ctx)
		}
		if m.kind == listen {
			return m.end(ctx, publisherStopped)
		}
		m.published = false
		return m.end(ctx, userStop)
	})
}

// stopListening ends the listening sessions after the client has lost the permission to subscribe.
func (ms *membership) stopListening(ctx context.Context) error {
	ms.recordRevocation()
	return ms.forEachSession(func(m *mediaSession) bool { return m.kind == listen }, func(m *mediaSession) error { return m.end(ctx, userStop) })
}

// onEntered starts the sessions that have waited for admission.
func (ms *membership) onEntered(ctx context.Context, at bridge.Snapshot) error {
	ms.waiting, ms.conf, ms.self = false, confOf(at.Room), at.Self
	if ms.feed != nil {
		ms.loadFeed(at)
	}
	ms.notices.Attach(ms.handler.conn, ms.session, at, ms.showNotice)
	return ms.forEachSession(func(m *mediaSession) bool { return m.begin != nil }, func(m *mediaSession) error {
		begin := m.begin
		m.begin = nil
		return begin(ctx)
	})
}

// end ends all sessions of the membership: running sessions with code, and sessions in the waiting room with err.
func (ms *membership) end(ctx context.Context, code int, err error) error {
	ms.reads, ms.stays = false, false
	defer ms.leaveIfUnused(ctx)
	return ms.forEachSession(func(*mediaSession) bool { return true }, func(m *mediaSession) error {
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

package k3k

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
)

// renderers holds the handlers of room events. render_test.go lists the events without a handler.
var renderers = dialects.NewRenderers(
	dialects.On((*membership).onRoomChanged),
	dialects.On(func(t *membership, _ context.Context, e bridge.Ended) error { return t.s.onEnded(e.Reason) }),
	dialects.On(func(t *membership, _ context.Context, e bridge.Relocated) error { return t.s.onRelocated(e) }),
	dialects.On(func(t *membership, _ context.Context, e bridge.Kicked) error { return t.s.onKicked(e) }),
	dialects.On((*membership).onJoined),
	dialects.On((*membership).onLeft),
	dialects.On((*membership).onElsewhere),
	dialects.On((*membership).onKnocked),
	dialects.On((*membership).onChanged),
	dialects.On((*membership).onHandsLowered),
	dialects.On((*membership).onPublished),
	dialects.On((*membership).onPublicationChanged),
	dialects.On((*membership).onUnpublished),
	dialects.On((*membership).onTalking),
	dialects.On((*membership).onSaid),
	dialects.On((*membership).onChatCleared),
	dialects.On((*membership).onData),
	dialects.On((*membership).onDocChanged),
	dialects.On((*membership).onMuteAsked),
	dialects.On((*membership).onRecording),
	dialects.On((*membership).onSessionMoved),
	dialects.On((*membership).onPeerChanged),
	dialects.On((*membership).onPeerTrack),
	dialects.On((*membership).onPeerStarved),
)

// onEvent translates a room event into messages to the client.
func (t *membership) onEvent(ctx context.Context, e bridge.Event) error {
	if err := renderers.Render(ctx, t, e); err != nil {
		return err
	}
	return t.notices.Observe(ctx, e)
}

// onEnded closes the connection when the room ends. On a shutdown the close code makes clients reconnect
// (PROTOCOL.md 5.5).
func (s *connHandler) onEnded(why bridge.Reason) error {
	code, message := websocket.CloseNormalClosure, ""
	switch why {
	case bridge.ByShutdown, bridge.ByMove:
		code = websocket.CloseServiceRestart
	case bridge.ByTimeLimit:
		message = "time_limit_quota_elapsed"
	default:
		if s.modern {
			message = "room_deleted"
		}
	}
	if message != "" {
		if err := s.send(nsControl, message, nil); err != nil {
			return err
		}
	}
	return &dialects.Hangup{Code: code}
}

// onRelocated closes the connection, because another connection has resumed the participant or the room has moved
// to another node.
func (s *connHandler) onRelocated(e bridge.Relocated) error {
	if e.Node != "" || e.URL != "" {
		return &dialects.Hangup{Code: websocket.CloseServiceRestart}
	}
	return &dialects.Hangup{Code: websocket.CloseNormalClosure}
}

// onKicked closes the connection. A client that resumes must pass the waiting room again (PROTOCOL.md 10).
func (s *connHandler) onKicked(e bridge.Kicked) error {
	s.claims.Admitted = false
	message := "kicked"
	if e.Banned {
		message = "banned"
	}
	if err := s.send(nsModeration, message, nil); err != nil {
		return err
	}
	return &dialects.Hangup{Code: websocket.CloseNormalClosure}
}

func (t *membership) onRoomChanged(_ context.Context, e bridge.RoomChanged) error {
	was := t.room
	t.room = e.Room
	by := issuedBy{e.By}
	for _, change := range []struct {
		namespace, on, off string
		was, is            bool
		fields             any
	}{
		{nsModeration, "raise_hands_enabled", "raise_hands_disabled", !was.NoHands, !t.room.NoHands, by},
		{nsModeration, "waiting_room_enabled", "waiting_room_disabled", was.WaitingRoom, t.room.WaitingRoom, nil},
		{nsChat, "chat_enabled", "chat_disabled", !was.NoChat, !t.room.NoChat, by},
	} {
		if change.was == change.is {
			continue
		}
		message := change.off
		if change.is {
			message = change.on
		}
		if err := t.s.send(change.namespace, message, change.fields); err != nil {
			return err
		}
	}
	if err := t.sendRoomInfo(); err != nil {
		return err
	}
	return t.sendBreakoutChange(was.Breakouts)
}

func (t *membership) onJoined(_ context.Context, e bridge.Joined) error {
	if e.P.Kind.Hidden() {
		return nil
	}
	if awaitsName(e.P, 0) {
		t.addPending(e.P, 0)
		return nil
	}
	m := newMember(e.P)
	t.addMember(m)
	return t.s.send(nsControl, "joined", t.joinedPerson(m))
}

func (t *membership) onLeft(ctx context.Context, e bridge.Left) error {
	if m := t.removePending(e.P.ID); m != nil {
		maps.DeleteFunc(t.owners, func(_ bridge.PublicationID, o *member) bool { return o == m })
		return nil
	}
	m := t.members[e.P.ID]
	if m == nil {
		return nil
	}
	for _, sort := range sessionTypes() {
		if err := t.withdraw(ctx, m, sort); err != nil {
			return err
		}
	}
	delete(t.members, e.P.ID)
	t.order = slices.DeleteFunc(t.order, func(o *member) bool { return o == m })
	maps.DeleteFunc(t.owners, func(_ bridge.PublicationID, o *member) bool { return o == m })
	if err := t.s.send(nsControl, "left", idDoc{e.P.ID}); err != nil {
		return err
	}
	if err := t.sendDelayedArrival(e.P.ID); err != nil {
		return err
	}
	t.focus.end(e.P.ID)
	return t.sendFocus()
}

// onKnocked notifies a moderator of a change in the waiting room, or notifies the client that it has been sent
// there.
func (t *membership) onKnocked(_ context.Context, e bridge.Knocked) error {
	switch {
	case e.P.ID == t.me.info().ID:
		s := t.s
		t.end()
		s.membership, s.wait, s.claims.Admitted = nil, &waitingJoin{session: t.session}, false
		s.c.Log = s.log
		if s.modern {
			return s.send(nsModeration, "sent_to_waiting_room", nil)
		}
		return s.send(nsModeration, "in_waiting_room", nil)
	case e.Gone:
		return t.s.send(nsModeration, "left_waiting_room", idDoc{e.P.ID})
	}
	return t.s.send(nsModeration, "joined_waiting_room", person{ID: e.P.ID, Control: newMember(e.P).control()})
}

// onChanged sends update for a participant. For itself, the client is notified only of its role and its right to
// present (PROTOCOL.md 7.3, 8.2).
func (t *membership) onChanged(ctx context.Context, e bridge.Changed) error {
	m := t.findMember(e.P.ID)
	if e.P.ID == t.me.info().ID {
		return t.selfChanged(e.P)
	}
	if m == nil {
		return nil
	}
	m.update(e.P)
	if t.pending[e.P.ID] == nil {
		return t.sendUpdate(m)
	}
	if awaitsName(e.P, 0) {
		return nil
	}
	return t.announcePending(ctx, e.P.ID)
}

// update replaces the member's data and records when its hand changed.
func (m *member) update(p bridge.Participant) {
	was := m.info().Hand
	m.interned = internParticipant(p)
	switch now := m.info().Hand; now {
	case was:
	case 0:
		m.hand = time.Now().UnixNano()
	default:
		m.hand = now
	}
}

func (t *membership) selfChanged(p bridge.Participant) error {
	role, presents := t.me.role(), t.me.isPresenter()
	t.me.update(p)
	t.breakout.shown = p.Shows.Has(bridge.ShowsBreakouts) // a move to another room clears it
	if now := t.me.role(); now != role {
		if err := t.s.send(nsControl, "role_updated", roleDoc{now}); err != nil {
			return err
		}
	}
	switch now := t.me.isPresenter(); {
	case now && !presents:
		return t.s.send(nsMedia, "presenter_granted", nil)
	case !now && presents:
		return t.s.send(nsMedia, "presenter_revoked", nil)
	}
	return nil
}

// onHandsLowered reports that a moderator has lowered all hands. It sends nothing after raise_hands_disabled,
// which implies that.
func (t *membership) onHandsLowered(_ context.Context, e bridge.HandsLowered) error {
	if t.room.NoHands {
		return nil
	}
	return t.s.send(nsModeration, "raised_hand_reset_by_moderator", issuedBy{e.By})
}

func (t *membership) onTalking(_ context.Context, e bridge.Talking) error {
	if t.members[e.ID] == nil && e.ID != t.me.info().ID {
		return nil
	}
	if e.On {
		t.focus.start(e.ID)
	} else {
		t.focus.end(e.ID)
	}
	return t.sendFocus()
}

func (t *membership) onPeerChanged(ctx context.Context, e bridge.PeerChanged) error {
	if p := t.peers[e.Peer]; p != nil {
		return p.onState(ctx, e.State)
	}
	return nil
}

func (t *membership) onPeerTrack(ctx context.Context, e bridge.PeerTrack) error {
	if p := t.peers[e.Peer]; p != nil {
		return p.onTrack(ctx, e)
	}
	return nil
}

// onPeerStarved sends webrtc_slow when video is paused for lack of bandwidth. The protocol has no message for the
// resumption.
func (t *membership) onPeerStarved(_ context.Context, e bridge.PeerStarved) error {
	s, ok := t.peers[e.Peer].(*subscription)
	if !ok || !e.Paused {
		return nil
	}
	return t.s.send(nsMedia, "webrtc_slow", struct {
		sessionDoc
		Direction string `json:"direction"`
	}{s.key.doc(), "downstream"})
}

package k3k

import (
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
)

// renderers holds the handlers of room events. render_test.go lists the events without a handler.
var renderers = dialects.NewRenderers(
	dialects.On((*membership).onRoomChanged),
	dialects.On(func(ms *membership, _ context.Context, e bridge.Ended) error { return ms.handler.onEnded(e.Reason) }),
	dialects.On(func(t *membership, _ context.Context, e bridge.Relocated) error { return t.handler.onRelocated(e) }),
	dialects.On(func(t *membership, _ context.Context, e bridge.Kicked) error { return t.handler.onKicked(e) }),
	dialects.On((*membership).onJoined),
	dialects.On((*membership).onLeft),
	dialects.On((*membership).onElsewhere),
	dialects.On((*membership).onChangedElsewhere),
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
	dialects.On((*membership).onPollChanged),
	dialects.On((*membership).onTimerChanged),
	dialects.On((*membership).onMuteAsked),
	dialects.On((*membership).onRecording),
	dialects.On((*membership).onSessionMoved),
	dialects.On((*membership).onPeerChanged),
	dialects.On((*membership).onPeerCandidate),
	dialects.On((*membership).onPeerPath),
	dialects.On((*membership).onPeerTrack),
	dialects.On((*membership).onPeerStarved),
)

// onEvent translates a room event into messages to the client.
func (ms *membership) onEvent(ctx context.Context, e bridge.Event) error {
	if err := renderers.Render(ctx, ms, e); err != nil || ms.handler.dismissed {
		return err
	}
	err := ms.notices.Observe(ctx, e)
	ms.consent.byChat = ms.consent.byChat && ms.notices.IsRecording()
	ms.scheduleConsent(0)
	return err
}

// onEnded closes the connection when the room ends. On a shutdown the close code makes clients reconnect
// (PROTOCOL.md 5.5).
func (h *connHandler) onEnded(why bridge.Reason) error {
	code, message := websocket.CloseNormalClosure, ""
	switch why {
	case bridge.ByShutdown, bridge.ByMove:
		code = websocket.CloseServiceRestart
	case bridge.ByTimeLimit:
		message = "time_limit_quota_elapsed"
	default:
		if h.modern {
			message = "room_deleted"
		}
	}
	if message != "" {
		if err := h.send(nsControl, message, nil); err != nil {
			return err
		}
	}
	if code != websocket.CloseNormalClosure {
		return &dialects.Hangup{Code: code}
	}
	h.stopAttending()
	return h.closeAfterReceipt()
}

// onRelocated closes the connection, because another connection has resumed the participant or the room has moved
// to another node.
func (h *connHandler) onRelocated(e bridge.Relocated) error {
	if e.Node != "" || e.URL != "" {
		return &dialects.Hangup{Code: websocket.CloseServiceRestart}
	}
	h.replaced = true
	return &dialects.Hangup{Code: websocket.CloseNormalClosure}
}

func (ms *membership) onRoomChanged(_ context.Context, e bridge.RoomChanged) error {
	was, rule := ms.room, ms.room.Microphones
	ms.room = e.Room
	if err := ms.sendMicrophoneChange(rule, e.By); err != nil {
		return err
	}
	by := issuedBy{e.By}
	for _, change := range []struct {
		namespace, on, off string
		was, is            bool
		fields             any
	}{
		{nsModeration, "raise_hands_enabled", "raise_hands_disabled", !was.NoHands, !ms.room.NoHands, by},
		{nsModeration, "waiting_room_enabled", "waiting_room_disabled", was.WaitingRoom, ms.room.WaitingRoom, nil},
		{nsChat, "chat_enabled", "chat_disabled", !was.NoChat, !ms.room.NoChat, by},
	} {
		if change.was == change.is {
			continue
		}
		message := change.off
		if change.is {
			message = change.on
		}
		if err := ms.handler.send(change.namespace, message, change.fields); err != nil {
			return err
		}
	}
	if err := errors.Join(ms.sendRoomInfo(), ms.syncTargets()); err != nil {
		return err
	}
	return ms.sendBreakoutChange(was.Breakouts)
}

func (ms *membership) onJoined(_ context.Context, e bridge.Joined) error {
	if e.P.Kind.Hidden() {
		return nil
	}
	if awaitsName(e.P, 0) {
		ms.addPending(e.P, 0)
		return nil
	}
	m := newMember(e.P)
	ms.addMember(m)
	return ms.sendJoined(m)
}

func (ms *membership) onLeft(ctx context.Context, e bridge.Left) error {
	if ms.removePending(e.P.ID) != nil {
		return nil
	}
	m := ms.members.Get(e.P.ID)
	if m == nil {
		return nil
	}
	for _, sort := range sessionTypes() {
		if err := ms.withdraw(ctx, m, sort); err != nil {
			return err
		}
	}
	ms.members.Delete(e.P.ID)
	if err := ms.sendLeft(e.P.ID, e.Reason == bridge.ByModerator); err != nil {
		return err
	}
	if err := ms.sendDelayedArrival(e.P.ID); err != nil {
		return err
	}
	ms.focus.end(e.P.ID)
	return ms.sendFocus()
}

// sendLeft sends left. Unless the reason is "quit", frontend 2.8 reports that the participant was removed.
func (ms *membership) sendLeft(id bridge.ParticipantID, kicked bool) error {
	d := leftDoc{idDoc: idDoc{id}}
	if ms.usesLiveKit() {
		d.Reason = "quit"
		if kicked {
			d.Reason = "kicked"
		}
	}
	return ms.handler.send(nsControl, "left", d)
}

// onKnocked notifies a moderator of a change in the waiting room, or notifies the client that it has been sent
// there.
func (ms *membership) onKnocked(_ context.Context, e bridge.Knocked) error {
	switch {
	case e.P.ID == ms.me.info().ID:
		h := ms.handler
		ms.end()
		h.membership, h.wait, h.claims.Admitted = nil, &waitingJoin{session: ms.session}, false
		h.conn.Log = h.baseLog
		if h.modern {
			return h.send(nsModeration, "sent_to_waiting_room", nil)
		}
		return h.send(nsModeration, "in_waiting_room", nil)
	case e.Gone:
		return ms.sendLeftWaitingRoom(e.P.ID)
	case e.P.NearBan:
		if err := ms.sendNotice(bridge.NewNotice("notice.k3k.waitingNearBan", "name", e.P.Name)); err != nil {
			return err
		}
	}
	return ms.handler.send(nsModeration, "joined_waiting_room", person{ID: e.P.ID, Control: newMember(e.P).control()})
}

// onChanged sends update for a participant. For itself, the client is notified only of its role and its right to
// present (PROTOCOL.md 7.3, 8.2).
func (ms *membership) onChanged(ctx context.Context, e bridge.Changed) error {
	if e.P.ID == ms.me.info().ID {
		if e.Changes&bridge.ConsentChanged != 0 {
			ms.onOwnConsent(ctx, e.P.Consent, e.By)
		}
		if err := ms.sendOwnName(e); err != nil {
			return err
		}
		return ms.selfChanged(e.P)
	}
	m := ms.changeMember(e.P.ID, func(m *member) { m.update(ms.session, e.P) })
	if m == nil {
		return nil
	}
	if ms.pending[e.P.ID] == nil {
		return ms.sendUpdate(m)
	}
	if awaitsName(e.P, 0) {
		return nil
	}
	return ms.announcePending(ctx, e.P.ID)
}

// update replaces the member's data and records when its hand changed.
func (m *member) update(s *bridge.Session, p bridge.Participant) {
	was := m.info().Hand
	m.interned = internParticipant(p)
	switch now := m.info().Hand; now {
	case was:
	case 0:
		m.hand = loweredAt(s, p.ID, was)
	default:
		m.hand = now
	}
}

// loweredAt returns when the first client on this node saw that a hand was lowered. With its own time, each client would
// need its own copy of the member.
func loweredAt(s *bridge.Session, id bridge.ParticipantID, raised int64) int64 {
	type key struct {
		id     bridge.ParticipantID
		raised int64
	}
	data, _ := s.EncodeOnce(key{id, raised}, func() ([]byte, error) { return binary.AppendVarint(nil, time.Now().UnixNano()), nil })
	at, _ := binary.Varint(data)
	return at
}

func (ms *membership) selfChanged(p bridge.Participant) error {
	role, presents := ms.me.role(), ms.me.isPresenter()
	if by := ms.handsReset; by != nil && p.Hand.IsZero() {
		ms.handsReset = nil
		if err := ms.handler.send(nsModeration, "raised_hand_reset_by_moderator", by); err != nil {
			return err
		}
	}
	ms.me.update(ms.session, p)
	ms.breakout.shown = p.Shows.Has(bridge.ShowsBreakouts) // a move to another room clears it
	if err := ms.sendRoomInfo(); err != nil {
		return err
	}
	if now := ms.me.role(); now != role {
		if err := ms.handler.send(nsControl, "role_updated", roleDoc{now}); err != nil {
			return err
		}
	}
	switch now := ms.me.isPresenter(); {
	case now && !presents:
		return ms.handler.send(nsMedia, "presenter_granted", nil)
	case !now && presents:
		return ms.handler.send(nsMedia, "presenter_revoked", nil)
	}
	return nil
}

// onHandsLowered reports that a moderator has lowered hands. It sends nothing after raise_hands_disabled,
// which implies that.
func (ms *membership) onHandsLowered(_ context.Context, e bridge.HandsLowered) error {
	ms.handsReset = nil
	if ms.room.NoHands {
		return nil
	}
	if ms.me.info().Hand != 0 { // the event does not say whose hands, so selfChanged notifies the client
		ms.handsReset = &issuedBy{e.By}
		return nil
	}
	if ms.handler.modern {
		return nil
	}
	return ms.handler.send(nsModeration, "raised_hand_reset_by_moderator", issuedBy{e.By})
}

func (ms *membership) onPeerChanged(ctx context.Context, e bridge.PeerChanged) error {
	if p := ms.peers[e.Peer]; p != nil {
		return p.onState(ctx, e.State)
	}
	return nil
}

func (ms *membership) onPeerTrack(ctx context.Context, e bridge.PeerTrack) error {
	if p := ms.peers[e.Peer]; p != nil {
		return p.onTrack(ctx, e)
	}
	return nil
}

// onPeerStarved sends webrtc_slow when video is paused for lack of bandwidth. The protocol has no message for the
// resumption.
func (ms *membership) onPeerStarved(_ context.Context, e bridge.PeerStarved) error {
	s, ok := ms.peers[e.Peer].(*subscription)
	if !ok || !e.Paused {
		return nil
	}
	return ms.handler.send(nsMedia, "webrtc_slow", struct {
		sessionDoc
		Direction string `json:"direction"`
	}{s.key.doc(), "downstream"})
}

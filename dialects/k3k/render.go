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

// renderers has the events that a seat acts on. README.md lists the others.
var renderers = dialects.NewRenderers(
	dialects.On((*seat).roomChanged),
	dialects.On(func(t *seat, _ context.Context, e bridge.Ended) error { return t.s.ended(e.Reason) }),
	dialects.On(func(t *seat, _ context.Context, e bridge.Relocated) error { return t.s.relocated(e) }),
	dialects.On(func(t *seat, _ context.Context, e bridge.Kicked) error { return t.s.kicked(e) }),
	dialects.On((*seat).joinedBy),
	dialects.On((*seat).left),
	dialects.On((*seat).knocked),
	dialects.On((*seat).changed),
	dialects.On((*seat).handsLowered),
	dialects.On((*seat).published),
	dialects.On((*seat).republished),
	dialects.On((*seat).unpublished),
	dialects.On((*seat).talks),
	dialects.On((*seat).said),
	dialects.On((*seat).chatCleared),
	dialects.On((*seat).data),
	dialects.On((*seat).docChanged),
	dialects.On((*seat).muteAsked),
	dialects.On((*seat).restarting),
	dialects.On((*seat).peerChanged),
	dialects.On((*seat).peerTrack),
	dialects.On((*seat).peerStarved),
)

// event renders a room event for the client.
func (t *seat) event(ctx context.Context, e bridge.Event) error { return renderers.Render(ctx, t, e) }

// ended closes the connection when the room ends. On a shutdown the close code makes clients
// reconnect (PROTOCOL.md 5.5).
func (s *speaker) ended(why bridge.Reason) error {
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
		if err := s.say(nsControl, message, nil); err != nil {
			return err
		}
	}
	return &dialects.Hangup{Code: code}
}

// relocated: the seat was taken with the resumption token, or the room is on
// another node.
func (s *speaker) relocated(e bridge.Relocated) error {
	if e.Node != "" || e.URL != "" {
		return &dialects.Hangup{Code: websocket.CloseServiceRestart}
	}
	return &dialects.Hangup{Code: websocket.CloseNormalClosure}
}

// kicked closes the connection. A resumption must pass the waiting room again (PROTOCOL.md 10).
func (s *speaker) kicked(e bridge.Kicked) error {
	s.pass.Admitted = false
	message := "kicked"
	if e.Banned {
		message = "banned"
	}
	if err := s.say(nsModeration, message, nil); err != nil {
		return err
	}
	return &dialects.Hangup{Code: websocket.CloseNormalClosure}
}

func (t *seat) roomChanged(_ context.Context, e bridge.RoomChanged) error {
	was := t.room
	t.room = e.Room
	by := issuedBy{e.By}
	for _, change := range []struct {
		namespace, on, off string
		was, is            bool
		fields             any
	}{
		{nsModeration, "raise_hands_enabled", "raise_hands_disabled", was.Hands, t.room.Hands, by},
		{nsModeration, "waiting_room_enabled", "waiting_room_disabled", was.WaitingRoom, t.room.WaitingRoom, nil},
		{nsChat, "chat_enabled", "chat_disabled", was.Chat, t.room.Chat, by},
	} {
		if change.was == change.is {
			continue
		}
		message := change.off
		if change.is {
			message = change.on
		}
		if err := t.s.say(change.namespace, message, change.fields); err != nil {
			return err
		}
	}
	return nil
}

func (t *seat) joinedBy(_ context.Context, e bridge.Joined) error {
	if e.P.Kind.Hidden() {
		return nil
	}
	if nameless(e.P, 0) {
		t.hold(e.P, 0)
		return nil
	}
	m := newMember(e.P)
	t.add(m)
	return t.s.say(nsControl, "joined", t.arrival(m))
}

func (t *seat) left(ctx context.Context, e bridge.Left) error {
	if m := t.forget(e.P.ID); m != nil {
		maps.DeleteFunc(t.owners, func(_ bridge.PublicationID, o *member) bool { return o == m })
		return nil
	}
	m := t.members[e.P.ID]
	if m == nil {
		return nil
	}
	for _, sort := range sorts() {
		if err := t.withdraw(ctx, m, sort); err != nil {
			return err
		}
	}
	delete(t.members, e.P.ID)
	t.order = slices.DeleteFunc(t.order, func(o *member) bool { return o == m })
	maps.DeleteFunc(t.owners, func(_ bridge.PublicationID, o *member) bool { return o == m })
	if err := t.s.say(nsControl, "left", idDoc{e.P.ID}); err != nil {
		return err
	}
	t.focus.end(e.P.ID)
	return t.tellFocus()
}

// knocked tells moderators who waits, or the client that it has been sent to the waiting room.
func (t *seat) knocked(_ context.Context, e bridge.Knocked) error {
	switch {
	case e.P.ID == t.me.who().ID:
		s := t.s
		t.end()
		s.seat, s.wait, s.pass.Admitted = nil, &waitingJoin{session: t.session}, false
		s.c.Log = s.log
		if s.modern {
			return s.say(nsModeration, "sent_to_waiting_room", nil)
		}
		return s.say(nsModeration, "in_waiting_room", nil)
	case e.Gone:
		return t.s.say(nsModeration, "left_waiting_room", idDoc{e.P.ID})
	}
	return t.s.say(nsModeration, "joined_waiting_room", person{ID: e.P.ID, Control: newMember(e.P).control()})
}

// changed sends update for a participant. About itself the client only learns its role and its
// right to present (PROTOCOL.md 7.3, 8.2).
func (t *seat) changed(ctx context.Context, e bridge.Changed) error {
	m := t.known(e.P.ID)
	if e.P.ID == t.me.who().ID {
		return t.selfChanged(e.P)
	}
	if m == nil {
		return nil
	}
	m.take(e.P)
	if t.held[e.P.ID] == nil {
		return t.update(m)
	}
	if nameless(e.P, 0) {
		return nil
	}
	return t.show(ctx, e.P.ID)
}

// take notes a participant anew.
func (m *member) take(p bridge.Participant) {
	was := m.who().Hand
	m.is = shared(p)
	switch now := m.who().Hand; now {
	case was:
	case 0:
		m.hand = time.Now().UnixNano()
	default:
		m.hand = now
	}
}

func (t *seat) selfChanged(p bridge.Participant) error {
	role, presents := t.me.role(), t.me.presents()
	t.me.take(p)
	if now := t.me.role(); now != role {
		if err := t.s.say(nsControl, "role_updated", roleDoc{now}); err != nil {
			return err
		}
	}
	switch now := t.me.presents(); {
	case now && !presents:
		return t.s.say(nsMedia, "presenter_granted", nil)
	case !now && presents:
		return t.s.say(nsMedia, "presenter_revoked", nil)
	}
	return nil
}

// handsLowered reports that a moderator has lowered all hands. raise_hands_disabled implies it.
func (t *seat) handsLowered(_ context.Context, e bridge.HandsLowered) error {
	if !t.room.Hands {
		return nil
	}
	return t.s.say(nsModeration, "raised_hand_reset_by_moderator", issuedBy{e.By})
}

func (t *seat) talks(_ context.Context, e bridge.Talking) error {
	if t.members[e.ID] == nil && e.ID != t.me.who().ID {
		return nil
	}
	if e.On {
		t.focus.start(e.ID)
	} else {
		t.focus.end(e.ID)
	}
	return t.tellFocus()
}

func (t *seat) peerChanged(ctx context.Context, e bridge.PeerChanged) error {
	if p := t.peers[e.Peer]; p != nil {
		return p.changed(ctx, e.State)
	}
	return nil
}

func (t *seat) peerTrack(ctx context.Context, e bridge.PeerTrack) error {
	if p := t.peers[e.Peer]; p != nil {
		return p.track(ctx, e)
	}
	return nil
}

// peerStarved says that a picture is paused for want of bandwidth. Its end has no message.
func (t *seat) peerStarved(_ context.Context, e bridge.PeerStarved) error {
	s, ok := t.peers[e.Peer].(*subscription)
	if !ok || !e.Paused {
		return nil
	}
	return t.s.say(nsMedia, "webrtc_slow", struct {
		sessionDoc
		Direction string `json:"direction"`
	}{s.key.doc(), "downstream"})
}

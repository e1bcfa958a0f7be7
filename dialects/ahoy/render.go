package ahoy

import (
	"context"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
)

// renderers lists the events that a membership handles. docs/dialects/ahoy.md lists the others.
var renderers = dialects.NewRenderers(
	dialects.On((*membership).onRoomChanged),
	dialects.On((*membership).onRecording),
	dialects.On((*membership).onEnded),
	dialects.On((*membership).onRelocated),
	dialects.On((*membership).onJoined),
	dialects.On((*membership).onLeft),
	dialects.On((*membership).onKnocked),
	dialects.On((*membership).onChanged),
	dialects.On((*membership).onPublished),
	dialects.On((*membership).onPublicationChanged),
	dialects.On((*membership).onUnpublished),
	dialects.On((*membership).onTalking),
	dialects.On((*membership).onSaid),
	dialects.On((*membership).onData),
	dialects.On((*membership).onKicked),
	dialects.On((*membership).onMuteAsked),
	dialects.On((*membership).onPeerChanged),
	dialects.On((*membership).onPeerTrack),
)

// handleEvent renders a room event for the client.
func (t *membership) handleEvent(ctx context.Context, e bridge.Event) error {
	if err := renderers.Render(ctx, t, e); err != nil {
		return err
	}
	return t.notices.Observe(ctx, e)
}

func (t *membership) onRoomChanged(_ context.Context, e bridge.RoomChanged) error {
	before := t.room
	t.room = e.Room
	if before.Locked != e.Room.Locked {
		if err := t.sendLocked(e.Room.Locked); err != nil {
			return err
		}
	}
	if before.About != e.Room.About {
		return t.sendDescription(e.Room.About)
	}
	return nil
}

func (t *membership) sendLocked(on bool) error {
	return t.s.send("CONFERENCE_LOCK_indication", &lockIndication{Locked: on})
}

func (t *membership) sendDescription(text string) error {
	return t.s.send("CONFERENCE_DESCRIPTION_indication", &describeIndication{Description: text})
}

// onKicked sends a kick indication and closes the connection (PROTOCOL.md 5.3).
func (t *membership) onKicked(context.Context, bridge.Kicked) error { return t.sendKickAndClose(0) }

// onEnded ends the conference for the client. On a shutdown or a move it only closes the connection, and the
// client reconnects.
func (t *membership) onEnded(_ context.Context, e bridge.Ended) error {
	switch e.Reason {
	case bridge.ByShutdown, bridge.ByMove:
		return &dialects.Hangup{Code: websocket.CloseGoingAway, Reason: "going away"}
	case bridge.ByTimeLimit:
		return t.sendKickAndClose(1)
	}
	return t.sendKickAndClose(0)
}

func (t *membership) sendKickAndClose(timeout int) error {
	if err := t.s.send("CONFERENCE_KICK_indication", &kickIndication{Timeout: timeout}); err != nil {
		return err
	}
	return &dialects.Hangup{Code: websocket.CloseNormalClosure, Reason: "the conference is over"}
}

func (t *membership) onRelocated(context.Context, bridge.Relocated) error {
	return &dialects.Hangup{Code: websocket.CloseServiceRestart, Reason: "join again"}
}

// onJoined announces a new member, always without media (PROTOCOL.md 5.1).
func (t *membership) onJoined(_ context.Context, e bridge.Joined) error {
	if e.P.Kind.Hidden() {
		return nil
	}
	m := t.addMember(e.P)
	if e.P.Name == "" && e.P.Dialect != Name {
		m.cancelNameWait = t.s.c.After(nameTimeout, func(context.Context) error { return t.announceDelayed(m) })
		return nil
	}
	return t.sendJoin(m)
}

// announceDelayed announces a member whose announcement was waiting for its name, and then its media.
func (t *membership) announceDelayed(m *member) error {
	if m.cancelNameWait == nil {
		return nil
	}
	m.cancelNameWait()
	m.cancelNameWait = nil
	t.scheduleIndication(m)
	return t.sendJoin(m)
}

func (t *membership) sendJoin(m *member) error {
	return t.s.send("CONFERENCE_JOIN_indication", &joinIndication{Member: t.memberObject(m, noMedia())})
}

func (t *membership) onLeft(_ context.Context, e bridge.Left) error {
	m := t.participants[e.P.ID]
	if m == nil || m == t.me {
		return nil
	}
	delete(t.participants, e.P.ID)
	delete(t.streams, m.stream.id)
	return t.sendLeave(m)
}

// sendLeave announces that a member has left, and cancels all further messages about it.
func (t *membership) sendLeave(m *member) error {
	unknown := m.cancelNameWait != nil
	m.cancelPending()
	id := m.id()
	if r := t.receivers[id]; r != nil {
		r.end()
		delete(t.receivers, id)
	}
	if unknown {
		return nil
	}
	moderator := m.moderates()
	return t.s.send("CONFERENCE_LEAVE_indication", &leaveIndication{Member: leaverRef{m.ref(), moderator}})
}

func (t *membership) onPublished(ctx context.Context, e bridge.Published) error {
	if t.streams[e.Pub.ID] != nil {
		return t.onPublicationChanged(ctx, bridge.PublicationChanged{Pub: e.Pub})
	}
	m := t.addStream(e.Pub)
	if m == nil {
		return nil
	}
	if m.isExtra() {
		if err := t.sendJoin(m); err != nil {
			return err
		}
	}
	t.scheduleIndication(m)
	return nil
}

// onPublicationChanged announces a changed stream. Mute events are sent to all members, including the owner;
// changed tracks only to the others (PROTOCOL.md 8.3, 8.4).
func (t *membership) onPublicationChanged(_ context.Context, e bridge.PublicationChanged) error {
	m := t.streams[e.Pub.ID]
	if m == nil {
		return nil
	}
	was := m.stream
	m.stream = streamOf(e.Pub)
	before, after := was.media(), m.stream.media()
	if before == after {
		return nil
	}
	t.scheduleIndication(m)
	if before.audio && after.audio && before.audioMuted != after.audioMuted {
		if after.audioMuted {
			return t.sendMediaEvent(m, "audio_muted")
		}
		return t.sendMediaEvent(m, "audio_unmuted")
	}
	return nil
}

func (t *membership) onUnpublished(_ context.Context, e bridge.Unpublished) error {
	m := t.streams[e.Pub.ID]
	if m == nil {
		return nil
	}
	delete(t.streams, e.Pub.ID)
	m.stream = stream{}
	if m == t.me {
		if t.publisher.pub == e.Pub.ID {
			t.publisher.onUnpublished()
		}
		return nil
	}
	if m.isExtra() {
		return t.sendLeave(m)
	}
	if r := t.receivers[m.id()]; r != nil {
		r.queue.dropQueued()
		r.close()
	}
	t.scheduleIndication(m)
	return nil
}

func (t *membership) onTalking(_ context.Context, e bridge.Talking) error {
	m := t.participants[e.ID]
	if m == nil {
		return nil
	}
	m.talking = e.On
	if !e.On {
		return t.sendMediaEvent(m, "stop_speaking")
	}
	t.room.Speaker = e.ID
	if m != t.me && !m.lastSent.audio {
		return nil // the MEDIA_indication that announces the audio includes the speaking state
	}
	return t.sendMediaEvent(m, "start_speaking")
}

// sendMediaEvent sends a MEDIA_event (PROTOCOL.md 5.8).
func (t *membership) sendMediaEvent(m *member, what string) error {
	if m.cancelNameWait != nil {
		return nil // the delayed announcement will have the current state
	}
	return t.s.send("MEDIA_event", &mediaEvent{Member: m.ref(), Event: what})
}

func (t *membership) onPeerChanged(ctx context.Context, e bridge.PeerChanged) error {
	if p := t.peers[e.Peer]; p != nil {
		return p.onStateChange(ctx, e.Peer, e.State)
	}
	return nil
}

func (t *membership) onPeerTrack(ctx context.Context, e bridge.PeerTrack) error {
	if p := t.peers[e.Peer]; p != nil {
		return p.onTrack(ctx, e)
	}
	return nil
}

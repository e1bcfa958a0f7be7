package ahoy

import (
	"context"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/notice"
)

// renderers lists the events that a membership handles. PROTOCOL.md lists the others.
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
func (ms *membership) handleEvent(ctx context.Context, e bridge.Event) error {
	if name := notice.SessionEvent(e); name != "" && ms.handler.wantsSessionEvents {
		if err := ms.handler.send("SESSION_indication", &sessionIndication{Event: name}); err != nil {
			return err
		}
	}
	if err := renderers.Render(ctx, ms, e); err != nil {
		return err
	}
	return ms.notices.Observe(ctx, e)
}

func (ms *membership) onRoomChanged(_ context.Context, e bridge.RoomChanged) error {
	before := ms.room
	ms.room = e.Room
	if before.Locked != e.Room.Locked {
		if err := ms.sendLocked(e.Room.Locked); err != nil {
			return err
		}
	}
	if before.About != e.Room.About {
		return ms.sendDescription(e.Room.About)
	}
	return nil
}

func (ms *membership) sendLocked(on bool) error {
	return ms.handler.send("CONFERENCE_LOCK_indication", &lockIndication{Locked: on})
}

func (ms *membership) sendDescription(text string) error {
	return ms.handler.send("CONFERENCE_DESCRIPTION_indication", &describeIndication{Description: text})
}

// onKicked sends a kick indication and closes the connection (PROTOCOL.md 5.3).
func (ms *membership) onKicked(context.Context, bridge.Kicked) error { return ms.sendKickAndClose(0) }

// onEnded ends the conference for the client. On a shutdown or a move it only closes the connection.
func (ms *membership) onEnded(_ context.Context, e bridge.Ended) error {
	switch e.Reason {
	case bridge.ByShutdown, bridge.ByMove:
		return &dialects.Hangup{Code: websocket.CloseGoingAway, Reason: "going away"}
	case bridge.ByTimeLimit:
		return ms.sendKickAndClose(1)
	}
	return ms.sendKickAndClose(0)
}

func (ms *membership) sendKickAndClose(timeout int) error {
	if err := ms.handler.send("CONFERENCE_KICK_indication", &kickIndication{Timeout: timeout}); err != nil {
		return err
	}
	return &dialects.Hangup{Code: websocket.CloseNormalClosure, Reason: "the conference is over"}
}

func (ms *membership) onRelocated(context.Context, bridge.Relocated) error {
	return &dialects.Hangup{Code: websocket.CloseServiceRestart, Reason: "join again"}
}

// onJoined announces a new member, always without media (PROTOCOL.md 5.1).
func (ms *membership) onJoined(_ context.Context, e bridge.Joined) error {
	if e.P.Kind.Hidden() {
		return nil
	}
	m := ms.addMember(e.P)
	if e.P.Name == "" && e.P.Dialect != Name {
		m = ms.participants.Edit(e.P.ID)
		m.cancelNameWait = ms.handler.conn.After(nameTimeout, func(context.Context) error { return ms.announceDelayed(m) })
		return nil
	}
	return ms.sendJoin(m)
}

// announceDelayed announces a member whose announcement was waiting for its name, and then its media.
func (ms *membership) announceDelayed(m *member) error {
	if m.cancelNameWait == nil {
		return nil
	}
	m.cancelNameWait()
	m.cancelNameWait = nil
	ms.scheduleIndication(m)
	return ms.sendJoin(m)
}

// rename makes a participant's members leave and join again, because clients read a name only at the join.
func (ms *membership) rename(m *member, p bridge.Participant) error {
	all := []*member{m}
	for _, extra := range ms.streams {
		if extra.owner == m {
			all = append(all, extra)
		}
	}
	for _, x := range all {
		if err := ms.sendLeave(x); err != nil {
			return err
		}
	}
	m.update(ms, p)
	for _, x := range all {
		x.lastSent = noMedia()
		ms.scheduleIndication(x)
		if err := ms.sendJoin(x); err != nil {
			return err
		}
	}
	return nil
}

func (ms *membership) sendJoin(m *member) error {
	doc := ms.memberObject(m, noMedia())
	return ms.sendShared("CONFERENCE_JOIN_indication", doc, &joinIndication{Member: doc})
}

// sendShared sends an indication that other clients receive too. content is a comparable value that determines body.
func (ms *membership) sendShared(kind string, content any, body response) error {
	type key struct {
		kind    string
		content any
	}
	body.head().MessageType = kind
	data, err := ms.session.EncodeOnce(key{kind, content}, func() ([]byte, error) { return dialects.EncodeJSON(body) })
	if err != nil {
		return err
	}
	return ms.handler.conn.Write(data)
}

func (ms *membership) onLeft(_ context.Context, e bridge.Left) error {
	m := ms.participants.Get(e.P.ID)
	if m == nil || m == ms.me {
		return nil
	}
	ms.participants.Delete(e.P.ID)
	delete(ms.streams, m.stream.id)
	return ms.sendLeave(m)
}

// sendLeave announces that a member has left, and cancels all further messages about it.
func (ms *membership) sendLeave(m *member) error {
	unknown := m.cancelNameWait != nil
	m.cancelPending()
	id := m.id()
	if r := ms.receivers[id]; r != nil {
		r.end()
		delete(ms.receivers, id)
	}
	if unknown {
		return nil
	}
	leaver := leaverRef{m.ref(), m.moderates()}
	return ms.sendShared("CONFERENCE_LEAVE_indication", leaver, &leaveIndication{Member: leaver})
}

func (ms *membership) onPublished(ctx context.Context, e bridge.Published) error {
	if ms.streams[e.Pub.ID] != nil {
		return ms.onPublicationChanged(ctx, bridge.PublicationChanged{Pub: e.Pub})
	}
	m := ms.addStream(e.Pub)
	if m == nil {
		return nil
	}
	if m.isExtra() {
		if err := ms.sendJoin(m); err != nil {
			return err
		}
	}
	ms.scheduleIndication(m)
	return nil
}

// onPublicationChanged announces a changed stream. Mute events are sent to all members, including the owner;
// changed tracks only to the others (PROTOCOL.md 8.3, 8.4).
func (ms *membership) onPublicationChanged(_ context.Context, e bridge.PublicationChanged) error {
	m := ms.streams[e.Pub.ID]
	if m == nil {
		return nil
	}
	was := m.stream
	m.stream = streamOf(e.Pub)
	before, after := was.media(), m.stream.media()
	if before == after {
		return nil
	}
	ms.scheduleIndication(m)
	if before.audio && after.audio && before.audioMuted != after.audioMuted {
		if after.audioMuted {
			return ms.sendMediaEvent(m, "audio_muted")
		}
		return ms.sendMediaEvent(m, "audio_unmuted")
	}
	return nil
}

func (ms *membership) onUnpublished(_ context.Context, e bridge.Unpublished) error {
	m := ms.streams[e.Pub.ID]
	if m == nil {
		return nil
	}
	delete(ms.streams, e.Pub.ID)
	m.stream = stream{}
	if m == ms.me {
		if ms.publisher.pub == e.Pub.ID {
			ms.publisher.onUnpublished()
		}
		return nil
	}
	if m.isExtra() {
		return ms.sendLeave(m)
	}
	if r := ms.receivers[m.id()]; r != nil {
		r.queue.dropQueued()
		r.close()
	}
	ms.scheduleIndication(m)
	return nil
}

func (ms *membership) onTalking(_ context.Context, e bridge.Talking) error {
	m := ms.participants.Edit(e.ID)
	if m == nil {
		return nil
	}
	m.talking = e.On
	ms.shareMember(m)
	if !e.On {
		return ms.sendMediaEvent(m, "stop_speaking")
	}
	ms.room.Speaker = e.ID
	if m != ms.me && !m.lastSent.audio {
		return nil // the MEDIA_indication that announces the audio includes the speaking state
	}
	return ms.sendMediaEvent(m, "start_speaking")
}

// sendMediaEvent sends a MEDIA_event (PROTOCOL.md 5.8).
func (ms *membership) sendMediaEvent(m *member, what string) error {
	if m.cancelNameWait != nil {
		return nil // the delayed announcement will have the current state
	}
	return ms.sendShared("MEDIA_event", [2]any{m.ref(), what}, &mediaEvent{Member: m.ref(), Event: what})
}

func (ms *membership) onPeerChanged(ctx context.Context, e bridge.PeerChanged) error {
	if p := ms.peers[e.Peer]; p != nil {
		return p.onStateChange(ctx, e.Peer, e.State)
	}
	return nil
}

func (ms *membership) onPeerTrack(ctx context.Context, e bridge.PeerTrack) error {
	if p := ms.peers[e.Peer]; p != nil {
		return p.onTrack(ctx, e)
	}
	return nil
}

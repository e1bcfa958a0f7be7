package ahoy

import (
	"context"

	"github.com/gorilla/websocket"

	"dragoman/bridge"
	"dragoman/dialects"
)

// renderers has the events that a seat acts on. README.md lists the others.
var renderers = dialects.NewRenderers(
	dialects.On((*seat).roomChanged),
	dialects.On((*seat).recording),
	dialects.On((*seat).ended),
	dialects.On((*seat).relocated),
	dialects.On((*seat).joinedBy),
	dialects.On((*seat).left),
	dialects.On((*seat).knocked),
	dialects.On((*seat).changed),
	dialects.On((*seat).published),
	dialects.On((*seat).republished),
	dialects.On((*seat).unpublished),
	dialects.On((*seat).talking),
	dialects.On((*seat).said),
	dialects.On((*seat).data),
	dialects.On((*seat).kicked),
	dialects.On((*seat).muteAsked),
	dialects.On((*seat).invited),
	dialects.On((*seat).restarting),
	dialects.On((*seat).peerChanged),
	dialects.On((*seat).peerTrack),
)

// event renders a room event for the client.
func (t *seat) event(ctx context.Context, e bridge.Event) error { return renderers.Render(ctx, t, e) }

func (t *seat) roomChanged(_ context.Context, e bridge.RoomChanged) error {
	before := t.room
	t.room = e.Room
	if before.Locked != e.Room.Locked {
		if err := t.locked(e.Room.Locked); err != nil {
			return err
		}
	}
	if before.About != e.Room.About {
		return t.description(e.Room.About)
	}
	return nil
}

func (t *seat) locked(on bool) error {
	return t.s.say("CONFERENCE_LOCK_indication", &lockIndication{Locked: on})
}

func (t *seat) description(text string) error {
	return t.s.say("CONFERENCE_DESCRIPTION_indication", &describeIndication{Description: text})
}

// kicked ends the connection (PROTOCOL.md 5.3).
func (t *seat) kicked(context.Context, bridge.Kicked) error { return t.over(0) }

// ended ends the conference for the client. On a shutdown it only closes the connection, and the
// client reconnects.
func (t *seat) ended(_ context.Context, e bridge.Ended) error {
	switch e.Reason {
	case bridge.ByShutdown, bridge.ByMove:
		return &dialects.Hangup{Code: websocket.CloseGoingAway, Reason: "going away"}
	case bridge.ByTimeLimit:
		return t.over(1)
	}
	return t.over(0)
}

func (t *seat) over(timeout int) error {
	if err := t.s.say("CONFERENCE_KICK_indication", &kickIndication{Timeout: timeout}); err != nil {
		return err
	}
	return &dialects.Hangup{Code: websocket.CloseNormalClosure, Reason: "the conference is over"}
}

func (t *seat) relocated(context.Context, bridge.Relocated) error {
	return &dialects.Hangup{Code: websocket.CloseServiceRestart, Reason: "join again"}
}

// joinedBy announces a new member, always without media (PROTOCOL.md 5.1).
func (t *seat) joinedBy(_ context.Context, e bridge.Joined) error {
	if e.P.Kind.Hidden() {
		return nil
	}
	m := t.addMember(e.P)
	if e.P.Name == "" && e.P.Dialect != Name {
		m.unnamed = t.s.c.After(nameTime, func(context.Context) error { return t.introduce(m) })
		return nil
	}
	return t.welcomeMember(m)
}

// introduce announces a member that was held back for its name, and then its media.
func (t *seat) introduce(m *member) error {
	if m.unnamed == nil {
		return nil
	}
	m.unnamed()
	m.unnamed = nil
	t.touch(m)
	return t.welcomeMember(m)
}

func (t *seat) welcomeMember(m *member) error {
	return t.s.say("CONFERENCE_JOIN_indication", &joinIndication{Member: t.doc(m, none())})
}

func (t *seat) left(_ context.Context, e bridge.Left) error {
	m := t.people[e.P.ID]
	if m == nil || m == t.me {
		return nil
	}
	delete(t.people, e.P.ID)
	delete(t.streams, m.stream.id)
	return t.farewell(m)
}

// farewell announces that a member has left, and cancels all further messages about it.
func (t *seat) farewell(m *member) error {
	unknown := m.unnamed != nil
	m.forget()
	id := m.id()
	if r := t.receivers[id]; r != nil {
		r.end()
		delete(t.receivers, id)
	}
	if unknown {
		return nil
	}
	moderator := m.moderates()
	return t.s.say("CONFERENCE_LEAVE_indication", &leaveIndication{Member: leaverRef{m.ref(), moderator}})
}

func (t *seat) published(ctx context.Context, e bridge.Published) error {
	if t.streams[e.Pub.ID] != nil {
		return t.republished(ctx, bridge.PublicationChanged{Pub: e.Pub})
	}
	m := t.addStream(e.Pub)
	if m == nil {
		return nil
	}
	if m.extra() {
		if err := t.welcomeMember(m); err != nil {
			return err
		}
	}
	t.touch(m)
	return nil
}

// republished announces a changed stream. Mute events go to everybody, its owner included; changed
// tracks only to the others (PROTOCOL.md 8.3, 8.4).
func (t *seat) republished(_ context.Context, e bridge.PublicationChanged) error {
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
	t.touch(m)
	if before.audio && after.audio && before.audioMuted != after.audioMuted {
		if after.audioMuted {
			return t.mediaEvent(m, "audio_muted")
		}
		return t.mediaEvent(m, "audio_unmuted")
	}
	return nil
}

func (t *seat) unpublished(_ context.Context, e bridge.Unpublished) error {
	m := t.streams[e.Pub.ID]
	if m == nil {
		return nil
	}
	delete(t.streams, e.Pub.ID)
	m.stream = stream{}
	if m == t.me {
		if t.publisher.pub == e.Pub.ID {
			t.publisher.revoked()
		}
		return nil
	}
	if m.extra() {
		return t.farewell(m)
	}
	if r := t.receivers[m.id()]; r != nil {
		r.exchange.drop()
		r.close()
	}
	t.touch(m)
	return nil
}

func (t *seat) talking(_ context.Context, e bridge.Talking) error {
	m := t.people[e.ID]
	if m == nil {
		return nil
	}
	m.talking = e.On
	if !e.On {
		return t.mediaEvent(m, "stop_speaking")
	}
	t.room.Speaker = e.ID
	if m != t.me && !m.told.audio {
		return nil // the message that there is sound says it, too
	}
	return t.mediaEvent(m, "start_speaking")
}

// mediaEvent sends a MEDIA_event (PROTOCOL.md 5.8).
func (t *seat) mediaEvent(m *member, what string) error {
	if m.unnamed != nil {
		return nil // its introduction will have the current state
	}
	return t.s.say("MEDIA_event", &mediaEvent{Member: m.ref(), Event: what})
}

func (t *seat) peerChanged(ctx context.Context, e bridge.PeerChanged) error {
	if p := t.peers[e.Peer]; p != nil {
		return p.changed(ctx, e.Peer, e.State)
	}
	return nil
}

func (t *seat) peerTrack(ctx context.Context, e bridge.PeerTrack) error {
	if p := t.peers[e.Peer]; p != nil {
		return p.track(ctx, e)
	}
	return nil
}

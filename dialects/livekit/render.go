package livekit

import (
	"context"
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects"
)

// renderers has the events that a seat acts on. README.md lists the others.
var renderers = dialects.NewRenderers(
	dialects.On((*seat).roomChanged),
	dialects.On((*seat).recording),
	dialects.On((*seat).ended),
	dialects.On((*seat).relocated),
	dialects.On((*seat).kicked),
	dialects.On((*seat).joined),
	dialects.On((*seat).left),
	dialects.On((*seat).knocked),
	dialects.On((*seat).admitted),
	dialects.On((*seat).entered),
	dialects.On((*seat).changed),
	dialects.On((*seat).published),
	dialects.On((*seat).republished),
	dialects.On((*seat).unpublished),
	dialects.On((*seat).talks),
	dialects.On((*seat).rated),
	dialects.On((*seat).muteAsked),
	dialects.On((*seat).saidBy),
	dialects.On((*seat).told),
	dialects.On((*seat).peerChanged),
	dialects.On((*seat).peerNegotiate),
	dialects.On((*seat).peerStarved),
	dialects.On((*seat).peerChannel),
	dialects.On((*seat).peerMessage),
)

// event renders a room event for the client.
func (t *seat) event(ctx context.Context, e bridge.Event) error { return renderers.Render(ctx, t, e) }

func (t *seat) roomChanged(_ context.Context, e bridge.RoomChanged) error {
	before := t.room
	t.room = e.Room
	if before.About == e.Room.About && before.Max == e.Room.Max {
		return nil
	}
	return t.tellRoom()
}

func (t *seat) recording(_ context.Context, e bridge.Recording) error {
	t.room.Recording = e.On
	return t.tellRoom()
}

// ended: the room is gone, or its node is; then the client comes anew.
func (t *seat) ended(_ context.Context, e bridge.Ended) error {
	switch e.Reason {
	case bridge.ByShutdown, bridge.ByMove:
		return t.s.dismiss(livekit.DisconnectReason_SERVER_SHUTDOWN, livekit.LeaveRequest_RECONNECT)
	case bridge.Unused:
		return t.s.dismiss(livekit.DisconnectReason_ROOM_CLOSED, livekit.LeaveRequest_DISCONNECT)
	}
	return t.s.dismiss(livekit.DisconnectReason_ROOM_DELETED, livekit.LeaveRequest_DISCONNECT)
}

// relocated: the newcomer wins. Told to come back, both would throw each other out for ever
// (PROTOCOL.md 19).
func (t *seat) relocated(_ context.Context, e bridge.Relocated) error {
	if e.Node != "" {
		return t.s.dismiss(livekit.DisconnectReason_SERVER_SHUTDOWN, livekit.LeaveRequest_RECONNECT)
	}
	return t.s.dismiss(livekit.DisconnectReason_DUPLICATE_IDENTITY, livekit.LeaveRequest_DISCONNECT)
}

func (t *seat) kicked(context.Context, bridge.Kicked) error {
	return t.s.dismiss(livekit.DisconnectReason_PARTICIPANT_REMOVED, livekit.LeaveRequest_DISCONNECT)
}

// nameTime is how long somebody may take to say a name: in some dialects people do so after
// they have come in.
const nameTime = 1500 * time.Millisecond

func (t *seat) joined(_ context.Context, e bridge.Joined) error {
	if !t.sees(e.P) {
		return nil
	}
	m := &member{}
	m.take(e.P)
	t.members[e.P.ID] = m
	if e.P.Name == "" && e.P.Dialect != Name {
		m.naming = t.s.c.After(nameTime, func(ctx context.Context) error { return t.introduce(ctx, m) })
		return nil
	}
	return t.update(t.info(m))
}

// introduce tells of a member who was kept back, and takes what it sends.
func (t *seat) introduce(ctx context.Context, m *member) error {
	if m.naming == nil {
		return nil
	}
	m.naming()
	m.naming = nil
	if err := t.update(t.info(m)); err != nil {
		return err
	}
	return t.down.reviewAll(ctx)
}

func (t *seat) left(_ context.Context, e bridge.Left) error {
	m := t.members[e.P.ID]
	if m == nil || m == t.me {
		return nil
	}
	delete(t.members, e.P.ID)
	if m.held() {
		m.naming()
		return nil
	}
	if err := t.tellTalking(m, false); err != nil { // or else clients keep it among the speakers
		return err
	}
	return t.update(t.gone(m, e.Reason))
}

// knocked: who is put back into the waiting room has to come anew, without anybody.
func (t *seat) knocked(_ context.Context, e bridge.Knocked) error {
	if e.P.ID != t.self.ID || t.waiting {
		return nil
	}
	return t.s.dismiss(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
}

func (t *seat) admitted(ctx context.Context, _ bridge.Admitted) error {
	err := t.session.Do(ctx, bridge.Enter{})
	if err == nil || bridge.CodeOf(err) == bridge.Forbidden {
		return nil // Entered comes; or the moderator thought better of it
	}
	return t.s.dismiss(livekit.DisconnectReason_JOIN_FAILURE, livekit.LeaveRequest_DISCONNECT)
}

// entered tells one who has waited who is here.
func (t *seat) entered(ctx context.Context, e bridge.Entered) error {
	t.waiting = false
	t.look(e.At)
	t.data.remember(ctx, e.At.Chat)
	var all []*livekit.ParticipantInfo
	for _, m := range t.members {
		all = append(all, t.info(m))
	}
	if err := t.update(all...); err != nil {
		return err
	}
	if err := t.tellTalkers(e.At); err != nil {
		return err
	}
	if err := t.tellRoom(); err != nil {
		return err
	}
	return t.down.reviewAll(ctx)
}

func (t *seat) changed(ctx context.Context, e bridge.Changed) error {
	m := t.members[e.P.ID]
	if m == nil {
		return nil
	}
	before := m.is
	m.take(e.P)
	if m.held() {
		if e.P.Name == "" {
			return nil
		}
		return t.introduce(ctx, m)
	}
	if m.is == before {
		return nil // away, and such
	}
	if err := t.update(t.info(m)); err != nil {
		return err
	}
	if m != t.me {
		if m.who().only == before.Value().only {
			return nil
		}
		return t.allowance(ctx, m)
	}
	could := t.self.Can
	t.self = e.P
	if err := t.up.revokeForbidden(ctx); err != nil {
		return err
	}
	if could != e.P.Can {
		if err := t.down.reviewAll(ctx); err != nil {
			return err
		}
	}
	return t.refresh(ctx)
}

func (t *seat) published(ctx context.Context, e bridge.Published) error {
	return t.shown(ctx, e.Pub, false)
}

func (t *seat) republished(ctx context.Context, e bridge.PublicationChanged) error {
	return t.shown(ctx, e.Pub, e.By != t.self.ID)
}

// shown tells what somebody sends. The client must know of a track before it comes
// (PROTOCOL.md 7). others says that somebody else has changed it than its owner.
func (t *seat) shown(ctx context.Context, pub bridge.Publication, others bool) error {
	m := t.members[pub.Owner]
	if m == nil {
		return nil
	}
	if i := slices.IndexFunc(m.pubs, func(p bridge.Publication) bool { return p.ID == pub.ID }); i >= 0 {
		m.pubs[i] = pub
	} else {
		m.pubs = append(m.pubs, pub)
	}
	if m == t.me {
		if err := t.up.settle(pub, others); err != nil {
			return err
		}
	}
	if m.held() {
		return nil // it is told with its name
	}
	if err := t.update(t.info(m)); err != nil || m == t.me {
		return err
	}
	return t.down.review(ctx, pub)
}

func (t *seat) unpublished(ctx context.Context, e bridge.Unpublished) error {
	m := t.members[e.Pub.Owner]
	if m == nil {
		return nil
	}
	m.pubs = slices.DeleteFunc(m.pubs, func(p bridge.Publication) bool { return p.ID == e.Pub.ID })
	e.Pub.Audio, e.Pub.Video = bridge.Absent, bridge.Absent
	if m == t.me {
		if err := t.up.over(e.Pub.ID); err != nil {
			return err
		}
	}
	if m.held() {
		return nil
	}
	if err := t.update(t.info(m)); err != nil || m == t.me {
		return err
	}
	return t.down.review(ctx, e.Pub)
}

// talks tells who speaks. How loud is not known here.
func (t *seat) talks(_ context.Context, e bridge.Talking) error {
	m := t.members[e.ID]
	if m == nil || m.held() {
		return nil
	}
	return t.tellTalking(m, e.On)
}

// tellTalking tells whether a member speaks, unless the client knows.
func (t *seat) tellTalking(m *member, on bool) error {
	if m.talks == on {
		return nil
	}
	return t.tellSpeakers(m.speaks(on))
}

// tellTalkers tells a client that has come, or come back, who speaks. It repeats what was told of
// the others, which may have been lost with a connection.
func (t *seat) tellTalkers(at bridge.Snapshot) error {
	var all []*livekit.SpeakerInfo
	for _, p := range append([]bridge.Participant{at.Self}, at.Participants...) {
		if m := t.members[p.ID]; m != nil && (p.Talking || m.talked) {
			all = append(all, m.speaks(p.Talking))
		}
	}
	if len(all) == 0 {
		return nil
	}
	return t.tellSpeakers(all...)
}

// speaks returns what tells a client whether the member speaks, and takes it for told.
func (m *member) speaks(on bool) *livekit.SpeakerInfo {
	m.talks, m.talked = on, true
	s := &livekit.SpeakerInfo{Sid: m.who().sid, Active: on}
	if on {
		s.Level = 0.5
	}
	return s
}

func (t *seat) tellSpeakers(all ...*livekit.SpeakerInfo) error {
	return t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_SpeakersChanged{
		SpeakersChanged: &livekit.SpeakersChanged{Speakers: all},
	}})
}

// muteAsked has the client mute itself: it obeys.
func (t *seat) muteAsked(_ context.Context, e bridge.MuteAsked) error {
	for _, one := range t.up.tracks {
		if one.is == e.Track && one.of.src == bridge.Camera && !one.info.Muted {
			if err := t.muteClient(one.info.Sid); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *seat) muteClient(sid string) error {
	return t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Mute{Mute: &livekit.MuteTrackRequest{Sid: sid, Muted: true}}})
}

package livekit

import (
	"context"
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects"
)

// renderers maps room events to their handlers. TestEveryEvent lists the events that are ignored.
var renderers = dialects.NewRenderers(
	dialects.On((*membership).onRoomChanged),
	dialects.On((*membership).onRecording),
	dialects.On((*membership).onEnded),
	dialects.On((*membership).onRelocated),
	dialects.On((*membership).onKicked),
	dialects.On((*membership).onJoined),
	dialects.On((*membership).onLeft),
	dialects.On((*membership).onKnocked),
	dialects.On((*membership).onAdmitted),
	dialects.On((*membership).onEntered),
	dialects.On((*membership).onSessionMoved),
	dialects.On((*membership).onChanged),
	dialects.On((*membership).onPublished),
	dialects.On((*membership).onPublicationChanged),
	dialects.On((*membership).onUnpublished),
	dialects.On((*membership).onWanted),
	dialects.On((*membership).onTalking),
	dialects.On((*membership).onQuality),
	dialects.On((*membership).onMuteAsked),
	dialects.On((*membership).onUnplayable),
	dialects.On((*membership).onSaid),
	dialects.On((*membership).onData),
	dialects.On((*membership).onPeerChanged),
	dialects.On((*membership).onPeerNegotiate),
	dialects.On((*membership).onPeerStarved),
	dialects.On((*membership).onPeerChannel),
	dialects.On((*membership).onPeerMessage),
)

// onEvent translates a room event for the client.
func (t *membership) onEvent(ctx context.Context, e bridge.Event) error {
	if err := renderers.Render(ctx, t, e); err != nil {
		return err
	}
	return t.notices.Observe(ctx, e)
}

func (t *membership) onRoomChanged(_ context.Context, e bridge.RoomChanged) error {
	before := t.room
	t.room = e.Room
	if before.About == e.Room.About && before.Max == e.Room.Max {
		return nil
	}
	return t.sendRoomUpdate()
}

func (t *membership) onRecording(_ context.Context, e bridge.Recording) error {
	t.room.Recording = e.On
	return t.sendRoomUpdate()
}

// onEnded disconnects the client when the room ends. If only the room's node is going away, the client is asked to
// reconnect.
func (t *membership) onEnded(_ context.Context, e bridge.Ended) error {
	switch e.Reason {
	case bridge.ByShutdown, bridge.ByMove:
		return t.s.disconnect(livekit.DisconnectReason_SERVER_SHUTDOWN, livekit.LeaveRequest_RECONNECT)
	case bridge.Unused:
		return t.s.disconnect(livekit.DisconnectReason_ROOM_CLOSED, livekit.LeaveRequest_DISCONNECT)
	}
	return t.s.disconnect(livekit.DisconnectReason_ROOM_DELETED, livekit.LeaveRequest_DISCONNECT)
}

// onRelocated disconnects a client whose session has moved. After a duplicate identity the old client must not
// reconnect, or the two would replace each other forever (PROTOCOL.md 19).
func (t *membership) onRelocated(_ context.Context, e bridge.Relocated) error {
	if e.Node != "" {
		return t.s.disconnect(livekit.DisconnectReason_SERVER_SHUTDOWN, livekit.LeaveRequest_RECONNECT)
	}
	return t.s.disconnect(livekit.DisconnectReason_DUPLICATE_IDENTITY, livekit.LeaveRequest_DISCONNECT)
}

func (t *membership) onKicked(context.Context, bridge.Kicked) error {
	return t.s.disconnect(livekit.DisconnectReason_PARTICIPANT_REMOVED, livekit.LeaveRequest_DISCONNECT)
}

// nameTime is how long the announcement of a nameless participant is delayed. In some dialects, clients set their
// name after they have joined.
const nameTime = 1500 * time.Millisecond

func (t *membership) onJoined(_ context.Context, e bridge.Joined) error {
	if !t.isVisible(e.P) {
		return nil
	}
	t.data.announcedEncrypted = false
	m := &member{}
	m.update(e.P)
	t.members[e.P.ID] = m
	if e.P.Name == "" && e.P.Dialect != Name {
		m.cancelDelay = t.s.c.After(nameTime, func(ctx context.Context) error { return t.announceDelayed(ctx, m) })
		return nil
	}
	return t.sendUpdate(t.nextInfo(m))
}

// announceDelayed announces a member whose announcement was delayed, and subscribes to its tracks.
func (t *membership) announceDelayed(ctx context.Context, m *member) error {
	if m.cancelDelay == nil {
		return nil
	}
	m.cancelDelay()
	m.cancelDelay = nil
	if err := t.sendUpdate(t.nextInfo(m)); err != nil {
		return err
	}
	return t.down.reconcileAll(ctx)
}

func (t *membership) onLeft(_ context.Context, e bridge.Left) error {
	m := t.members[e.P.ID]
	if m == nil || m == t.me {
		return nil
	}
	delete(t.members, e.P.ID)
	if m.unannounced() {
		m.cancelDelay()
		return nil
	}
	if err := t.sendTalking(m, false); err != nil { // otherwise clients keep it in their list of active speakers
		return err
	}
	return t.sendUpdate(t.disconnectedInfo(m, e.Reason))
}

// onKnocked makes a client that was sent back to the waiting room reconnect, so that it sees an empty room.
func (t *membership) onKnocked(_ context.Context, e bridge.Knocked) error {
	if e.P.ID != t.self.ID || t.waiting {
		return nil
	}
	return t.s.disconnect(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
}

func (t *membership) onAdmitted(ctx context.Context, _ bridge.Admitted) error {
	err := t.session.Do(ctx, bridge.Enter{})
	if err == nil || bridge.CodeOf(err) == bridge.Forbidden {
		return nil // Entered follows, unless the moderator has withdrawn the admission
	}
	return t.s.disconnect(livekit.DisconnectReason_JOIN_FAILURE, livekit.LeaveRequest_DISCONNECT)
}

// onEntered sends the room's state to a client that was admitted from the waiting room.
func (t *membership) onEntered(ctx context.Context, e bridge.Entered) error {
	t.waiting = false
	t.loadSnapshot(e.At)
	t.data.sendHistory(ctx, e.At.Chat)
	var all []*livekit.ParticipantInfo
	for _, m := range t.members {
		all = append(all, t.nextInfo(m))
	}
	if err := t.sendUpdate(all...); err != nil {
		return err
	}
	if err := t.sendAllQualities(); err != nil {
		return err
	}
	if err := t.sendActiveSpeakers(e.At); err != nil {
		return err
	}
	if err := t.sendRoomUpdate(); err != nil {
		return err
	}
	return t.down.reconcileAll(ctx)
}

func (t *membership) onChanged(ctx context.Context, e bridge.Changed) error {
	m := t.members[e.P.ID]
	if m == nil {
		return nil
	}
	before := m.handle
	m.update(e.P)
	if m.unannounced() {
		if e.P.Name == "" {
			return nil
		}
		return t.announceDelayed(ctx, m)
	}
	if m.handle == before {
		return nil // nothing that clients see has changed (Away, for example)
	}
	if err := t.sendUpdate(t.nextInfo(m)); err != nil {
		return err
	}
	if m != t.me {
		if m.view().only == before.Value().only {
			return nil
		}
		return t.sendSubscriptionPermissions(ctx, m)
	}
	could := t.self.Can
	t.self = e.P
	if err := t.up.revokeForbidden(ctx); err != nil {
		return err
	}
	if could != e.P.Can {
		if err := t.down.reconcileAll(ctx); err != nil {
			return err
		}
	}
	return t.refreshToken(ctx)
}

func (t *membership) onPublished(ctx context.Context, e bridge.Published) error {
	return t.updatePublication(ctx, e.Pub, false)
}

func (t *membership) onPublicationChanged(ctx context.Context, e bridge.PublicationChanged) error {
	return t.updatePublication(ctx, e.Pub, e.By != t.self.ID)
}

// updatePublication sends a participant update for a publication, and then subscribes: the client must know a
// track before its SDP arrives (PROTOCOL.md 7). others is true if a participant other than the owner made the
// change.
func (t *membership) updatePublication(ctx context.Context, pub bridge.Publication, others bool) error {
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
		if err := t.up.syncMute(pub, others); err != nil {
			return err
		}
	}
	if m.unannounced() {
		return nil // announceDelayed sends the tracks later
	}
	if err := t.sendUpdate(t.nextInfo(m)); err != nil || m == t.me {
		return err
	}
	return t.down.reconcile(ctx, pub)
}

func (t *membership) onUnpublished(ctx context.Context, e bridge.Unpublished) error {
	m := t.members[e.Pub.Owner]
	if m == nil {
		return nil
	}
	m.pubs = slices.DeleteFunc(m.pubs, func(p bridge.Publication) bool { return p.ID == e.Pub.ID })
	e.Pub.Audio, e.Pub.Video = bridge.Absent, bridge.Absent
	if m == t.me {
		if err := t.up.onUnpublished(e.Pub.ID); err != nil {
			return err
		}
	}
	if m.unannounced() {
		return nil
	}
	if err := t.sendUpdate(t.nextInfo(m)); err != nil || m == t.me {
		return err
	}
	return t.down.reconcile(ctx, e.Pub)
}

// onTalking reports a change of the active speakers. The audio level is not known here.
func (t *membership) onTalking(_ context.Context, e bridge.Talking) error {
	m := t.members[e.ID]
	if m == nil || m.unannounced() {
		return nil
	}
	return t.sendTalking(m, e.On)
}

// sendTalking reports whether a member is speaking, if that has changed.
func (t *membership) sendTalking(m *member, on bool) error {
	if m.talks == on {
		return nil
	}
	return t.sendSpeakersChanged(m.speakerInfo(on))
}

// sendActiveSpeakers sends the active speakers after a join or resume. It also repeats the state of earlier
// speakers, because those updates may have been lost with the old connection.
func (t *membership) sendActiveSpeakers(at bridge.Snapshot) error {
	var all []*livekit.SpeakerInfo
	for _, p := range append([]bridge.Participant{at.Self}, at.Participants...) {
		if m := t.members[p.ID]; m != nil && (p.Talking || m.talked) {
			all = append(all, m.speakerInfo(p.Talking))
		}
	}
	if len(all) == 0 {
		return nil
	}
	return t.sendSpeakersChanged(all...)
}

// speakerInfo returns the member's SpeakerInfo, and records it as sent.
func (m *member) speakerInfo(on bool) *livekit.SpeakerInfo {
	m.talks, m.talked = on, true
	s := &livekit.SpeakerInfo{Sid: m.view().sid, Active: on}
	if on {
		s.Level = 0.5
	}
	return s
}

func (t *membership) sendSpeakersChanged(all ...*livekit.SpeakerInfo) error {
	return t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_SpeakersChanged{
		SpeakersChanged: &livekit.SpeakersChanged{Speakers: all},
	}})
}

// onMuteAsked sends mute messages for the matching tracks. LiveKit clients obey them without asking the user.
func (t *membership) onMuteAsked(_ context.Context, e bridge.MuteAsked) error {
	for _, one := range t.up.tracks {
		if one.kind == e.Track && one.pub.src == bridge.Camera && !one.info.Muted {
			if err := t.muteClient(one.info.Sid); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *membership) muteClient(sid string) error {
	return t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Mute{Mute: &livekit.MuteTrackRequest{Sid: sid, Muted: true}}})
}

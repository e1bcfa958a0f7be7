package livekit

import (
	"context"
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
	dialects.On((*membership).onCaption),
	dialects.On((*membership).onData),
	dialects.On((*membership).onPeerChanged),
	dialects.On((*membership).onPeerCandidate),
	dialects.On((*membership).onPeerPath),
	dialects.On((*membership).onPeerNegotiate),
	dialects.On((*membership).onPeerStarved),
	dialects.On((*membership).onPeerChannel),
	dialects.On((*membership).onPeerMessage),
)

// onEvent translates a room event for the client.
func (ms *membership) onEvent(ctx context.Context, e bridge.Event) error {
	if err := renderers.Render(ctx, ms, e); err != nil {
		return err
	}
	ms.scheduleRecount(e)
	if ms.isCompanion() {
		return nil
	}
	if ms.dataTracks.isAffectedBy(e) {
		if err := ms.reconcileDataTracks(ctx); err != nil {
			return err
		}
	}
	if err := ms.notifyFederation(ctx, e); err != nil {
		return err
	}
	return ms.notices.Observe(ctx, e)
}

func (ms *membership) onRoomChanged(ctx context.Context, e bridge.RoomChanged) error {
	before, wasRevoked := ms.room, ms.revokesMicrophone(ms.self)
	ms.room = e.Room
	if ms.revokesMicrophone(ms.self) != wasRevoked {
		if err := ms.onChanged(ctx, bridge.Changed{P: ms.self}); err != nil {
			return err
		}
	}
	sameGuard := !ms.knowsExtensions() || before.IsGuarded() == e.Room.IsGuarded()
	sameInfo := before.About == e.Room.About && before.Max == e.Room.Max && before.RemoteRecording == e.Room.RemoteRecording
	sameSubjects := !ms.wantsSubjects() || before.Subjects == e.Room.Subjects
	sameStream := !ms.isFederation() || before.IsRecorded() == e.Room.IsRecorded() && ms.describeStream(before) == ms.describeStream(e.Room)
	if sameGuard && sameInfo && sameSubjects && sameStream {
		return nil
	}
	return ms.sendRoomUpdate()
}

func (ms *membership) onRecording(_ context.Context, e bridge.Recording) error {
	ms.room.Recording = e.On
	return ms.sendRoomUpdate()
}

// onEnded disconnects the client when the room ends. If only the room's node is going away, the client is asked to
// reconnect.
func (ms *membership) onEnded(_ context.Context, e bridge.Ended) error {
	if ms.isCompanion() && e.Reason == bridge.ByMove { // OpenTalk then requests a new token
		return ms.handler.disconnect(livekit.DisconnectReason_MIGRATION, livekit.LeaveRequest_DISCONNECT)
	}
	switch e.Reason {
	case bridge.ByShutdown, bridge.ByMove:
		return ms.handler.disconnect(livekit.DisconnectReason_SERVER_SHUTDOWN, livekit.LeaveRequest_RECONNECT)
	case bridge.Unused:
		return ms.handler.disconnect(livekit.DisconnectReason_ROOM_CLOSED, livekit.LeaveRequest_DISCONNECT)
	}
	return ms.handler.disconnect(livekit.DisconnectReason_ROOM_DELETED, livekit.LeaveRequest_DISCONNECT)
}

// onRelocated disconnects a client whose session has moved. After a duplicate identity the old client must not
// reconnect, or the two would replace each other forever (PROTOCOL.md 19).
func (ms *membership) onRelocated(_ context.Context, e bridge.Relocated) error {
	if e.Node != "" || ms.isCompanion() {
		return ms.handler.disconnect(livekit.DisconnectReason_SERVER_SHUTDOWN, livekit.LeaveRequest_RECONNECT)
	}
	return ms.handler.disconnect(livekit.DisconnectReason_DUPLICATE_IDENTITY, livekit.LeaveRequest_DISCONNECT)
}

func (ms *membership) onKicked(_ context.Context, e bridge.Kicked) error {
	return ms.handler.disconnect(ms.kickReason(e), livekit.LeaveRequest_DISCONNECT)
}

// nameTime is how long the announcement of a nameless participant is delayed. In some dialects, clients set their
// name after they have joined.
const nameTime = 1500 * time.Millisecond

func (ms *membership) onJoined(_ context.Context, e bridge.Joined) error {
	if !ms.isVisible(e.P) {
		return nil
	}
	ms.data.announcedEncrypted = false
	m := ms.members.Add(e.P.ID, member{})
	ms.updateMember(m, e.P)
	if e.P.Name == "" && e.P.Dialect != Name {
		m.cancelDelay = ms.handler.conn.After(nameTime, func(ctx context.Context) error { return ms.announceDelayed(ctx, m) })
		return nil
	}
	return ms.sendMember(m)
}

// announceDelayed announces a member whose announcement was delayed, and subscribes to its tracks.
func (ms *membership) announceDelayed(ctx context.Context, m *member) error {
	if m.cancelDelay == nil || ms.members.Get(m.view().id) != m { // a snapshot may have replaced it
		return nil
	}
	m.cancelDelay()
	m.cancelDelay = nil
	if err := ms.sendMember(m); err != nil {
		return err
	}
	return ms.down.reconcileAll(ctx)
}

func (ms *membership) onLeft(_ context.Context, e bridge.Left) error {
	shared := ms.members.Get(e.P.ID)
	if shared == nil || shared == ms.me {
		return nil
	}
	m, why, sharesFrame := *shared, leaveReason(e), ms.sharesFrame(shared)
	ms.members.Delete(e.P.ID)
	ms.lastDeparture = time.Now()
	if m.unannounced() {
		m.cancelDelay()
		return nil
	}
	if err := ms.handler.sendTalking(&m, false); err != nil { // otherwise clients keep it in their list of active speakers
		return err
	}
	if !sharesFrame {
		return ms.sendUpdate(ms.disconnectedInfo(&m, why))
	}
	type departure struct {
		member *member
		why    livekit.DisconnectReason
	}
	ms.goneVersion = max(ms.goneVersion, m.version+1)
	return ms.sendShared(departure{shared, why}, func() *livekit.SignalResponse { return newUpdate(ms.disconnectedInfo(&m, why)) })
}

// onKnocked makes a client that was sent back to the waiting room reconnect, so that it sees an empty room.
func (ms *membership) onKnocked(_ context.Context, e bridge.Knocked) error {
	if e.P.ID != ms.self.ID || ms.waiting {
		return nil
	}
	return ms.handler.disconnect(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
}

func (ms *membership) onAdmitted(ctx context.Context, _ bridge.Admitted) error {
	if ms.session.Enter(ctx) == nil {
		return nil
	}
	return ms.handler.disconnect(livekit.DisconnectReason_JOIN_FAILURE, livekit.LeaveRequest_DISCONNECT)
}

// onEntered sends the room's state to a client that was admitted from the waiting room.
func (ms *membership) onEntered(ctx context.Context, e bridge.Entered) error {
	return ms.replaceView(ctx, e.At)
}

func (ms *membership) onChanged(ctx context.Context, e bridge.Changed) error {
	m := ms.members.Edit(e.P.ID)
	if m == nil {
		return nil
	}
	if m == ms.me {
		ms.self.Consent, ms.self.Proven = e.P.Consent, e.P.Proven // not part of the view that is compared below
	}
	before := m.handle
	ms.updateMember(m, e.P)
	if m.unannounced() {
		if e.P.Name == "" {
			return nil
		}
		return ms.announceDelayed(ctx, m)
	}
	if m.handle == before {
		ms.shareMember(m)
		return nil // nothing that clients see has changed (Away, for example)
	}
	if err := ms.sendMember(m); err != nil {
		return err
	}
	if m != ms.me {
		if m.view().only == before.Value().only {
			return nil
		}
		return ms.offerTracks(ctx, m, m.pubs...)
	}
	could := ms.self.Can
	ms.self = e.P
	if err := ms.up.revokeForbidden(ctx); err != nil {
		return err
	}
	if could != e.P.Can {
		if err := ms.down.reconcileAll(ctx); err != nil {
			return err
		}
	}
	return ms.refreshToken(ctx)
}

func (ms *membership) onPublished(ctx context.Context, e bridge.Published) error {
	return ms.updatePublication(ctx, e.Pub, false)
}

func (ms *membership) onPublicationChanged(ctx context.Context, e bridge.PublicationChanged) error {
	return ms.updatePublication(ctx, e.Pub, e.By != ms.self.ID)
}

// updatePublication sends a participant update for a publication, and then subscribes: the client must know a
// track before its SDP arrives (PROTOCOL.md 7). others is true if a participant other than the owner made the
// change.
func (ms *membership) updatePublication(ctx context.Context, pub bridge.Publication, others bool) error {
	m := ms.members.Edit(pub.Owner)
	if m == nil {
		return nil
	}
	if was := m.findPublication(pub.ID); was.ID == pub.ID {
		ms.down.endTracks(was, pub)
	}
	m.pubs = bridge.WithPublication(m.pubs, pub)
	if m == ms.me {
		if err := ms.up.syncMute(pub, others); err != nil {
			return err
		}
	}
	if m.unannounced() {
		return nil // announceDelayed sends the tracks later
	}
	if err := ms.sendMember(m); err != nil || m == ms.me {
		return err
	}
	return ms.offerTracks(ctx, m, pub)
}

// offerTracks applies a member's subscription permissions and the client's subscriptions to publications.
func (ms *membership) offerTracks(ctx context.Context, m *member, pubs ...bridge.Publication) error {
	if err := ms.sendSubscriptionPermissions(m, pubs...); err != nil {
		return err
	}
	for _, pub := range pubs {
		if err := ms.down.reconcile(ctx, pub); err != nil {
			return err
		}
	}
	return nil
}

func (ms *membership) onUnpublished(_ context.Context, e bridge.Unpublished) error {
	m := ms.members.Edit(e.Pub.Owner)
	if m == nil {
		return nil
	}
	ms.down.endTracks(m.findPublication(e.Pub.ID), bridge.Publication{})
	m.pubs = bridge.WithoutPublication(m.pubs, e.Pub.ID)
	if m == ms.me {
		if err := ms.up.onUnpublished(e.Pub.ID); err != nil {
			return err
		}
	}
	if m.unannounced() {
		return nil
	}
	return ms.sendMember(m)
}

// onTalking reports a change of the active speakers. The audio level is not known here.
func (ms *membership) onTalking(_ context.Context, e bridge.Talking) error {
	m := ms.members.Edit(e.ID)
	if m == nil || m.unannounced() {
		return nil
	}
	defer ms.shareMember(m)
	return ms.handler.sendTalking(m, e.On)
}

// sendTalking reports whether a member is speaking, if that has changed.
func (h *connHandler) sendTalking(m *member, on bool) error {
	if m.talks == on {
		return nil
	}
	return h.sendSpeakersChanged(m.speakerInfo(on))
}

// sendActiveSpeakers sends the active speakers after a join or resume. It also repeats the state of earlier
// speakers, because those updates may have been lost with the old connection.
func (ms *membership) sendActiveSpeakers(at bridge.Snapshot) error {
	var all []*livekit.SpeakerInfo
	add := func(p *bridge.Participant) {
		if m := ms.members.Get(p.ID); m != nil && (p.Talking || m.talked) {
			m = ms.members.Edit(p.ID)
			all = append(all, m.speakerInfo(p.Talking))
			ms.shareMember(m)
		}
	}
	add(&at.Self)
	for i := range at.Participants {
		add(&at.Participants[i])
	}
	if len(all) == 0 {
		return nil
	}
	return ms.handler.sendSpeakersChanged(all...)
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

func (h *connHandler) sendSpeakersChanged(all ...*livekit.SpeakerInfo) error {
	return h.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_SpeakersChanged{
		SpeakersChanged: &livekit.SpeakersChanged{Speakers: all},
	}})
}

// onMuteAsked sends mute messages for the matching tracks. LiveKit clients obey them without asking the user.
func (ms *membership) onMuteAsked(_ context.Context, e bridge.MuteAsked) error {
	if e.Repeated {
		ms.up.repeatMute(e)
		return nil
	}
	for _, one := range ms.up.tracks {
		if one.kind == e.Track && one.pub.src == bridge.Camera && !one.info.Muted {
			if err := ms.up.muteClient(one); err != nil {
				return err
			}
		}
	}
	return nil
}

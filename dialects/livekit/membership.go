package livekit

import (
	"context"
	"log/slog"
	"strings"
	"time"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/livekit/internal/api"
	"dragoman/dialects/notice"
)

// membership is one client's participation in a room. It outlives the connection for keepTime, so that the client
// can resume.
type membership struct {
	handler     *connHandler
	session     *bridge.Session
	room        bridge.Info
	self        bridge.Participant
	me          *member
	members     *bridge.Roster[bridge.ParticipantID, member] // includes the client itself
	waiting     bool                                         // in the waiting room
	up          uplink
	down        downlink
	data        dataChannels
	dataTracks  dataTracks
	blobs       blobs
	transcriber transcriber
	simulated   simulation
	silence     siteSilence
	renewal     func() // cancels the next token refresh; nil if none is scheduled
	tokenParts  tokenParts

	joinOffer   *livekit.SessionDescription // not answered yet; see handleJoinOffer
	hold        *reconnectHold              // nil unless the client has just reconnected
	subscribers *subscribers                // nil: every participant may receive the client's tracks

	notices       notice.Feed
	counts        roomCounts
	joined        time.Time // the meeting; self.Joined changes with the breakout room
	lastDeparture time.Time // of another member
	goneVersion   uint32    // the highest version of a member that has left
	resumed       time.Time // when the client last resumed, or was asked to
}

func (ms *membership) log() *slog.Logger { return ms.handler.conn.Log }

func newMembership(h *connHandler) *membership {
	ms := &membership{handler: h, session: h.session, tokenParts: tokenParts{}}
	ms.up.membership, ms.down.membership, ms.data.membership = ms, ms, ms
	ms.transcriber.membership = ms
	ms.down.init()
	ms.data.attach()
	return ms
}

// Values for the join response.
const (
	pingInterval = 5  // seconds
	pingTimeout  = 15 // seconds
)

func (h *connHandler) iceServers() (all []*livekit.ICEServer) {
	if h.conn.Env.ICE == nil {
		return nil
	}
	for _, s := range h.conn.Env.ICE() {
		all = append(all, &livekit.ICEServer{Urls: s.URLs, Username: s.Username, Credential: s.Credential})
	}
	return all
}

// sendJoin sends the join response and the messages that follow it (PROTOCOL.md 5). A client in the waiting room
// sees an empty room.
func (ms *membership) sendJoin(ctx context.Context) error {
	at := ms.session.At
	ms.joined = at.Self.Joined
	ms.loadSnapshot(at)
	ms.handler.conn.Log = ms.log().With("room", at.Room.ID, "participant", at.Self.ID)
	if ms.isCompanion() {
		ms.log().Info("media connection opened")
	} else {
		ms.log().Info("joined")
	}
	j := &livekit.JoinResponse{
		Room: ms.roomInfo(), Participant: ms.nextInfo(ms.me), ServerInfo: ms.serverInfo(), ServerVersion: api.ServerInfo().Version, IceServers: ms.handler.iceServers(),
		PingInterval: pingInterval, PingTimeout: pingTimeout, FastPublish: true, SubscriberPrimary: !ms.handler.single,
		EnabledPublishCodecs: ms.up.enabledPublishCodecs(), ClientConfiguration: ms.handler.server.forcedRelays.takeConfiguration(ms.self.ID),
		OtherParticipants: ms.otherInfos(),
	}
	ms.data.sendHistory(ctx, at.Chat) // first, because the client may resume after a failed write
	ms.clearStaleHand(ctx)
	if err := ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Join{Join: j}}); err != nil {
		return err
	}
	ms.holdAfterReconnect(at)
	ms.expectFirstOffer()
	if err := ms.reconcile(ctx, at, nil); err != nil {
		return err
	}
	for _, q := range ms.handler.initialRequest.GetAddTrackRequests() {
		if err := ms.onAddTrack(ctx, q); err != nil {
			return err
		}
	}
	if q := ms.handler.initialRequest.GetPublisherOffer(); q.GetSdp() != "" {
		return ms.handleJoinOffer(ctx, q)
	}
	return nil
}

// signToken returns a token with the client's current room, name, metadata and grants.
func (ms *membership) signToken(ctx context.Context) (string, error) {
	if ms.isCompanion() {
		return ms.handler.server.signCompanionToken(companionClaims{CompanionOptions: ms.handler.companionOptions, Ticket: *ms.handler.ticket, Refreshed: true})
	}
	grant := ms.handler.Video.Clone()
	view := ms.me.view()
	view.can |= ms.session.WithheldPermissions()
	p := view.permission()
	p.Hidden = grant.Hidden != ms.me.invertsHidden() // a recorder is hidden without this grant
	grant.UpdateFromPermission(p)
	grant.RoomAdmin = grant.RoomAdmin && ms.self.Role == bridge.Moderator
	return ms.signBounded(ctx, ms.handler.currentGrants(ms.me, grant, ms.isFederation()))
}

// refreshToken sends the client a token for use in reconnects, and schedules the next refresh.
func (ms *membership) refreshToken(ctx context.Context) error {
	token, err := ms.signToken(ctx)
	if err != nil {
		return err
	}
	if ms.renewal != nil {
		ms.renewal()
	}
	ms.renewal = ms.handler.conn.After(ms.tokenParts.nextRefresh(), ms.refreshToken)
	err = ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_RefreshToken{RefreshToken: token}})
	if err == nil && ms.me.invertsHidden() {
		return ms.handler.disconnect(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	}
	return err
}

func (m *member) invertsHidden() bool { return m.view().grants&grantInvertHidden != 0 }

// sendUpdate sends a participant update.
func (ms *membership) sendUpdate(all ...*livekit.ParticipantInfo) error {
	if all = ms.hold.filter(all, ms.me.view().identity); len(all) == 0 {
		return nil
	}
	return ms.handler.send(newUpdate(all...))
}

func newUpdate(all ...*livekit.ParticipantInfo) *livekit.SignalResponse {
	return &livekit.SignalResponse{Message: &livekit.SignalResponse_Update{Update: &livekit.ParticipantUpdate{Participants: all}}}
}

// sendMember sends the next update of a member, and ends its editing. Clients that share the member share the encoding.
func (ms *membership) sendMember(m *member) error {
	m.version++
	ms.shareMember(m)
	if !ms.sharesFrame(m) {
		return ms.sendUpdate(ms.currentInfo(m))
	}
	shared := ms.members.Get(m.view().id)
	return ms.sendShared(shared, func() *livekit.SignalResponse { return newUpdate(ms.currentInfo(shared)) })
}

// sharesFrame reports whether other clients may get the same updates of a member. A cache key would retain the member's
// subscription permissions, which may be long.
func (ms *membership) sharesFrame(m *member) bool {
	return !ms.members.IsPrivate(m.view().id) && ms.hold == nil && !ms.isFederation() && !m.restricts
}

// sendShared sends a message that other clients receive too. content is a comparable value that determines it.
func (ms *membership) sendShared(content any, build func() *livekit.SignalResponse) error {
	type key struct {
		content any
		json    bool
	}
	h := ms.handler
	data, err := ms.session.EncodeOnce(key{content, h.useJSON}, func() ([]byte, error) { return h.encode(build()) })
	if err != nil {
		return err
	}
	return h.conn.WriteFrame(dialects.Frame{Binary: !h.useJSON, Data: data})
}

func (ms *membership) sendRoomUpdate() error {
	return ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_RoomUpdate{RoomUpdate: &livekit.RoomUpdate{Room: ms.roomInfo()}}})
}

// onUpdateMetadata changes the client's name, metadata and attributes (PROTOCOL.md 11). The participant update is
// sent before the response.
func (ms *membership) onUpdateMetadata(ctx context.Context, q *livekit.UpdateParticipantMetadata) error {
	err := error(bridge.Errorf(bridge.Forbidden, "the token lacks canUpdateOwnMetadata"))
	if ms.me.view().grants&grantUpdateMetadata != 0 && !ms.waiting {
		err = ms.applyMetadata(ctx, q)
	}
	answer := &livekit.RequestResponse{
		RequestId: q.GetRequestId(), Reason: api.ReasonOf(err), Message: bridge.MessageOf(err),
		Request: &livekit.RequestResponse_UpdateMetadata{UpdateMetadata: q},
	}
	if err != nil {
		return ms.handler.refuse(answer)
	}
	if err := ms.catchUp(ctx); err != nil {
		return err
	}
	return ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_RequestResponse{RequestResponse: answer}})
}

// applyMetadata applies the non-empty fields of q in the room.
func (ms *membership) applyMetadata(ctx context.Context, q *livekit.UpdateParticipantMetadata) error {
	attrs := toRoomAttrs(q.GetAttributes())
	if q.GetMetadata() != "" {
		attrs[attrMetadata] = q.GetMetadata()
	}
	name := strings.TrimSpace(q.GetName())
	if _, err := (bridge.Amend{Name: name, Attrs: attrs}).Preview(ms.self); err != nil {
		return err // fail before any part is applied
	}
	if name != "" && name != ms.self.Name {
		if err := ms.session.Do(ctx, bridge.Rename{Name: name}); err != nil {
			return err
		}
	}
	if len(attrs) > 0 {
		if err := ms.session.Do(ctx, bridge.SetAttrs{Attrs: attrs}); err != nil {
			return err
		}
	}
	for _, key := range handKeys {
		if _, said := q.GetAttributes()[key]; said {
			return ms.session.Do(ctx, bridge.RaiseHand{Up: len(raisedHandKeys(q.GetAttributes())) > 0})
		}
	}
	return nil
}

// catchUp handles the pending room events, so that the client receives them before a response.
func (ms *membership) catchUp(ctx context.Context) error {
	events, _ := ms.session.Drain(ctx) // a lost session is reported again by the next Drain
	for i, e := range events {
		if err := ms.onEvent(ctx, e); err != nil {
			ms.session.Requeue(events[i+1:])
			return err
		}
	}
	return nil
}

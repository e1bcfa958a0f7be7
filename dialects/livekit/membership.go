package livekit

import (
	"context"
	"strings"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
	"dragoman/dialects/notice"
)

// membership is one client's participation in a room. It outlives the connection for keepTime, so that the client
// can resume.
type membership struct {
	s            *connHandler
	session      *bridge.Session
	room         bridge.Info
	self         bridge.Participant
	me           *member
	members      map[bridge.ParticipantID]*member // includes the client itself
	waiting      bool                             // in the waiting room
	up           uplink
	down         downlink
	data         dataChannels
	transcriber  transcriber
	simulated    simulation
	lastSequence uint32 // sequence number of the last reliable packet received
	renewal      func() // cancels the next token refresh; nil if none is scheduled

	joinOffer   *livekit.SessionDescription // not answered yet; see handleJoinOffer
	hold        *reconnectHold              // nil unless the client has just reconnected
	subscribers *subscribers                // nil: every participant may receive the client's tracks

	notices notice.Feed
}

func newMembership(s *connHandler) *membership {
	t := &membership{s: s, session: s.session, waiting: s.session.At.Waiting}
	t.up.t, t.down.t, t.data.t = t, t, t
	t.down.init()
	t.data.attach()
	return t
}

// Values for the join response.
const (
	pingInterval = 5  // seconds
	pingTimeout  = 15 // seconds
)

func (t *membership) iceServers() (all []*livekit.ICEServer) {
	if t.s.c.Env.ICE == nil {
		return nil
	}
	for _, s := range t.s.c.Env.ICE() {
		all = append(all, &livekit.ICEServer{Urls: s.URLs, Username: s.Username, Credential: s.Credential})
	}
	return all
}

// sendJoin sends the join response and the messages that follow it (PROTOCOL.md 5). A client in the waiting room
// sees an empty room.
func (t *membership) sendJoin(ctx context.Context) error {
	at := t.session.At
	t.loadSnapshot(at)
	t.s.c.Log = t.s.c.Log.With("room", at.Room.ID, "participant", at.Self.ID)
	t.s.c.Log.Info("joined")
	j := &livekit.JoinResponse{
		Room: api.RoomInfo(t.room), Participant: t.nextInfo(t.me), ServerInfo: api.ServerInfo(), ServerVersion: api.ServerInfo().Version, IceServers: t.iceServers(),
		PingInterval: pingInterval, PingTimeout: pingTimeout, FastPublish: true, SubscriberPrimary: !t.s.single,
		EnabledPublishCodecs: t.enabledPublishCodecs(), ClientConfiguration: t.s.d.forcedRelays.takeConfiguration(t.self.ID),
	}
	for _, m := range t.members {
		if m != t.me {
			j.OtherParticipants = append(j.OtherParticipants, t.nextInfo(m))
		}
	}
	if err := t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Join{Join: j}}); err != nil {
		return err
	}
	if err := t.refreshToken(ctx); err != nil {
		return err
	}
	if err := t.sendActiveSpeakers(at); err != nil {
		return err
	}
	t.data.sendHistory(ctx, at.Chat)
	if err := t.sendAllQualities(); err != nil {
		return err
	}
	t.holdAfterReconnect(at)
	if err := t.down.reconcileAll(ctx); err != nil {
		return err
	}
	if !t.s.single {
		return t.down.sendOffer(ctx)
	}
	for _, q := range t.s.initialRequest.GetAddTrackRequests() {
		if err := t.onAddTrack(ctx, q); err != nil {
			return err
		}
	}
	if q := t.s.initialRequest.GetPublisherOffer(); q.GetSdp() != "" {
		return t.handleJoinOffer(ctx, q)
	}
	return nil
}

// signToken returns a token with the client's current room, name, metadata and grants.
func (t *membership) signToken() (string, error) {
	grant := t.s.Video.Clone()
	p := t.me.view().permission()
	p.Hidden = grant.Hidden // a recorder is hidden without this grant
	grant.UpdateFromPermission(p)
	grant.RoomAdmin = grant.RoomAdmin && t.self.Role == bridge.Moderator
	return t.s.renew(t.me, grant, t.isFederation())
}

// refreshToken sends the client a token for use in reconnects, and schedules the next refresh.
func (t *membership) refreshToken(context.Context) error {
	token, err := t.signToken()
	if err != nil {
		return err
	}
	if t.renewal != nil {
		t.renewal()
	}
	t.renewal = t.s.c.After(refreshTime, t.refreshToken)
	return t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_RefreshToken{RefreshToken: token}})
}

// sendUpdate sends a participant update.
func (t *membership) sendUpdate(all ...*livekit.ParticipantInfo) error {
	if all = t.hold.filter(all, t.me.view().identity); len(all) == 0 {
		return nil
	}
	return t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Update{Update: &livekit.ParticipantUpdate{Participants: all}}})
}

func (t *membership) sendRoomUpdate() error {
	return t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_RoomUpdate{RoomUpdate: &livekit.RoomUpdate{Room: api.RoomInfo(t.room)}}})
}

// onUpdateMetadata changes the client's name, metadata and attributes (PROTOCOL.md 11). The participant update is
// sent before the response.
func (t *membership) onUpdateMetadata(ctx context.Context, q *livekit.UpdateParticipantMetadata) error {
	err := error(bridge.Errorf(bridge.Forbidden, "the token lacks canUpdateOwnMetadata"))
	if t.me.view().grants&grantUpdateMetadata != 0 && !t.waiting {
		err = t.applyMetadata(ctx, q)
	}
	answer := &livekit.RequestResponse{
		RequestId: q.GetRequestId(), Reason: api.ReasonOf(err), Message: bridge.MessageOf(err),
		Request: &livekit.RequestResponse_UpdateMetadata{UpdateMetadata: q},
	}
	if err != nil {
		return t.refuse(answer)
	}
	if err := t.catchUp(ctx); err != nil {
		return err
	}
	return t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_RequestResponse{RequestResponse: answer}})
}

// applyMetadata applies the non-empty fields of q in the room.
func (t *membership) applyMetadata(ctx context.Context, q *livekit.UpdateParticipantMetadata) error {
	attrs := toRoomAttrs(q.GetAttributes())
	if q.GetMetadata() != "" {
		attrs[attrMetadata] = q.GetMetadata()
	}
	name := strings.TrimSpace(q.GetName())
	if _, err := (bridge.Amend{Name: name, Attrs: attrs}).Preview(t.self); err != nil {
		return err // fail before any part is applied
	}
	if name != "" && name != t.self.Name {
		if err := t.session.Do(ctx, bridge.Rename{Name: name}); err != nil {
			return err
		}
	}
	if len(attrs) > 0 {
		if err := t.session.Do(ctx, bridge.SetAttrs{Attrs: attrs}); err != nil {
			return err
		}
	}
	for _, key := range handKeys {
		if _, said := q.GetAttributes()[key]; said {
			return t.session.Do(ctx, bridge.RaiseHand{Up: len(raisedHandKeys(q.GetAttributes())) > 0})
		}
	}
	return nil
}

// catchUp handles the pending room events, so that the client receives them before a response.
func (t *membership) catchUp(ctx context.Context) error {
	events, _ := t.session.Drain(ctx) // a lost session is reported again by the next Drain
	for i, e := range events {
		if err := t.onEvent(ctx, e); err != nil {
			t.session.Requeue(events[i+1:])
			return err
		}
	}
	return nil
}

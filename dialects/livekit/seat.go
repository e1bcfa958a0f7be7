package livekit

import (
	"context"
	"strings"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// seat is one membership. It outlives the connection of its client for a while.
type seat struct {
	s       *speaker
	session *bridge.Session
	room    bridge.Info
	self    bridge.Participant
	me      *member
	members map[bridge.ParticipantID]*member // oneself included
	waiting bool                             // to be let in
	up      uplink
	down    downlink
	data    data
	heard   uint32 // number of the last message that must not get lost
	renewal func() // takes back the next token; nil: none is due

	joinOffer   *livekit.SessionDescription // not answered yet; see handleJoinOffer
	subscribers *subscribers                // nil: every participant may receive the client's tracks
}

func newSeat(s *speaker) *seat {
	t := &seat{s: s, session: s.session, waiting: s.session.At.Waiting}
	t.up.t, t.down.t, t.data.t = t, t, t
	t.down.init()
	t.data.attach()
	return t
}

// What servers say of themselves. Some clients end the process that they are in unless the
// version is three numbers, and take it for what the server can (PROTOCOL.md 5.3).
const (
	protocol     = 17
	version      = "1.13.5"
	pingInterval = 5  // seconds
	pingTimeout  = 15 // seconds
)

func serverInfo() *livekit.ServerInfo {
	return &livekit.ServerInfo{Version: version, Protocol: protocol}
}

func (t *seat) iceServers() (all []*livekit.ICEServer) {
	if t.s.c.Env.ICE == nil {
		return nil
	}
	for _, s := range t.s.c.Env.ICE() {
		all = append(all, &livekit.ICEServer{Urls: s.URLs, Username: s.Username, Credential: s.Credential})
	}
	return all
}

// welcome is the answer to the join, and what follows it (PROTOCOL.md 5). One who waits is in a
// room without anybody.
func (t *seat) welcome(ctx context.Context) error {
	at := t.session.At
	t.look(at)
	t.s.c.Log = t.s.c.Log.With("room", at.Room.ID, "participant", at.Self.ID)
	t.s.c.Log.Info("joined")
	j := &livekit.JoinResponse{
		Room: roomInfo(t.room), Participant: t.info(t.me), ServerInfo: serverInfo(), ServerVersion: version, IceServers: t.iceServers(),
		PingInterval: pingInterval, PingTimeout: pingTimeout, FastPublish: true, SubscriberPrimary: !t.s.single,
		EnabledPublishCodecs: []*livekit.Codec{{Mime: "audio/opus"}, {Mime: "video/VP8"}}, // all dialects can take those
	}
	for _, m := range t.members {
		if m != t.me {
			j.OtherParticipants = append(j.OtherParticipants, t.info(m))
		}
	}
	if err := t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Join{Join: j}}); err != nil {
		return err
	}
	if err := t.refresh(ctx); err != nil {
		return err
	}
	if err := t.tellTalkers(at); err != nil {
		return err
	}
	t.data.remember(ctx, at.Chat)
	t.watchQuality(bridge.Usage{}, 0)
	if err := t.down.reviewAll(ctx); err != nil {
		return err
	}
	if !t.s.single {
		return t.down.offer(ctx)
	}
	for _, q := range t.s.first.GetAddTrackRequests() {
		if err := t.addTrack(ctx, q); err != nil {
			return err
		}
	}
	if q := t.s.first.GetPublisherOffer(); q.GetSdp() != "" {
		return t.handleJoinOffer(ctx, q)
	}
	return nil
}

// refresh gives the client a token with which it comes back as what it is now, and does so
// again and again.
func (t *seat) refresh(context.Context) error {
	grant := t.s.Video.Clone()
	p := t.me.who().permission()
	p.Hidden = grant.Hidden // a recorder is hidden without this grant
	grant.UpdateFromPermission(p)
	grant.RoomAdmin = grant.RoomAdmin && t.self.Role == bridge.Moderator
	token, err := t.s.renew(t.me, grant, t.federates())
	if err != nil {
		return err
	}
	if t.renewal != nil {
		t.renewal()
	}
	t.renewal = t.s.c.After(refreshTime, t.refresh)
	return t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_RefreshToken{RefreshToken: token}})
}

// update tells of participants.
func (t *seat) update(all ...*livekit.ParticipantInfo) error {
	return t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Update{Update: &livekit.ParticipantUpdate{Participants: all}}})
}

func (t *seat) tellRoom() error {
	return t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_RoomUpdate{RoomUpdate: &livekit.RoomUpdate{Room: roomInfo(t.room)}}})
}

// describe changes what the client says of itself (PROTOCOL.md 11). It is told so before it is
// answered.
func (t *seat) describe(ctx context.Context, q *livekit.UpdateParticipantMetadata) error {
	err := error(bridge.Errorf(bridge.Forbidden, "the token lacks canUpdateOwnMetadata"))
	if t.me.who().grants&grantUpdateMetadata != 0 && !t.waiting {
		err = t.redescribe(ctx, q)
	}
	answer := &livekit.RequestResponse{
		RequestId: q.GetRequestId(), Reason: reasonOf(err), Message: bridge.MessageOf(err),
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

// redescribe gives the room what is not empty.
func (t *seat) redescribe(ctx context.Context, q *livekit.UpdateParticipantMetadata) error {
	attrs := own(q.GetAttributes())
	if q.GetMetadata() != "" {
		attrs[attrMetadata] = q.GetMetadata()
	}
	name := strings.TrimSpace(q.GetName())
	if _, err := (bridge.Amend{Name: name, Attrs: attrs}).Preview(t.self); err != nil {
		return err // before any part is applied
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
			return t.session.Do(ctx, bridge.RaiseHand{Up: len(keysOf(q.GetAttributes())) > 0})
		}
	}
	return nil
}

// catchUp takes in what has happened in the room, so that the client is told before it is
// answered.
func (t *seat) catchUp(ctx context.Context) error {
	events, _ := t.session.Drain(ctx) // that the seat is lost is told again
	for i, e := range events {
		if err := t.event(ctx, e); err != nil {
			t.session.Requeue(events[i+1:])
			return err
		}
	}
	return nil
}

package livekit

import (
	"context"
	"encoding/json"
	"time"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects"
)

// How long a seat is kept for a client that has lost its connection, and how long somebody
// who comes back waits until the old connection has given it up (PROTOCOL.md 14).
const (
	keepTime  = 20 * time.Second
	yieldTime = 3 * time.Second
	yieldLook = 50 * time.Millisecond
)

// kept is what stands in the store for a seat that waits for its client.
type kept struct {
	SID   string
	Token string
}

// ticket is the name under which it stands there. Whoever has a token for the identity may
// have the seat.
func ticket(room bridge.RoomID, identity string) bridge.Secret {
	return bridge.Secret("livekit " + participantID(room, identity).String())
}

// keep gives the seat up for the client's next connection, on whichever node that is.
func (s *speaker) keep(ctx context.Context) {
	t := s.seat
	s.c.Release(t.session)
	t.session.Memo = t
	token := t.session.Detach(ctx, keepTime)
	if token == "" || s.d.env.Store == nil {
		return // it has left, or does when the time is over
	}
	value, err := json.Marshal(kept{participantSID(t.self), string(token)})
	if err == nil {
		err = s.d.env.Store.Tickets().Put(ctx, ticket(t.room.ID, s.Identity), value, time.Now().Add(keepTime))
	}
	if err != nil {
		s.c.Log.Warn("a seat cannot be kept", "err", err)
	}
}

// comeBack gives the client its seat again. Where that is gone, or its connections are,
// it comes anew: an error before the upgrade would send it away for good (PROTOCOL.md 14).
func (s *speaker) comeBack(ctx context.Context) error {
	session, err := s.d.reclaim(ctx, s.room, s.Identity, s.sid)
	if err != nil {
		s.c.Log.Debug("no seat to come back to", "err", err)
		return s.dismiss(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	}
	session.WakeBy(s.c.Wake())
	s.c.Attach(session)
	t, ok := session.Memo.(*seat)
	if !ok { // it was on another node
		return s.dismiss(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	}
	session.Memo, t.renewal = nil, nil
	s.seat, t.s, t.session = t, s, session
	t.data.attach()
	return t.resume(ctx)
}

// reclaim takes a seat that was kept. Its old connection may not know yet that it is lost,
// and is told so.
func (d *server) reclaim(ctx context.Context, room bridge.RoomID, identity, sid string) (*bridge.Session, error) {
	if d.env.Store == nil {
		return nil, bridge.Errorf(bridge.NotFound, "seats are not kept")
	}
	ctx, cancel := context.WithTimeout(ctx, yieldTime)
	defer cancel()
	look := time.NewTicker(yieldLook)
	defer look.Stop()
	for asked := false; ; asked = true {
		data, err := d.env.Store.Tickets().Take(ctx, ticket(room, identity))
		if err == nil {
			var k kept
			if err := json.Unmarshal(data, &k); err != nil || sid != "" && k.SID != sid {
				return nil, bridge.Errorf(bridge.NotFound, "another session is kept")
			}
			return d.env.Host.Resume(ctx, bridge.ResumeToken(k.Token))
		}
		if bridge.CodeOf(err) != bridge.NotFound {
			return nil, err
		}
		if !asked {
			err = d.command(ctx, room, bridge.Send{To: participantID(room, identity), Topic: topicYield})
			if err != nil {
				return nil, err
			}
		}
		select {
		case <-look.C:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// yield gives up the connection for a newer one of the same client.
func (t *seat) yield() error {
	return &dialects.Hangup{Code: websocket.CloseNormalClosure, Reason: "you have come back elsewhere"}
}

// resume tells the client what has changed, and looks for new ways to it (PROTOCOL.md 14).
func (t *seat) resume(ctx context.Context) error {
	before, at := t.members, t.session.At
	t.look(at)
	t.down.forget()
	err := t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Reconnect{Reconnect: &livekit.ReconnectResponse{
		IceServers: t.iceServers(), ServerInfo: serverInfo(), LastMessageSeq: t.heard,
	}}})
	if err != nil {
		return err
	}
	if err := t.retell(before, at); err != nil {
		return err
	}
	if err := t.tellRoom(); err != nil {
		return err
	}
	if err := t.up.revokeForbidden(ctx); err != nil {
		return err
	}
	t.up.watching = false
	t.up.watchDemand()
	t.watchQuality(bridge.Usage{}, 0)
	for _, x := range t.up.tracks {
		x.told.layers = 0                               // the last update may have been lost
		if err := t.up.release(ctx, x.of); err != nil { // the old connection's timers are gone
			return err
		}
	}
	if err := t.refresh(ctx); err != nil {
		return err
	}
	if err := t.down.restart(ctx); err != nil {
		return err
	}
	return t.down.reviewAll(ctx)
}

// retell tells a client who is here and who speaks; before is whom it knows.
func (t *seat) retell(before map[bridge.ParticipantID]*member, at bridge.Snapshot) error {
	var all []*livekit.ParticipantInfo
	for id, m := range before {
		if t.members[id] != nil || m.held() {
			continue
		}
		if err := t.tellTalking(m, false); err != nil {
			return err
		}
		all = append(all, t.gone(m, bridge.ByWish))
	}
	all = append(all, t.info(t.me))
	for _, m := range t.members {
		if m != t.me {
			all = append(all, t.info(m))
		}
	}
	if err := t.update(all...); err != nil {
		return err
	}
	return t.tellTalkers(at)
}

// sync takes what the client has after it came back. Tracks that we do not know are published
// anew only by one who comes anew.
func (t *seat) sync(ctx context.Context, q *livekit.SyncState) error {
	for _, p := range q.GetPublishTracks() {
		if t.up.bySID(p.GetTrack().GetSid()) == nil {
			return t.s.dismiss(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
		}
	}
	return nil
}

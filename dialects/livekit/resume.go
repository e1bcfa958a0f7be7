package livekit

import (
	"context"
	"encoding/json"
	"time"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/livekit/internal/api"
)

// keepTime is how long a disconnected client can resume its session. yieldTime is how long a resuming client waits
// for the old connection to release the session, polling every yieldPoll (PROTOCOL.md 14).
const (
	keepTime  = 20 * time.Second
	yieldTime = 3 * time.Second
	yieldPoll = 50 * time.Millisecond
)

// storedSession is the store's record of a session that can be resumed.
type storedSession struct {
	SID   string
	Token string
}

// sessionKey returns the store key of a storedSession. Any valid token for the identity may resume the session.
func sessionKey(room bridge.RoomID, identity string) bridge.Secret {
	return bridge.Secret("livekit " + api.ParticipantID(room, identity).String())
}

// storeForResume detaches the session and stores it for the client's next connection, on any node.
func (s *connHandler) storeForResume(ctx context.Context) {
	t := s.membership
	s.c.Release(t.session)
	t.session.Memo = t
	token := t.session.Detach(ctx, keepTime)
	if token == "" || s.d.env.Store == nil {
		return // the participant has left, or leaves after keepTime
	}
	value, err := json.Marshal(storedSession{api.ParticipantSID(t.self), string(token)})
	if err == nil {
		err = s.d.env.Store.Tickets().Put(ctx, sessionKey(t.room.ID, s.Identity), value, time.Now().Add(keepTime))
	}
	if err != nil {
		s.c.Log.Warn("could not store the session for resumption; the client will have to rejoin", "err", err)
	}
}

// resumeSession resumes the client's session. If the session or its peer connections are gone, the client is asked
// for a full reconnect; an HTTP error before the upgrade would make it give up (PROTOCOL.md 14).
func (s *connHandler) resumeSession(ctx context.Context) error {
	session, err := s.d.reclaimSession(ctx, s.room, s.Identity, s.sid)
	if err != nil {
		s.c.Log.Debug("could not resume the session; asking the client to reconnect", "err", err)
		return s.disconnect(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	}
	session.WakeBy(s.c.Wake())
	s.c.Attach(session)
	t, ok := session.Memo.(*membership)
	if !ok { // the peer connections were on another node
		return s.disconnect(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	}
	session.Memo, t.renewal = nil, nil
	s.membership, t.s, t.session = t, s, session
	t.data.attach()
	return t.resumeWithFault(ctx)
}

// reclaimSession takes over a stored session. If the old connection has not yet noticed that it is lost, it is
// asked to release the session.
func (d *server) reclaimSession(ctx context.Context, room bridge.RoomID, identity, sid string) (*bridge.Session, error) {
	if d.env.Store == nil {
		return nil, bridge.Errorf(bridge.NotFound, "cannot resume: no store is configured")
	}
	ctx, cancel := context.WithTimeout(ctx, yieldTime)
	defer cancel()
	look := time.NewTicker(yieldPoll)
	defer look.Stop()
	for asked := false; ; asked = true {
		data, err := d.env.Store.Tickets().Take(ctx, sessionKey(room, identity))
		if err == nil {
			var k storedSession
			if err := json.Unmarshal(data, &k); err != nil || sid != "" && k.SID != sid {
				return nil, bridge.Errorf(bridge.NotFound, "cannot resume: the stored session has a different sid")
			}
			return d.env.Host.Resume(ctx, bridge.ResumeToken(k.Token))
		}
		if bridge.CodeOf(err) != bridge.NotFound {
			return nil, err
		}
		if !asked {
			if err := d.requestYield(ctx, room, api.ParticipantID(room, identity)); err != nil {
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

// yield closes the connection in favour of a newer one of the same client.
func (t *membership) yield() error {
	return &dialects.Hangup{Code: websocket.CloseNormalClosure, Reason: "replaced by a newer connection"}
}

// resume sends the client the room's current state and restarts ICE (PROTOCOL.md 14).
func (t *membership) resume(ctx context.Context) error {
	before, at := t.members, t.session.At
	t.hold = nil // livekit-client emits its buffered events after a resume
	t.loadSnapshot(at)
	t.down.dropEnded()
	err := t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Reconnect{Reconnect: &livekit.ReconnectResponse{
		IceServers: t.iceServers(), ServerInfo: api.ServerInfo(), LastMessageSeq: t.lastSequence,
	}}})
	if err != nil {
		return err
	}
	if err := t.resendParticipants(before, at); err != nil {
		return err
	}
	if err := t.sendRoomUpdate(); err != nil {
		return err
	}
	if err := t.up.revokeForbidden(ctx); err != nil {
		return err
	}
	t.up.watching = false
	t.up.watchDemand()
	for _, x := range t.up.tracks {
		if err := t.up.confirm(x); err != nil {
			return err
		}
		x.demand.layers = 0                                     // the last update may have been lost
		if err := t.up.publishDelayed(ctx, x.pub); err != nil { // the old connection's timers are gone
			return err
		}
	}
	if err := t.refreshToken(ctx); err != nil {
		return err
	}
	if err := t.down.restartICE(ctx); err != nil {
		return err
	}
	return t.down.reconcileAll(ctx)
}

// resendParticipants sends all participants and active speakers after a resume. before holds the members that the
// client knew; those that have left are sent as disconnected.
func (t *membership) resendParticipants(before map[bridge.ParticipantID]*member, at bridge.Snapshot) error {
	var all []*livekit.ParticipantInfo
	for id, m := range before {
		if t.members[id] != nil || m.unannounced() {
			continue
		}
		if err := t.sendTalking(m, false); err != nil {
			return err
		}
		all = append(all, t.disconnectedInfo(m, bridge.ByWish))
	}
	all = append(all, t.nextInfo(t.me))
	for _, m := range t.members {
		if m != t.me {
			all = append(all, t.nextInfo(m))
		}
	}
	if err := t.sendUpdate(all...); err != nil {
		return err
	}
	if err := t.sendAllQualities(); err != nil {
		return err
	}
	return t.sendActiveSpeakers(at)
}

// onSyncState checks the client's state after a resume. If the client has tracks that the server does not know, it
// must reconnect in full to publish them again.
func (t *membership) onSyncState(ctx context.Context, q *livekit.SyncState) error {
	for _, p := range q.GetPublishTracks() {
		if t.up.bySID(p.GetTrack().GetSid()) == nil {
			return t.s.disconnect(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
		}
	}
	return nil
}

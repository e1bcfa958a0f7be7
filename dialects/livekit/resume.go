package livekit

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/bridge/persist"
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
func (p connectParams) sessionKey(room bridge.RoomID) bridge.Secret {
	key := "livekit " + p.memberID(room).String()
	if t := p.ticket; t != nil { // the token of an earlier membership must not resume this one
		key += fmt.Sprintf(" %d %d %s", t.Joined.UnixNano(), t.Version, t.Room)
	}
	return bridge.Secret(key)
}

// storeForResume detaches the session and stores it for the client's next connection, on any node.
func (h *connHandler) storeForResume(ctx context.Context) {
	ms := h.membership
	h.conn.Release(ms.session)
	ms.session.Memo = ms
	grace := h.server.env.Returns.ExtendGrace(ms.room.ID, keepTime)
	token := ms.session.Detach(ctx, grace)
	if token != "" { // otherwise the participant has left
		h.putSession(ctx, storedSession{api.ParticipantSID(ms.self), string(token)}, grace)
	}
}

func (h *connHandler) putSession(ctx context.Context, session storedSession, lifetime time.Duration) {
	if h.server.env.Store == nil {
		return // the participant leaves after the grace period
	}
	value, err := json.Marshal(session)
	if err == nil {
		err = h.server.env.Store.Tickets().Put(ctx, persist.TicketSession, h.sessionKey(h.membership.room.ID), value, time.Now().Add(lifetime))
	}
	if err != nil {
		h.conn.Log.Warn("could not store the session for resumption; the client will have to rejoin", "err", err)
	}
}

// resumeSession resumes the client's session. If the session or its peer connections are gone, the client is asked
// for a full reconnect; an HTTP error before the upgrade would make it give up (PROTOCOL.md 14).
func (h *connHandler) resumeSession(ctx context.Context) error {
	session, err := h.server.reclaimSession(ctx, h.connectParams)
	if err != nil {
		return h.refuseResume(ctx, err)
	}
	session.WakeBy(h.conn.Wake())
	h.conn.Attach(session)
	ms, ok := session.Memo.(*membership)
	if !ok { // the peer connections were on another node
		if session.At.Waiting { // without an admission, only the membership lets the client's next join pass a lock
			h.conn.Release(session)
			session.Detach(ctx, keepTime)
		}
		return h.disconnect(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	}
	session.Memo = nil
	if len(h.unread) > 0 { // the next refreshed token needs it
		h.RoomConfig = ms.handler.RoomConfig
	}
	h.membership, ms.handler, ms.session = ms, h, session
	ms.data.attach()
	return ms.resumeWithFault(ctx)
}

// reclaimSession takes over a stored session. If the old connection has not yet noticed that it is lost, it is
// asked to release the session.
func (srv *server) reclaimSession(ctx context.Context, p connectParams) (*bridge.Session, error) {
	if srv.env.Store == nil {
		return nil, bridge.Errorf(bridge.NotFound, "cannot resume: no store is configured")
	}
	ctx, cancel := context.WithTimeout(ctx, yieldTime)
	defer cancel()
	look := time.NewTicker(yieldPoll)
	defer look.Stop()
	for asked := false; ; asked = true {
		data, err := srv.env.Store.Tickets().Take(ctx, p.sessionKey(p.room))
		if err == nil {
			var k storedSession
			if json.Unmarshal(data, &k) != nil || k.Token == "" {
				return nil, bridge.Errorf(bridge.NotFound, "cannot resume: the session has ended")
			}
			if p.sid != "" && k.SID != p.sid {
				return nil, bridge.Errorf(bridge.NotFound, "cannot resume: the stored session has a different sid")
			}
			return srv.env.Host.Resume(ctx, bridge.ResumeToken(k.Token))
		}
		if code := bridge.CodeOf(err); code != bridge.NotFound && code != bridge.Unavailable { // in an outage, the store still returns new tickets
			return nil, err
		}
		if !asked {
			if err := srv.requestYield(ctx, p); err != nil {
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

// yield closes the connection in favour of a newer one of the same client. If the session cannot be resumed, an empty
// record ends the newer connection's wait.
func (ms *membership) yield(ctx context.Context) error {
	if ms.handler.ended {
		ms.handler.putSession(ctx, storedSession{}, yieldTime)
	}
	return &dialects.Hangup{Code: websocket.CloseNormalClosure, Reason: "replaced by a newer connection"}
}

// resume sends the client the room's current state and restarts ICE (PROTOCOL.md 14). A client that was sent to the
// waiting room meanwhile has lost its peer connections.
func (ms *membership) resume(ctx context.Context) error {
	if ms.down.peer != nil && ms.session.PeerCount() == 0 {
		return ms.handler.disconnect(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	}
	ms.resetConnectionState()
	ms.expectFirstOffer()
	ms.resumed = time.Now()
	err := ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Reconnect{Reconnect: &livekit.ReconnectResponse{
		IceServers: ms.handler.iceServers(), ServerInfo: api.ServerInfo(), LastMessageSeq: ms.data.lastSequence,
	}}})
	if err != nil {
		return err
	}
	if err := ms.replaceView(ctx, ms.session.At); err != nil || !ms.waiting {
		return err
	}
	return ms.onAdmitted(ctx, bridge.Admitted{}) // no snapshot shows an admission
}

// resetConnectionState deletes what has ended with the previous connection: its timers, its unread events, and the
// record of messages that it may not have delivered.
func (ms *membership) resetConnectionState() {
	ms.hold = nil // livekit-client emits its buffered events after a resume
	ms.renewal, ms.blobs.pending, ms.down.pending, ms.down.expire = nil, nil, nil, nil
	ms.up.watching, ms.counts.scheduled = false, false
	ms.data.confirmation.scheduled = false
	ms.silence = siteSilence{}
	ms.down.owed, ms.down.tries = [2]int{}, 0
	ms.down.restart = !ms.handler.single
	ms.dataTracks.resend = ms.dataTracks.lastHandle != 0
	for _, t := range ms.up.tracks {
		t.demand.layers, t.pub.ended = 0, 0
	}
}

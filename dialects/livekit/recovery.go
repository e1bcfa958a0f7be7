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

// restartTime is how long a client that has resumed may take to restart ICE.
const restartTime = 5 * time.Second

// closeTime is how long a client that was asked to resume may take to close its WebSocket. livekit-client resumes
// sooner if the server does not close first.
const closeTime = time.Second

// targetOf returns the client's name for a peer connection, or false if the peer is closed.
func (ms *membership) targetOf(id bridge.PeerID) (livekit.SignalTarget, bool) {
	if ms.up.peer != nil && ms.up.peer.ID() == id {
		return livekit.SignalTarget_PUBLISHER, true
	}
	return livekit.SignalTarget_SUBSCRIBER, ms.down.peer != nil && ms.down.peer.ID() == id
}

// onPeerCandidate sends a renewed candidate to livekit-client.
func (ms *membership) onPeerCandidate(_ context.Context, e bridge.PeerCandidate) error {
	target, open := ms.targetOf(e.Peer)
	if !open || !ms.handler.javaScript {
		return nil
	}
	text, err := json.Marshal(map[string]any{"candidate": e.Candidate.Text, "sdpMid": e.Candidate.Mid, "sdpMLineIndex": e.Candidate.Index})
	if err != nil {
		return err
	}
	return ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Trickle{Trickle: &livekit.TrickleRequest{
		CandidateInit: string(text), Target: target,
	}}})
}

// onPeerPath makes the client resume, which restarts ICE, if a peer connection finds no other candidate pair. Clients
// that know only can_reconnect join again (PROTOCOL.md 14).
func (ms *membership) onPeerPath(ctx context.Context, e bridge.PeerPath) error {
	ms.reportSiteSilence(ctx, e)
	return ms.handler.conn.ReconnectIfSilent(e, func(context.Context) error {
		if _, open := ms.targetOf(e.Peer); !open || time.Since(ms.resumed) < restartTime {
			return nil
		}
		leave := &livekit.LeaveRequest{Reason: livekit.DisconnectReason_CONNECTION_TIMEOUT, Action: livekit.LeaveRequest_RESUME, CanReconnect: true}
		if err := ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Leave{Leave: leave}}); err != nil {
			return err
		}
		ms.resumed = time.Now()
		ms.handler.conn.After(closeTime, func(context.Context) error {
			return &dialects.Hangup{Code: websocket.CloseNormalClosure, Reason: "the peer connection is silent"}
		})
		return nil
	})
}

// answerTimeout returns the time in which the client must answer an offer (PROTOCOL.md 17).
func (d *downlink) answerTimeout() time.Duration {
	if d.connected {
		return answerTime
	}
	return connectTime
}

// onAnswerTimeout ends the session of a client that has not answered an offer. Only a client that has had a transport
// is asked to reconnect; any other would fail in the same way again.
func (d *downlink) onAnswerTimeout(context.Context) error {
	if d.connected {
		return d.membership.handler.disconnect(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
	}
	return d.membership.handler.disconnect(livekit.DisconnectReason_JOIN_FAILURE, livekit.LeaveRequest_DISCONNECT)
}

// expectFirstOffer limits the time in which a client with a single peer connection must create it. The peer's own
// timeout applies afterwards.
func (ms *membership) expectFirstOffer() {
	if !ms.handler.single {
		return
	}
	ms.handler.conn.After(connectTime, func(context.Context) error {
		if ms.up.peer != nil {
			return nil
		}
		return ms.handler.disconnect(livekit.DisconnectReason_JOIN_FAILURE, livekit.LeaveRequest_DISCONNECT)
	})
}

package livekit

import (
	"cmp"
	"context"
	"net/http"

	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
)

// This file lets a client continue its bridge.Stay after a full reconnect. SDKs reconnect with the refreshed token, while
// a user joins with the application's.

// clientRequest is joinRequest for a signalling connection. A federation has its own rules for outages.
func (srv *server) clientRequest(p connectParams, r *http.Request) bridge.JoinRequest {
	req := srv.joinRequest(p, r)
	if p.via != "" {
		return req
	}
	req.Reconnects = p.joined
	delete(req.Attrs, attrOwn+attrHand) // derived from the room's state
	if !req.Kind.Hidden() {
		req.Shows |= bridge.KeepsHand | bridge.LeavesToReconnect | bridge.ConfirmsChat | bridge.AppendsChat | bridge.ChatOnChannel | bridge.ObeysMute
	}
	return req
}

// clearStaleHand deletes the application's attributes for a hand that has fallen since the token was refreshed.
func (ms *membership) clearStaleHand(ctx context.Context) {
	h := ms.handler
	hasFallen := h.refreshed && h.ticket == nil && h.Attributes[attrHand] != "" && ms.self.Hand.IsZero()
	if !hasFallen || ms.isFederation() {
		return
	}
	stale := map[string]string{}
	for _, key := range raisedHandKeys(h.Attributes) {
		stale[attrOwn+key] = ""
	}
	if err := ms.session.Do(ctx, bridge.SetAttrs{Attrs: stale}); err != nil {
		ms.log().Info("could not delete the attributes of a lowered hand", "err", err)
	}
}

// refuseResume asks the client for a full reconnect, unless a moderator has removed its participant.
func (h *connHandler) refuseResume(ctx context.Context, why error) error {
	h.conn.Log.Debug("could not resume the session", "err", why)
	mayBeKicked := bridge.CodeOf(why) == bridge.NotFound && h.ticket == nil && h.via == ""
	if mayBeKicked && bridge.WasKicked(ctx, h.server.env.Host, h.room, h.memberID(h.room), cmp.Or(h.joined, h.issued)) {
		return h.disconnect(livekit.DisconnectReason_PARTICIPANT_REMOVED, livekit.LeaveRequest_DISCONNECT)
	}
	return h.disconnect(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
}

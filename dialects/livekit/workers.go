package livekit

import (
	"context"
	"net/http"
	"time"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/auth"
	"github.com/livekit/protocol/livekit"

	"dragoman/bridge"
	"dragoman/dialects/livekit/agents"
	"dragoman/dialects/livekit/internal/api"
)

// joinedAgentPath is where a worker of @livekit/agents connects if its URL ends in the default prefix: it appends
// "agent" without a slash.
const joinedAgentPath = "/" + Name + "agent"

// Paths implements dialects.PathDialect.
func (*Dialect) Paths() []string { return []string{joinedAgentPath} }

// AgentCounts returns the dialect's agent metrics.
func (d *Dialect) AgentCounts() *agents.Counts { return &d.agents }

// workerHandler admits an agent worker.
func (srv *server) workerHandler(w http.ResponseWriter, r *http.Request) {
	if !websocket.IsWebSocketUpgrade(r) {
		w.WriteHeader(http.StatusNotFound)
		return
	}
	tok, err := srv.authenticate(r.Context(), r)
	switch {
	case err != nil:
	case !tok.Video.Agent:
		err = bridge.Errorf(bridge.Forbidden, "permissions denied: the token lacks the agent grant")
	case tok.Video.RoomJoin || tok.Video.Room != "": // a participant can have the agent grant too, but a worker serves all rooms
		err = bridge.Errorf(bridge.Forbidden, "permissions denied: a worker's token must have neither roomJoin nor a room")
	}
	if err != nil {
		api.WriteRefusal(w, err)
		return
	}
	valid := func() bool {
		now, _ := srv.keys.find(tok.key.Key)
		return now == tok.key
	}
	sign := func(ctx context.Context, grants *auth.ClaimGrants, life time.Duration) (string, error) {
		return srv.signJobToken(ctx, tok.key, grants, life)
	}
	srv.agents.ServeWorker(w, r, limits(0), agents.Key{Name: tok.key.Key, Sign: sign, Valid: valid})
}

// dispatchAtJoin applies the room configuration of the client's token. A failure does not affect the client.
func (h *connHandler) dispatchAtJoin(ctx context.Context) {
	at := h.session.At
	if h.isAgent() || h.ticket != nil {
		return
	}
	if err := h.server.agents.DispatchForToken(ctx, at, h.GetRoomConfiguration().GetAgents()); err != nil {
		h.conn.Log.Warn("agent dispatch failed", "room", string(at.Room.ID), "err", err)
	}
}

func (tok accessToken) isAgent() bool {
	return tok.Video.Agent || tok.GetParticipantKind() == livekit.ParticipantInfo_AGENT
}

// CaptionAgent returns the function that dispatches the caption agent, or nil if none is configured. It is valid after Mount.
func (d *Dialect) CaptionAgent() func(context.Context, bridge.RoomID) error { return d.captionAgent }

// findDispatch skips a resumption, whose session has its grant. An HTTP error would make that client give up.
func (srv *server) findDispatch(ctx context.Context, p connectParams) (agents.Dispatch, error) {
	if p.resuming || !p.isAgent() || p.via != "" { // a federation's connections have the agent grant too
		return agents.Dispatch{}, nil
	}
	return srv.agents.FindDispatch(ctx, p.room, p.roomIdentity(), p.Attributes)
}

// withDispatch lets a requested agent join, even if the room admits no other token.
func withDispatch(req bridge.JoinRequest, d agents.Dispatch) bridge.JoinRequest {
	if d.Key != "" {
		req.Grant.Dispatch, req.Grant.Captions = d.Key, d.Captions
		req.Grant.Private, req.Create = false, nil
	}
	return req
}

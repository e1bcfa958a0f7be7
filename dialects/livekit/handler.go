package livekit

import (
	"context"
	"time"

	"github.com/gorilla/websocket"
	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"dragoman/bridge"
	"dragoman/dialects"
	"dragoman/dialects/livekit/internal/api"
)

// connHandler serves one signalling connection, which belongs to one membership.
type connHandler struct {
	connectParams
	server     *server
	session    *bridge.Session // joined before the upgrade; nil if the client resumes
	conn       *dialects.Conn
	turn       *dialects.Turn // of a reconnection, until Open returns; may be nil
	membership *membership
	useJSON    bool // the client's last frame was JSON
	ended      bool // the session has ended and must not be stored for a resume
}

// requestHandler handles one type of SignalRequest.
type requestHandler func(ms *membership, ctx context.Context, q *livekit.SignalRequest) error

// requests maps the SignalRequest field names to their handlers (PROTOCOL.md 6).
var requests = map[protoreflect.Name]requestHandler{
	"offer":                   handlerFor((*livekit.SignalRequest).GetOffer, (*membership).onOffer),
	"answer":                  handlerFor((*livekit.SignalRequest).GetAnswer, (*membership).onAnswer),
	"trickle":                 handlerFor((*livekit.SignalRequest).GetTrickle, (*membership).onTrickle),
	"add_track":               handlerFor((*livekit.SignalRequest).GetAddTrack, (*membership).onAddTrack),
	"mute":                    handlerFor((*livekit.SignalRequest).GetMute, (*membership).onMute),
	"subscription":            handlerFor((*livekit.SignalRequest).GetSubscription, (*membership).onSubscription),
	"track_setting":           handlerFor((*livekit.SignalRequest).GetTrackSetting, (*membership).onTrackSettings),
	"leave":                   handlerFor((*livekit.SignalRequest).GetLeave, (*membership).onLeave),
	"subscription_permission": handlerFor((*livekit.SignalRequest).GetSubscriptionPermission, (*membership).onSubscriptionPermission),
	"sync_state":              handlerFor((*livekit.SignalRequest).GetSyncState, (*membership).onSyncState),
	"update_metadata":         handlerFor((*livekit.SignalRequest).GetUpdateMetadata, (*membership).onUpdateMetadata),
	"ping":                    handlerFor((*livekit.SignalRequest).GetPing, (*membership).onPing),
	"ping_req":                handlerFor((*livekit.SignalRequest).GetPingReq, (*membership).onPingReq),
	"update_audio_track":      handlerFor((*livekit.SignalRequest).GetUpdateAudioTrack, (*membership).onUpdateAudioTrack),
	"update_video_track":      handlerFor((*livekit.SignalRequest).GetUpdateVideoTrack, (*membership).onUpdateVideoTrack),
	"simulate":                handlerFor((*livekit.SignalRequest).GetSimulate, (*membership).onSimulate),

	"publish_data_track_request":   handlerFor((*livekit.SignalRequest).GetPublishDataTrackRequest, (*membership).onPublishDataTrack),
	"unpublish_data_track_request": handlerFor((*livekit.SignalRequest).GetUnpublishDataTrackRequest, (*membership).onUnpublishDataTrack),
	"update_data_subscription":     handlerFor((*livekit.SignalRequest).GetUpdateDataSubscription, (*membership).onDataSubscription),
	"store_data_blob_request":      handlerFor((*livekit.SignalRequest).GetStoreDataBlobRequest, (*membership).onStoreBlob),
	"get_data_blob_request":        handlerFor((*livekit.SignalRequest).GetGetDataBlobRequest, (*membership).onGetBlob),
}

// handlerFor adapts a method that takes one field of a SignalRequest to a requestHandler.
func handlerFor[M any](get func(*livekit.SignalRequest) M, do func(*membership, context.Context, M) error) requestHandler {
	return func(ms *membership, ctx context.Context, q *livekit.SignalRequest) error { return do(ms, ctx, get(q)) }
}

// requestOneof describes the oneof that holds a SignalRequest's payload.
var requestOneof = (&livekit.SignalRequest{}).ProtoReflect().Descriptor().Oneofs().ByName("message")

// Open implements dialects.ConnHandler.
func (h *connHandler) Open(ctx context.Context, c *dialects.Conn) error {
	c.Client = h.describeClient(c.Request)
	h.conn = c
	defer h.turn.End()
	defer h.dropJoinData()
	h.watchLogin()
	if h.resuming && h.missedMove { // only a join response replaces the client's view
		return h.refuseResume(ctx, bridge.Errorf(bridge.NotFound, "cannot resume: the participant has moved to another room"))
	}
	if h.resuming {
		return h.resumeSession(ctx)
	}
	h.dispatchAtJoin(ctx)
	h.session.WakeBy(c.Wake())
	c.Attach(h.session)
	h.membership = newMembership(h)
	return h.membership.sendJoin(ctx)
}

// Frame implements dialects.ConnHandler. A text frame is JSON, and switches the responses to JSON (PROTOCOL.md 4).
func (h *connHandler) Frame(ctx context.Context, c *dialects.Conn, f dialects.Frame) error {
	q := &livekit.SignalRequest{}
	h.useJSON = !f.Binary
	err := api.DecodeRequest(f.Data, h.useJSON, h.server.cfg.MaxRequestElements, q)
	if bridge.CodeOf(err) == bridge.TooMany {
		return h.reportFailure(err)
	}
	if err != nil {
		c.Refused()
		return &dialects.Hangup{Code: websocket.CloseNormalClosure, Reason: "invalid SignalRequest"} // the client resumes
	}
	reportIfUnsupported(c, f)
	what := q.ProtoReflect().WhichOneof(requestOneof)
	if what == nil || what.Name() == "update_layers" { // obsolete: LiveKit's server ignores it too
		return nil
	}
	if requests[what.Name()] == nil {
		return h.reportFailure(bridge.Errorf(bridge.NotSupported, "%s is not supported", what.Name()))
	}
	return requests[what.Name()](h.membership, ctx, q)
}

// Event implements dialects.ConnHandler.
func (h *connHandler) Event(ctx context.Context, _ *dialects.Conn, _ *bridge.Session, e bridge.Event) error {
	return h.membership.onEvent(ctx, e)
}

// Lost implements dialects.ConnHandler. The client, which may just have been too slow, is asked to reconnect.
func (h *connHandler) Lost(context.Context, *dialects.Conn, *bridge.Session, error) error {
	return h.disconnect(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
}

// Close implements dialects.ConnHandler. A closed connection is not a leave, whatever its close code, so the
// session is stored for a resume (PROTOCOL.md 14).
func (h *connHandler) Close(ctx context.Context, _ *dialects.Conn, err error) {
	if h.membership == nil {
		return
	}
	h.membership.data.confirmChat(ctx)
	h.membership.storePendingMove(ctx)
	h.membership.tokenParts.secure(ctx, h.server.env.Store)
	if !h.ended && err != dialects.ErrShutdown { //nolint:errorlint // this error is never wrapped
		h.storeForResume(ctx)
	}
}

// send writes a message.
func (h *connHandler) send(m *livekit.SignalResponse) error {
	data, err := h.encode(m)
	if err != nil {
		return err
	}
	return h.conn.WriteFrame(dialects.Frame{Binary: !h.useJSON, Data: data})
}

func (h *connHandler) encode(m *livekit.SignalResponse) ([]byte, error) {
	if h.useJSON {
		return protojson.Marshal(m)
	}
	return proto.Marshal(m)
}

// disconnect sends a leave message with a reason and the client's next action, and closes the connection
// (PROTOCOL.md 14).
func (h *connHandler) disconnect(why livekit.DisconnectReason, then livekit.LeaveRequest_Action) error {
	h.ended = true
	err := h.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Leave{Leave: &livekit.LeaveRequest{
		Reason: why, Action: then, CanReconnect: then != livekit.LeaveRequest_DISCONNECT,
	}}})
	if err != nil {
		return err
	}
	return &dialects.Hangup{Code: websocket.CloseNormalClosure}
}

func (ms *membership) onLeave(ctx context.Context, q *livekit.LeaveRequest) error {
	ms.storeLeaveReason(ctx, q.GetReason())
	ms.session.EndAdmission(ctx, bridge.EndAdmission{MayReload: true}) // livekit-client also leaves when its page unloads
	return ms.handler.disconnect(livekit.DisconnectReason_CLIENT_INITIATED, livekit.LeaveRequest_DISCONNECT)
}

func (ms *membership) onPing(context.Context, int64) error {
	return ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Pong{Pong: time.Now().UnixMilli()}})
}

func (ms *membership) onPingReq(_ context.Context, q *livekit.Ping) error {
	return ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_PongResp{PongResp: &livekit.Pong{
		LastPingTimestamp: q.GetTimestamp(), Timestamp: time.Now().UnixMilli(),
	}}})
}

// refuse counts a refused request and sends the response.
func (h *connHandler) refuse(r *livekit.RequestResponse) error {
	h.conn.Refused()
	return h.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_RequestResponse{RequestResponse: r}})
}

// reportFailure sends err, if there is one, for a request that has no response of its own.
func (h *connHandler) reportFailure(err error) error {
	if err == nil {
		return nil
	}
	return h.refuse(&livekit.RequestResponse{Reason: api.ReasonOf(err), Message: bridge.MessageOf(err)})
}

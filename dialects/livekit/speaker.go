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
)

// speaker is the state of one connection, which is of one seat.
type speaker struct {
	visit
	d       *server
	session *bridge.Session // taken before the upgrade; nil: the client comes back to one
	c       *dialects.Conn
	seat    *seat
	text    bool // the client speaks JSON
	over    bool // the seat is not kept for the client
}

// A handler does what a request asks.
type handler func(t *seat, ctx context.Context, q *livekit.SignalRequest) error

// requests is everything that clients may say, by its name in the protocol (PROTOCOL.md 6).
var requests = map[protoreflect.Name]handler{
	"offer":                   to((*livekit.SignalRequest).GetOffer, (*seat).offered),
	"answer":                  to((*livekit.SignalRequest).GetAnswer, (*seat).answered),
	"trickle":                 to((*livekit.SignalRequest).GetTrickle, (*seat).trickle),
	"add_track":               to((*livekit.SignalRequest).GetAddTrack, (*seat).addTrack),
	"mute":                    to((*livekit.SignalRequest).GetMute, (*seat).mute),
	"subscription":            to((*livekit.SignalRequest).GetSubscription, (*seat).subscribe),
	"track_setting":           to((*livekit.SignalRequest).GetTrackSetting, (*seat).prefer),
	"leave":                   to((*livekit.SignalRequest).GetLeave, (*seat).leave),
	"subscription_permission": to((*livekit.SignalRequest).GetSubscriptionPermission, (*seat).allow),
	"sync_state":              to((*livekit.SignalRequest).GetSyncState, (*seat).sync),
	"update_metadata":         to((*livekit.SignalRequest).GetUpdateMetadata, (*seat).describe),
	"ping":                    to((*livekit.SignalRequest).GetPing, (*seat).ping),
	"ping_req":                to((*livekit.SignalRequest).GetPingReq, (*seat).pingAgain),
	"update_audio_track":      to((*livekit.SignalRequest).GetUpdateAudioTrack, (*seat).audioTrack),
	"update_video_track":      to((*livekit.SignalRequest).GetUpdateVideoTrack, (*seat).videoTrack),
	"publish_data_track_request": to((*livekit.SignalRequest).GetPublishDataTrackRequest, func(t *seat, _ context.Context, q *livekit.PublishDataTrackRequest) error {
		return t.refuse(&livekit.RequestResponse{
			Reason: livekit.RequestResponse_UNSUPPORTED_TYPE, Message: "there are no data tracks here",
			Request: &livekit.RequestResponse_PublishDataTrack{PublishDataTrack: q},
		})
	}),
}

// to makes a handler of one that takes only its own part of a request.
func to[M any](get func(*livekit.SignalRequest) M, do func(*seat, context.Context, M) error) handler {
	return func(t *seat, ctx context.Context, q *livekit.SignalRequest) error { return do(t, ctx, get(q)) }
}

// said is what a request is about.
var said = (&livekit.SignalRequest{}).ProtoReflect().Descriptor().Oneofs().ByName("message")

// Open implements dialects.Speaker.
func (s *speaker) Open(ctx context.Context, c *dialects.Conn) error {
	s.c = c
	defer s.dropJoinData()
	s.watchLogin()
	if s.back {
		return s.comeBack(ctx)
	}
	s.session.WakeBy(c.Wake())
	c.Attach(s.session)
	s.seat = newSeat(s)
	return s.seat.welcome(ctx)
}

// Frame implements dialects.Speaker. Text is JSON, and is answered by JSON (PROTOCOL.md 4).
func (s *speaker) Frame(ctx context.Context, c *dialects.Conn, f dialects.Frame) error {
	q := &livekit.SignalRequest{}
	s.text = !f.Binary
	err := decodeRequest(f.Data, s.text, s.d.cfg.MaxRequestElements, q)
	if bridge.CodeOf(err) == bridge.TooMany {
		return s.seat.reportFailure(err)
	}
	if err != nil {
		c.Refused()
		return &dialects.Hangup{Code: websocket.CloseNormalClosure, Reason: "this is no request"} // the client comes back
	}
	what := q.ProtoReflect().WhichOneof(said)
	if what == nil || what.Name() == "update_layers" { // obsolete: LiveKit's server ignores it too
		return nil
	}
	if requests[what.Name()] == nil {
		return s.seat.refuseUnsupported(q, what)
	}
	return requests[what.Name()](s.seat, ctx, q)
}

// Event implements dialects.Speaker.
func (s *speaker) Event(ctx context.Context, _ *dialects.Conn, _ *bridge.Session, e bridge.Event) error {
	return s.seat.event(ctx, e)
}

// Lost implements dialects.Speaker. One who was too slow may come anew.
func (s *speaker) Lost(context.Context, *dialects.Conn, *bridge.Session, error) error {
	return s.dismiss(livekit.DisconnectReason_STATE_MISMATCH, livekit.LeaveRequest_RECONNECT)
}

// Close implements dialects.Speaker. A connection that is lost, whatever its close code says,
// is no goodbye (PROTOCOL.md 14).
func (s *speaker) Close(ctx context.Context, _ *dialects.Conn, err error) {
	if s.seat != nil && !s.over && err != dialects.ErrShutdown { //nolint:errorlint // it is that very error
		s.keep(ctx)
	}
}

// send writes a message.
func (s *speaker) send(m *livekit.SignalResponse) error {
	if s.text {
		data, err := protojson.Marshal(m)
		if err != nil {
			return err
		}
		return s.c.Write(data)
	}
	data, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	return s.c.WriteFrame(dialects.Frame{Binary: true, Data: data})
}

// dismiss tells the client why its session ends, and what it is to do then (PROTOCOL.md 14).
func (s *speaker) dismiss(why livekit.DisconnectReason, then livekit.LeaveRequest_Action) error {
	s.over = true
	err := s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Leave{Leave: &livekit.LeaveRequest{
		Reason: why, Action: then, CanReconnect: then != livekit.LeaveRequest_DISCONNECT,
	}}})
	if err != nil {
		return err
	}
	return &dialects.Hangup{Code: websocket.CloseNormalClosure}
}

func (t *seat) leave(context.Context, *livekit.LeaveRequest) error {
	return t.s.dismiss(livekit.DisconnectReason_CLIENT_INITIATED, livekit.LeaveRequest_DISCONNECT)
}

func (t *seat) ping(context.Context, int64) error {
	return t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_Pong{Pong: time.Now().UnixMilli()}})
}

func (t *seat) pingAgain(_ context.Context, q *livekit.Ping) error {
	return t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_PongResp{PongResp: &livekit.Pong{
		LastPingTimestamp: q.GetTimestamp(), Timestamp: time.Now().UnixMilli(),
	}}})
}

// refuse answers a request that is not carried out.
func (t *seat) refuse(r *livekit.RequestResponse) error {
	t.s.c.Refused()
	return t.s.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_RequestResponse{RequestResponse: r}})
}

// reportFailure sends err, if there is one, for a request that has no response of its own.
func (t *seat) reportFailure(err error) error {
	if err == nil {
		return nil
	}
	return t.refuse(&livekit.RequestResponse{Reason: reasonOf(err), Message: bridge.MessageOf(err)})
}

// refuseUnsupported responds to a request that the protocol defines and this server lacks.
func (t *seat) refuseUnsupported(q *livekit.SignalRequest, what protoreflect.FieldDescriptor) error {
	r := &livekit.RequestResponse{Reason: livekit.RequestResponse_UNSUPPORTED_TYPE, Message: string(what.Name()) + " is not supported"}
	if what.Message() != nil {
		if request, ok := q.ProtoReflect().Get(what).Message().Interface().(interface{ GetRequestId() uint32 }); ok {
			r.RequestId = request.GetRequestId()
		}
	}
	return t.refuse(r)
}

package livekit

import (
	"cmp"
	"context"
	"crypto/rand"
	"time"

	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// Limits of an RPC (PROTOCOL.md 13.4).
const (
	maxRPCPayload  = 15 << 10 // bytes
	defaultRPCTime = 10 * time.Second
	maxRPCTime     = 5 * time.Minute
)

// rpcCodes maps the error codes of RPC to those of RoomService.
var rpcCodes = map[uint32]twirp.ErrorCode{
	1400: twirp.InvalidArgument, 1401: twirp.NotFound, 1402: twirp.Malformed, 1403: twirp.Unimplemented, 1404: twirp.Unimplemented,
	1501: twirp.Canceled, 1502: twirp.Canceled, 1503: twirp.Unavailable,
}

// PerformRpc implements livekit.RoomService.
func (s service) PerformRpc(ctx context.Context, q *livekit.PerformRpcRequest) (out *livekit.PerformRpcResponse, err error) { //nolint:revive // the name is fixed by the interface
	if err := api.RequireGrant(ctx, api.IsAdminOf(q.GetRoom())); err != nil {
		return nil, err
	}
	switch {
	case q.GetDestinationIdentity() == "":
		return nil, twirp.RequiredArgumentError("destination_identity")
	case len(q.GetPayload()) > maxRPCPayload:
		return nil, twirp.Malformed.Errorf("the payload is longer than %d bytes", maxRPCPayload)
	}
	limit := min(maxRPCTime, cmp.Or(time.Duration(q.GetResponseTimeoutMs())*time.Millisecond, defaultRPCTime))
	err = s.withParticipant(ctx, q.GetRoom(), q.GetDestinationIdentity(), func(x *bridge.Session, p bridge.Participant) error {
		if !api.IsNative(p) {
			return bridge.Errorf(bridge.NotSupported, "participants of other dialects have no RPC methods")
		}
		return s.server.inRoomOf(ctx, x, p.ID, func(x *bridge.Session) (err error) {
			out, err = callParticipant(ctx, x, p, q, limit)
			return err
		})
	})
	return out, err
}

// callParticipant sends an RPC request and waits up to limit for the response.
func callParticipant(ctx context.Context, x *bridge.Session, p bridge.Participant, q *livekit.PerformRpcRequest, limit time.Duration) (*livekit.PerformRpcResponse, error) {
	request := &livekit.RpcRequest{
		Id: rand.Text(), Method: q.GetMethod(), Payload: q.GetPayload(), ResponseTimeoutMs: uint32(limit.Milliseconds()), Version: 1,
	}
	packet := &livekit.DataPacket{
		ParticipantIdentity: api.ForeignPrefix + x.At.Self.ID.String(), Value: &livekit.DataPacket_RpcRequest{RpcRequest: request},
	}
	if err := sendToSession(ctx, x, p, topicPacket, packet); err != nil {
		return nil, err
	}
	waitCtx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	r, err := awaitRPCResponse(waitCtx, x, p.ID, request.GetId())
	if e := r.GetError(); e != nil {
		return nil, cmp.Or(rpcCodes[e.GetCode()], twirp.Internal).Errorf("RpcError %d: %s", e.GetCode(), e.GetMessage())
	}
	return &livekit.PerformRpcResponse{Payload: r.GetPayload()}, err
}

// awaitRPCResponse waits for a participant's response to a request.
func awaitRPCResponse(ctx context.Context, x *bridge.Session, from bridge.ParticipantID, id string) (*livekit.RpcResponse, error) {
	for {
		events, err := x.Drain(ctx)
		for _, e := range events {
			if left, ok := e.(bridge.Left); ok && left.P.ID == from {
				return nil, twirp.Unavailable.Error("RpcError 1503: the participant has left")
			}
			p := &livekit.DataPacket{}
			if d, ok := e.(bridge.Data); ok && d.From == from && proto.Unmarshal(d.Data, p) == nil && p.GetRpcResponse().GetRequestId() == id {
				return p.GetRpcResponse(), nil
			}
		}
		if err != nil {
			return nil, err
		}
		select {
		case <-x.Ready():
		case <-ctx.Done():
			return nil, twirp.Canceled.Error("RpcError 1502: the participant did not respond in time")
		}
	}
}

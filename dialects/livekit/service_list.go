package livekit

import (
	"context"
	"iter"
	"slices"

	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

// protobufKey is the context key that marks a call whose response is encoded as protobuf, and not as JSON.
type protobufKey struct{}

// ListParticipants implements livekit.RoomService. It returns an empty list for an unknown room.
func (s service) ListParticipants(ctx context.Context, q *livekit.ListParticipantsRequest) (*livekit.ListParticipantsResponse, error) {
	if err := api.RequireGrant(ctx, api.IsAdminOf(q.GetRoom())); err != nil {
		return nil, err
	}
	out := &livekit.ListParticipantsResponse{}
	at, err := s.server.readMeeting(ctx, bridge.RoomID(q.GetRoom()), nil)
	if err != nil {
		return out, api.TwirpError(bridge.IgnoreCode(err, bridge.NotFound))
	}
	if ctx.Value(protobufKey{}) != nil {
		return encodeParticipants(at)
	}
	for p, pubs := range participantsOf(at) {
		out.Participants = append(out.Participants, describe(*p, pubs))
	}
	return out, nil
}

// participantsOf yields a room's participants with their publications, in the order of api.AllParticipants.
func participantsOf(at bridge.Snapshot) iter.Seq2[*bridge.Participant, []bridge.Publication] {
	return func(yield func(*bridge.Participant, []bridge.Publication) bool) {
		pubs := make(map[bridge.ParticipantID][]bridge.Publication, len(at.Publications))
		for i := range at.Publications {
			owner, one := at.Publications[i].Owner, at.Publications[i:i+1:i+1]
			if earlier := pubs[owner]; earlier != nil {
				one = append(earlier, one...)
			}
			pubs[owner] = one
		}
		for _, list := range [...][]bridge.Participant{at.Participants, at.Hidden} {
			for i := range list {
				if !yield(&list[i], pubs[list[i].ID]) {
					return
				}
			}
		}
	}
}

// encodeParticipants returns a response whose participants are already encoded, as its unknown fields. They share one
// ParticipantInfo, because collecting one for each would cost more than the rest of the call.
func encodeParticipants(at bridge.Snapshot) (_ *livekit.ListParticipantsResponse, err error) {
	info, count := &livekit.ParticipantInfo{}, len(at.Participants)+len(at.Hidden)
	one := &livekit.ListParticipantsResponse{Participants: []*livekit.ParticipantInfo{info}}
	var encoded []byte
	for p, pubs := range participantsOf(at) {
		describeIn(info, *p, pubs)
		isFirst := encoded == nil
		if encoded, err = (proto.MarshalOptions{}).MarshalAppend(encoded, one); err != nil { // concatenated messages merge
			return nil, twirp.InternalErrorWith(err)
		}
		if isFirst {
			encoded = slices.Grow(encoded, count*min(len(encoded)+8, 1024))
		}
	}
	out := &livekit.ListParticipantsResponse{}
	out.ProtoReflect().SetUnknown(encoded)
	return out, nil
}

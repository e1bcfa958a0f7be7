package livekit

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/livekit/protocol/livekit"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/dialects/livekit/internal/api"
)

const (
	// attrDataTracks is the participant attribute that lists its data tracks, as a ParticipantInfo in base64.
	attrDataTracks = "livekit/data-tracks"
	// topicTrackPacket is the room message for a data track's packet, which has the publisher's handle.
	topicTrackPacket = Name + "/track"

	maxDataTracks    = 64  // of one participant; their list must fit into bridge.MaxAttrs
	maxDataTrackName = 256 // bytes; also of a schema
	maxEncodingName  = 32  // bytes

	trackHeaderSize = 12 // bytes
	handleOffset    = 2  // of the 16-bit handle in the header
)

// dataTracks is the state of the data tracks that a client publishes and receives.
type dataTracks struct {
	published  []*livekit.DataTrackInfo
	wanted     map[string]bool // the client's explicit choices, by the sid of a track in the room
	received   map[dataSource]dataSubscription
	lastHandle uint16 // of the newest subscription
	resend     bool   // the client may lack the current handles
}

// find returns the published track with a handle, or nil.
func (d *dataTracks) find(handle uint32) *livekit.DataTrackInfo {
	if i := slices.IndexFunc(d.published, func(t *livekit.DataTrackInfo) bool { return t.PubHandle == handle }); i >= 0 {
		return d.published[i]
	}
	return nil
}

// packetHandle returns the handle of a data track's packet, or 0, which no track has, if the packet is too short.
func packetHandle(packet []byte) uint32 {
	if len(packet) < trackHeaderSize {
		return 0
	}
	return uint32(binary.BigEndian.Uint16(packet[handleOffset:]))
}

func (p participantView) dataTrackInfos() []*livekit.DataTrackInfo {
	if p.dataTracks == "" || !p.can.Has(bridge.SendingData) {
		return nil
	}
	list := &livekit.ParticipantInfo{}
	if raw, err := base64.StdEncoding.DecodeString(p.dataTracks); err != nil || proto.Unmarshal(raw, list) != nil {
		return nil
	}
	return list.DataTracks
}

// announce replaces the list of the client's data tracks.
func (d *dataTracks) announce(ctx context.Context, s *bridge.Session, all []*livekit.DataTrackInfo) error {
	raw, err := proto.Marshal(&livekit.ParticipantInfo{DataTracks: all})
	if err == nil {
		err = s.Do(ctx, bridge.SetAttrs{Attrs: map[string]string{attrDataTracks: base64.StdEncoding.EncodeToString(raw)}})
	}
	if err == nil {
		d.published = all
	}
	return err
}

func (ms *membership) maySendData() bool { return !ms.waiting && ms.self.Can.Has(bridge.SendingData) }

func isValidSchema(id *livekit.DataTrackSchemaId) bool {
	return len(id.GetName()) <= maxDataTrackName && len(id.GetEncoding().GetCustom()) <= maxEncodingName
}

// check returns the reason and the message with which a request is refused, or OK.
func (d *dataTracks) check(q *livekit.PublishDataTrackRequest, allowed bool) (livekit.RequestResponse_Reason, string) {
	switch {
	case !allowed:
		return livekit.RequestResponse_NOT_ALLOWED, "you are not allowed to publish data"
	case q.GetPubHandle() == 0 || q.GetPubHandle() > math.MaxUint16:
		return livekit.RequestResponse_INVALID_HANDLE, "the handle must be between 1 and 65535"
	case q.GetName() == "" || len(q.GetName()) > maxDataTrackName:
		return livekit.RequestResponse_INVALID_NAME, fmt.Sprintf("the name must have 1 to %d bytes", maxDataTrackName)
	case len(q.GetFrameEncoding().GetCustom()) > maxEncodingName || !isValidSchema(q.GetSchema()):
		return livekit.RequestResponse_INVALID_REQUEST, "the name of the schema or of an encoding is too long"
	case d.find(q.GetPubHandle()) != nil:
		return livekit.RequestResponse_DUPLICATE_HANDLE, "a data track with this handle already exists"
	case slices.ContainsFunc(d.published, func(t *livekit.DataTrackInfo) bool { return t.Name == q.GetName() }):
		return livekit.RequestResponse_DUPLICATE_NAME, "a data track with this name already exists"
	case len(d.published) >= maxDataTracks:
		return livekit.RequestResponse_LIMIT_EXCEEDED, fmt.Sprintf("a participant may publish at most %d data tracks", maxDataTracks)
	}
	return livekit.RequestResponse_OK, ""
}

func (ms *membership) onPublishDataTrack(ctx context.Context, q *livekit.PublishDataTrackRequest) error {
	refusal := &livekit.RequestResponse{Request: &livekit.RequestResponse_PublishDataTrack{PublishDataTrack: q}}
	if refusal.Reason, refusal.Message = ms.dataTracks.check(q, ms.maySendData()); refusal.Reason != livekit.RequestResponse_OK {
		return ms.handler.refuse(refusal)
	}
	t := &livekit.DataTrackInfo{
		PubHandle: q.PubHandle, Sid: "DTR_" + rand.Text()[:16], Name: q.Name, Encryption: q.Encryption, FrameEncoding: q.FrameEncoding, Schema: q.Schema,
	}
	if err := ms.dataTracks.announce(ctx, ms.session, append(ms.dataTracks.published, t)); err != nil {
		refusal.Reason, refusal.Message = api.ReasonOf(err), bridge.MessageOf(err)
		return ms.handler.refuse(refusal)
	}
	return ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_PublishDataTrackResponse{
		PublishDataTrackResponse: &livekit.PublishDataTrackResponse{Info: t},
	}})
}

func (ms *membership) onUnpublishDataTrack(ctx context.Context, q *livekit.UnpublishDataTrackRequest) error {
	t, err := ms.dataTracks.find(q.GetPubHandle()), error(bridge.Errorf(bridge.NotFound, "unknown data track"))
	if t != nil {
		err = ms.dataTracks.announce(ctx, ms.session, slices.DeleteFunc(slices.Clone(ms.dataTracks.published), func(o *livekit.DataTrackInfo) bool { return o == t }))
	}
	if err != nil {
		return ms.handler.refuse(&livekit.RequestResponse{
			Reason: api.ReasonOf(err), Message: bridge.MessageOf(err), Request: &livekit.RequestResponse_UnpublishDataTrack{UnpublishDataTrack: q},
		})
	}
	return ms.handler.send(&livekit.SignalResponse{Message: &livekit.SignalResponse_UnpublishDataTrackResponse{
		UnpublishDataTrackResponse: &livekit.UnpublishDataTrackResponse{Info: t},
	}})
}

// revokeDataTracks unpublishes the data tracks of a client that may no longer send data.
func (ms *membership) revokeDataTracks(ctx context.Context) error {
	if ms.waiting || ms.maySendData() {
		return nil
	}
	for _, t := range ms.dataTracks.published {
		if err := ms.onUnpublishDataTrack(ctx, &livekit.UnpublishDataTrackRequest{PubHandle: t.PubHandle}); err != nil {
			return err
		}
	}
	return nil
}

// forwardTrackPacket sends a client's packet to the sessions that may receive its track. Each of them knows whether its
// client has subscribed.
func (ms *membership) forwardTrackPacket(ctx context.Context, packet []byte) {
	t := ms.dataTracks.find(packetHandle(packet))
	if t == nil {
		ms.handler.conn.Refused()
		return
	}
	if !ms.data.allowLossy(time.Now()) {
		return
	}
	to := map[bridge.ParticipantID]bool{{}: true}
	if s := ms.subscribers; s != nil && ms.me.view().only == "" { // the receivers do not know the restriction
		clear(to)
		for _, id := range slices.Concat(s.all, s.byTrack[t.Sid]) {
			if ms.members.Get(id) != nil {
				to[id] = true
			}
		}
	}
	for id := range to {
		if ms.session.Do(ctx, bridge.Send{To: id, Topic: topicTrackPacket, Data: packet}) != nil {
			ms.handler.conn.Refused()
		}
	}
}

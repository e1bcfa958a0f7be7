package livekit

import (
	"encoding/base64"
	"encoding/hex"
	"strings"
	"unicode/utf8"

	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/dialects/livekit/internal/api"
)

const ingressPrefix = "IN_"

// maxIngress is the maximum size of an encoded IngressInfo, in bytes. It must fit into a participant's attributes.
const maxIngress = 16 << 10

// attrIngress is the attribute of an ingress's participant that holds its IngressInfo, without the stream key, in
// base64. The ingress's state and webhooks are derived from that participant, so they stay correct when a node fails.
const attrIngress = "livekit/ingress"

func ingressID(k persist.StreamKey) string { return ingressPrefix + hex.EncodeToString(k.ID.Bytes()) }

// storedIngress returns the settings of an ingress.
func storedIngress(k persist.StreamKey) *livekit.IngressInfo {
	info := &livekit.IngressInfo{}
	_ = proto.Unmarshal(k.Meta, info) // storeIngress wrote the value
	info.IngressId, info.RoomName = ingressID(k), string(k.Room)
	return info
}

// storeIngress validates the settings of an ingress and writes them to its key.
func storeIngress(k *persist.StreamKey, info *livekit.IngressInfo) (err error) {
	identity := info.GetParticipantIdentity()
	switch k.Room, err = bridge.Normalize(info.GetRoomName()); {
	case err != nil || k.Room.Internal():
		return twirp.InvalidArgumentError("room_name", "is missing or invalid")
	case identity == "" || len(identity) > api.MaxIdentity || !utf8.ValidString(identity) || strings.HasPrefix(identity, api.ForeignPrefix):
		return twirp.InvalidArgumentError("participant_identity", "is missing or invalid")
	case info.GetEnableTranscoding():
		return api.ErrUnimplemented("enable_transcoding")
	case max(len(info.GetAudio().GetName()), len(info.GetVideo().GetName())) > bridge.MaxName:
		return bridge.Errorf(bridge.BadRequest, "a track's name may have at most %d bytes", bridge.MaxName)
	case proto.Size(info) > maxIngress:
		return bridge.Errorf(bridge.BadRequest, "the settings of an ingress may have at most %d bytes", maxIngress)
	}
	k.Name, k.Disabled = identity, info.Enabled != nil && !info.GetEnabled()
	k.Meta, err = proto.Marshal(info)
	return err
}

// ingressOf returns the ingress that a participant publishes, with its state, or nil.
func ingressOf(room bridge.Info, p bridge.Participant) *livekit.IngressInfo {
	info := &livekit.IngressInfo{}
	raw, err := base64.StdEncoding.DecodeString(p.Attrs[attrIngress])
	if !api.IsNative(p) || err != nil || len(raw) == 0 || proto.Unmarshal(raw, info) != nil {
		return nil
	}
	info.State = &livekit.IngressState{
		Status: livekit.IngressState_ENDPOINT_PUBLISHING, RoomId: api.RoomSID(room), StartedAt: api.UnixNano(p.Joined), UpdatedAt: api.UnixNano(p.Joined),
		ResourceId: api.DeriveSID("WH_", api.ParticipantSID(p)),
	}
	return info
}

// ingressChanged adds ingress_started or ingress_ended if a participant that joins or leaves is an ingress.
func (w *webhookEvents) ingressChanged(p bridge.Participant, joined bool) {
	kind, info := "ingress_started", ingressOf(w.room, p)
	if info == nil {
		return
	}
	if state := info.GetState(); !joined {
		kind, state.Status = "ingress_ended", livekit.IngressState_ENDPOINT_INACTIVE
		state.EndedAt, state.UpdatedAt = api.UnixNano(w.change.At), api.UnixNano(w.change.At)
	}
	body, err := protojson.Marshal(&livekit.WebhookEvent{
		Event: kind, IngressInfo: info, CreatedAt: w.change.At.Unix(), Id: api.DeriveSID("EV_", kind, info.GetState().GetResourceId(), w.change.At.String()),
	})
	if err == nil { // fails only for invalid UTF-8, which proto.Unmarshal rejects
		w.messages = append(w.messages, persist.WebhookMessage{Type: kind, Body: body, Users: []bridge.UserID{p.User}})
	}
}

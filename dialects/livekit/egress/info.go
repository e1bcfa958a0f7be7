package egress

import (
	"cmp"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"

	"dragoman/bridge"
	"dragoman/bridge/persist"
	"dragoman/bridge/recording"
	"dragoman/dialects/livekit/internal/api"
)

const egressPrefix = "EG_"

var egressStatuses = map[recording.State]livekit.EgressStatus{
	recording.Starting:     livekit.EgressStatus_EGRESS_STARTING,
	recording.Active:       livekit.EgressStatus_EGRESS_ACTIVE,
	recording.Ending:       livekit.EgressStatus_EGRESS_ENDING,
	recording.Complete:     livekit.EgressStatus_EGRESS_COMPLETE,
	recording.Failed:       livekit.EgressStatus_EGRESS_FAILED,
	recording.Aborted:      livekit.EgressStatus_EGRESS_ABORTED,
	recording.LimitReached: livekit.EgressStatus_EGRESS_LIMIT_REACHED,
}

// egressErrorCodes has the error_code of each state that has an error.
var egressErrorCodes = map[recording.State]int32{
	recording.Failed:       http.StatusInternalServerError,
	recording.Aborted:      http.StatusPreconditionFailed,
	recording.LimitReached: http.StatusRequestEntityTooLarge,
}

// encodeEgressMeta encodes an EgressInfo with a request for recording.Request.Meta. It omits the credentials of S3,
// the URLs of webhooks, and unknown fields, which might be credentials.
func encodeEgressMeta(info *livekit.EgressInfo) ([]byte, error) {
	info = proto.CloneOf(info)
	err := protorange.Range(info.ProtoReflect(), func(v protopath.Values) error {
		m, ok := v.Index(-1).Value.Interface().(protoreflect.Message)
		if !ok {
			return nil
		}
		m.SetUnknown(nil)
		switch m := m.Interface().(type) {
		case *livekit.S3Upload:
			m.AccessKey, m.Secret, m.SessionToken = "", "", ""
		case *livekit.WebhookConfig:
			m.Url = ""
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if proto.Size(info) > recording.MaxMeta {
		return nil, bridge.Errorf(bridge.BadRequest, "an egress request may have at most %d bytes", recording.MaxMeta)
	}
	return proto.Marshal(info)
}

// egressInfo converts a recording of this dialect.
func egressInfo(r recording.Recording) *livekit.EgressInfo {
	i := &livekit.EgressInfo{}
	_ = proto.Unmarshal(r.Meta, i) // erased or damaged data leaves only the request out
	i.EgressId, i.Status = egressPrefix+hex.EncodeToString(r.ID.Bytes()), egressStatuses[r.State]
	i.RoomName, i.RoomId = string(r.Room), api.RoomSID(bridge.Info{ID: r.Room, Created: r.RoomCreated})
	i.StartedAt, i.UpdatedAt = api.UnixNano(r.Created), api.UnixNano(r.Updated)
	if r.Scope != recording.Room || r.AudioOnly {
		i.SourceType = livekit.EgressSourceType_EGRESS_SOURCE_TYPE_SDK
	}
	if r.State.Finished() {
		i.EndedAt = i.UpdatedAt
	}
	if i.ErrorCode = egressErrorCodes[r.State]; i.ErrorCode != 0 {
		i.Error = r.Reason
	} else {
		i.Details = r.Reason
	}
	for _, l := range r.Losses {
		i.Details = strings.TrimPrefix(i.Details+"; "+describeLoss(l), "; ")
	}
	file := &livekit.FileInfo{Filename: r.Path, StartedAt: api.UnixNano(r.Started), EndedAt: api.UnixNano(r.Ended), Duration: int64(r.Duration)}
	if (r.State == recording.Complete || r.State == recording.LimitReached) && len(r.Files) > 0 {
		file.Location, file.Size = r.Location, r.Files[0].Size
	}
	i.FileResults, i.Result = []*livekit.FileInfo{file}, &livekit.EgressInfo_File{File: file}
	return i
}

func describeLoss(l recording.Loss) string {
	track := l.Track
	if l.Screen {
		track = "screen " + track
	}
	return fmt.Sprintf("no %s of %s for %s from %s: %s", track, cmp.Or(l.Name, "participant "+l.Participant.String()),
		l.Length.Round(time.Second), l.Start.UTC().Format(time.RFC3339), l.DescribeCause())
}

// RenderRecordingWebhook implements dialects.RecordingNotifier.
func (Hooks) RenderRecordingWebhook(r recording.Recording) []persist.WebhookMessage {
	if r.Dialect != api.Name {
		return nil
	}
	kind, info := "egress_updated", egressInfo(r)
	if r.State == recording.Starting {
		kind = "egress_started"
	} else if r.State.Finished() {
		kind = "egress_ended"
	}
	body, err := protojson.Marshal(&livekit.WebhookEvent{
		Event: kind, EgressInfo: info, CreatedAt: r.Updated.Unix(), Id: api.DeriveSID("EV_", info.GetEgressId(), string(r.State)),
	})
	if err != nil { // fails only for invalid UTF-8, which a stored recording cannot contain
		return nil
	}
	message := persist.WebhookMessage{Type: kind, Body: body}
	if identity := info.GetParticipant().GetIdentity(); identity != "" {
		message.Users = []bridge.UserID{bridge.UserID("livekit:" + identity)}
	}
	return []persist.WebhookMessage{message}
}

// checkEgressWebhooks accepts the additional receivers of a request if they are configured, and thus get its events
// anyway. The server never posts to a URL that only a request names.
func (s *Service) checkEgressWebhooks(all []*livekit.WebhookConfig) error {
	for i, asked := range all {
		if !s.hasWebhook(asked) {
			return twirp.PermissionDenied.Errorf("webhooks[%d] is not listed with this URL and key in dialects.livekit.webhooks", i)
		}
	}
	return nil
}

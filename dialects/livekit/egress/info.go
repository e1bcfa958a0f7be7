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

// encodeEgressMeta encodes an EgressInfo with a request for recording.Request.Meta. It redacts stream keys, and omits
// the credentials of S3, the URLs of webhooks, and unknown fields, which might be credentials.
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
		case *livekit.StreamOutput:
			for i, url := range m.GetUrls() {
				m.Urls[i] = redactURL(url)
			}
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
	for _, o := range r.Outputs { // SegmentsInfo has no field for an error
		if o.Kind == recording.Segments && o.State == bridge.OutputFailed && r.State != recording.Failed {
			i.Details = strings.TrimPrefix(i.Details+"; the segments have failed: "+o.Reason, "; ")
		}
	}
	addResults(i, r)
	return i
}

// addResults adds a result for each output. As on a LiveKit server, the deprecated field is set if all are of one kind.
func addResults(i *livekit.EgressInfo, r recording.Recording) {
	for _, o := range r.Outputs {
		switch o.Kind {
		case recording.RTMP:
			i.StreamResults = append(i.StreamResults, streamInfo(r, o))
		case recording.Segments:
			i.SegmentResults = append(i.SegmentResults, segmentsInfo(r, o))
		case recording.Watch: // an operator may have added it
		}
	}
	if r.HasFile() {
		i.FileResults = []*livekit.FileInfo{fileInfo(r)}
	}
	switch len(i.FileResults) + len(i.StreamResults) + len(i.SegmentResults) {
	case len(i.FileResults):
		i.Result = &livekit.EgressInfo_File{File: firstOf(i.FileResults)} //nolint:staticcheck // old applications read it
	case len(i.StreamResults):
		i.Result = &livekit.EgressInfo_Stream{Stream: &livekit.StreamInfoList{Info: i.StreamResults}} //nolint:staticcheck // old applications read it
	case len(i.SegmentResults):
		i.Result = &livekit.EgressInfo_Segments{Segments: i.SegmentResults[0]} //nolint:staticcheck // old applications read it
	}
}

func fileInfo(r recording.Recording) *livekit.FileInfo {
	file := &livekit.FileInfo{Filename: r.Path, StartedAt: api.UnixNano(r.Started), EndedAt: api.UnixNano(r.Ended), Duration: int64(r.Duration)}
	if (r.State == recording.Complete || r.State == recording.LimitReached) && len(r.Files) > 0 {
		file.Location, file.Size = r.Location, r.Files[0].Size
	}
	return file
}

func streamInfo(r recording.Recording, o recording.Output) *livekit.StreamInfo {
	o = settleOutput(r, o)
	i := &livekit.StreamInfo{
		Url: cmp.Or(o.Label, o.Address), StartedAt: api.UnixNano(o.Started), Retries: uint32(o.Retries), LastRetryAt: api.UnixNano(o.LastRetry),
	}
	if o.State.Running() {
		return i
	}
	i.Status, i.EndedAt = livekit.StreamInfo_FINISHED, api.UnixNano(o.Ended)
	i.StartedAt = cmp.Or(i.StartedAt, i.EndedAt)
	i.Duration = i.EndedAt - i.StartedAt
	if o.State == bridge.OutputFailed {
		i.Status, i.Error = livekit.StreamInfo_FAILED, o.Reason
	}
	return i
}

func segmentsInfo(r recording.Recording, o recording.Output) *livekit.SegmentsInfo {
	o = settleOutput(r, o)
	i := &livekit.SegmentsInfo{
		PlaylistName: o.HLS.Playlist, LivePlaylistName: o.HLS.LivePlaylist, SegmentCount: int64(o.SegmentCount), Size: o.Size,
		StartedAt: api.UnixNano(r.Started), EndedAt: api.UnixNano(o.Ended), // o.Started is the end of the first segment
		PlaylistLocation: o.PlaylistLocation, LivePlaylistLocation: o.LivePlaylistLocation,
	}
	if i.StartedAt != 0 && i.EndedAt != 0 {
		i.Duration = i.EndedAt - i.StartedAt
	}
	return i
}

// settleOutput ends an output that is still stored as running after its egress has finished, as after a failed start.
func settleOutput(r recording.Recording, o recording.Output) recording.Output {
	if r.State.Finished() && o.State.Running() {
		o.State, o.Ended = bridge.OutputFinished, cmp.Or(r.Ended, r.Updated)
		if r.State == recording.Failed {
			o.State, o.Reason = bridge.OutputFailed, r.Reason
		}
	}
	return o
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
		Event: kind, EgressInfo: info, CreatedAt: r.Updated.Unix(), Id: api.DeriveSID("EV_", info.GetEgressId(), describeProgress(r)),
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

// describeProgress returns a text that differs between the events of an egress. An active stream has one for each change
// of its outputs.
func describeProgress(r recording.Recording) string {
	parts := []string{string(r.State)}
	if r.State == recording.Active {
		for _, o := range r.Outputs {
			parts = append(parts, fmt.Sprintf("%s %s %d %d", o.ID, o.State, o.Retries, api.UnixNano(o.Started)))
		}
	}
	return strings.Join(parts, ",")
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

package egress

import (
	"cmp"
	"slices"
	"strings"

	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/dialects/livekit/internal/api"
)

// egressRequest is the request of any method that starts an egress.
type egressRequest interface {
	proto.Message
	GetRoomName() string
	GetWebhooks() []*livekit.WebhookConfig
}

// egressSpec is an egress request in one form for all methods. Its subject is not resolved yet.
type egressSpec struct {
	recording.Request // Path and the names of segments are templates

	identity   string    // for the scope Participant
	trackSIDs  [2]string // for the scope Tracks, by bridge.Track
	nativeSID  string    // for the format Native: an audio or a video track
	namedAfter string    // the placeholder that starts the default file name
}

// unsupportedEgressFields are the fields, at any depth of a request, that this server cannot honour. They include
// all fields with credentials other than those that encodeEgressMeta removes.
var unsupportedEgressFields = []protoreflect.Name{
	"audio_quality", "video_quality", "web", "custom_base_url", "audio_mixing", "prefer_screen_share", "participant_kind", "channel",
	"track_name", "exclude", "capture_data", "websocket_url", "destinations", "add_destinations", "images", "image_outputs",
	"gcp", "azure", "aliOSS", "proxy", "assume_role_arn", "assume_role_external_id", "metadata", "tagging", "content_disposition",
}

// checkEgressFields returns an error with the path of the first unsupported field that a request sets.
func checkEgressFields(q proto.Message) error {
	return protorange.Options{Stable: true}.Range(q.ProtoReflect(), func(v protopath.Values) error {
		if f := v.Index(-1).Step.FieldDescriptor(); f != nil && slices.Contains(unsupportedEgressFields, f.Name()) {
			return api.ErrUnimplemented(strings.TrimPrefix(v.Path[1:].String(), "."))
		}
		return nil
	}, nil)
}

// parseEgress validates a request.
func parseEgress(q egressRequest) (*egressSpec, error) {
	if err := checkEgressFields(q); err != nil {
		return nil, err
	}
	s, info := &egressSpec{namedAfter: "{room_name}"}, &livekit.EgressInfo{}
	var err error
	switch q := q.(type) {
	case *livekit.RoomCompositeEgressRequest:
		info.Request = &livekit.EgressInfo_RoomComposite{RoomComposite: q}
		err = cmp.Or(s.setRoom(q), s.setOutputLists(q))
	case *livekit.ParticipantEgressRequest:
		info.Request = &livekit.EgressInfo_Participant{Participant: q}
		err = cmp.Or(s.setParticipant(q.GetIdentity(), q.GetScreenShare()), s.setOutputLists(q))
	case *livekit.TrackCompositeEgressRequest:
		info.Request = &livekit.EgressInfo_TrackComposite{TrackComposite: q}
		err = cmp.Or(s.setTracks(q.GetAudioTrackId(), q.GetVideoTrackId()), s.setOutputLists(q))
	case *livekit.TrackEgressRequest:
		info.Request = &livekit.EgressInfo_Track{Track: q}
		err = s.setNativeTrack(q)
	case *livekit.StartEgressRequest:
		info.Request = &livekit.EgressInfo_Egress{Egress: q}
		err = cmp.Or(s.setSource(q), s.setUnifiedOutputs(q))
	}
	if encoded, ok := q.(encodedRequest); ok && err == nil {
		err = s.setEncoding(encoded)
	}
	if err != nil {
		return nil, err
	}
	s.Dialect = api.Name
	s.Meta, err = encodeEgressMeta(info)
	return s, err
}

// roomSource is a RoomCompositeEgressRequest or a TemplateSource.
type roomSource interface {
	GetLayout() string
	GetAudioOnly() bool
	GetVideoOnly() bool
}

func (s *egressSpec) setRoom(q roomSource) (err error) {
	s.Scope, s.AudioOnly, s.VideoOnly = recording.Room, q.GetAudioOnly(), q.GetVideoOnly()
	if s.AudioOnly && s.VideoOnly {
		return twirp.InvalidArgumentError("video_only", "cannot be combined with audio_only")
	}
	s.Layout, s.Light, err = parseLayout(q.GetLayout())
	return err
}

func parseLayout(name string) (layout recording.Layout, light bool, err error) {
	layout = recording.Layout(strings.TrimSuffix(strings.TrimSuffix(name, "-dark"), "-light"))
	if !slices.Contains([]recording.Layout{"", recording.Grid, recording.Speaker, recording.SingleSpeaker}, layout) {
		return "", false, twirp.InvalidArgumentError("layout", "must be grid, speaker or single-speaker, optionally with -dark or -light")
	}
	return layout, strings.HasSuffix(name, "-light"), nil
}

func (s *egressSpec) setParticipant(identity string, screen bool) error {
	if identity == "" {
		return twirp.RequiredArgumentError("identity")
	}
	s.Scope, s.identity, s.namedAfter = recording.Participant, identity, "{publisher_identity}"
	if screen {
		s.Source = bridge.Screen
	}
	return nil
}

func (s *egressSpec) setTracks(audio, video string) error {
	if audio == "" && video == "" {
		return twirp.RequiredArgumentError("audio_track_id or video_track_id")
	}
	s.Scope, s.trackSIDs, s.AudioOnly, s.VideoOnly = recording.Tracks, [2]string{audio, video}, video == "", audio == ""
	return nil
}

func (s *egressSpec) setNativeTrack(q *livekit.TrackEgressRequest) error {
	switch {
	case q.GetTrackId() == "":
		return twirp.RequiredArgumentError("track_id")
	case q.GetFile() == nil:
		return twirp.RequiredArgumentError("file")
	}
	s.Scope, s.Format, s.nativeSID, s.namedAfter = recording.Tracks, recording.Native, q.GetTrackId(), "{track_id}"
	return s.setDestination(q.GetFile().GetFilepath(), q.GetFile().GetS3())
}

// setSource reads the source of StartEgress. A media source must be equivalent to a request of the other methods.
func (s *egressSpec) setSource(q *livekit.StartEgressRequest) error {
	media := q.GetMedia()
	switch {
	case q.GetTemplate() != nil:
		return s.setRoom(q.GetTemplate())
	case media.GetVideo() != nil || len(media.GetAudio().GetRoutes()) > 0:
		return s.setMedia(media)
	case media.GetAudio().GetCaptureAll():
		return s.setRoom(&livekit.TemplateSource{AudioOnly: true})
	}
	return twirp.RequiredArgumentError("template or media")
}

func (s *egressSpec) setMedia(media *livekit.MediaSource) error {
	routes := media.GetAudio().GetRoutes()
	if media.GetAudio().GetCaptureAll() {
		return api.ErrUnimplemented("media.audio.capture_all with video or routes")
	}
	if len(routes) > 1 {
		return api.ErrUnimplemented("media.audio.routes[1]")
	}
	route := firstOf(routes)
	seen, heard := media.GetParticipantVideo().GetIdentity(), route.GetParticipantIdentity()
	if media.GetParticipantVideo() != nil && seen == "" {
		return twirp.RequiredArgumentError("media.participant_video.identity")
	}
	if seen == "" && heard == "" {
		return s.setTracks(route.GetTrackId(), media.GetVideoTrackId())
	}
	if s.AudioOnly, s.VideoOnly = media.GetVideo() == nil, route == nil; !s.AudioOnly && !s.VideoOnly && seen != heard {
		return api.ErrUnimplemented("media.audio.routes[0] with another subject than the video's")
	}
	return s.setParticipant(cmp.Or(seen, heard), false)
}

// firstOf returns the first element of a list, or nil.
func firstOf[T any](list []*T) *T {
	if len(list) == 0 {
		return nil
	}
	return list[0]
}

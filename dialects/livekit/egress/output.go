package egress

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/dialects/livekit/internal/api"
)

// outputs has the outputs of a request in one form for all methods. A nil field is a kind that the request lacks.
type outputs struct {
	file                      fileOutput
	stream                    *livekit.StreamOutput
	segments                  *livekit.SegmentedFileOutput
	fileBucket, segmentBucket *livekit.S3Upload
}

// fileOutput is an EncodedFileOutput or a FileOutput.
type fileOutput interface {
	GetFileType() livekit.EncodedFileType
	GetFilepath() string
}

// outputLists is a request with a list for each kind of output.
type outputLists interface {
	GetFileOutputs() []*livekit.EncodedFileOutput
	GetStreamOutputs() []*livekit.StreamOutput
	GetSegmentOutputs() []*livekit.SegmentedFileOutput
}

// deprecatedOutput is a request that also has the older field for a single output.
type deprecatedOutput interface {
	GetFile() *livekit.EncodedFileOutput
	GetStream() *livekit.StreamOutput
	GetSegments() *livekit.SegmentedFileOutput
}

// setOutputLists reads each list or, if that is empty, the deprecated field. The JavaScript SDK sets both.
func (s *egressSpec) setOutputLists(q outputLists) error {
	const names = "file_outputs, stream_outputs and segment_outputs"
	if max(len(q.GetFileOutputs()), len(q.GetStreamOutputs()), len(q.GetSegmentOutputs())) > 1 {
		return twirp.InvalidArgumentError(names, "may each have only one entry")
	}
	file, o := firstOf(q.GetFileOutputs()), outputs{stream: firstOf(q.GetStreamOutputs()), segments: firstOf(q.GetSegmentOutputs())}
	if old, ok := q.(deprecatedOutput); ok {
		file, o.stream, o.segments = cmp.Or(file, old.GetFile()), cmp.Or(o.stream, old.GetStream()), cmp.Or(o.segments, old.GetSegments())
	}
	if o.segmentBucket = o.segments.GetS3(); file != nil {
		o.file, o.fileBucket = file, file.GetS3()
	}
	return s.setOutputs(names, o)
}

// setUnifiedOutputs reads the outputs of StartEgress.
func (s *egressSpec) setUnifiedOutputs(q *livekit.StartEgressRequest) error {
	var o outputs
	for _, out := range q.GetOutputs() {
		switch bucket := cmp.Or(out.GetStorage().GetS3(), out.GetSegments().GetS3(), q.GetStorage().GetS3()); {
		case out.GetFile() != nil && o.file == nil:
			o.file, o.fileBucket = out.GetFile(), bucket
		case out.GetStream() != nil && o.stream == nil:
			o.stream = out.GetStream()
		case out.GetSegments() != nil && o.segments == nil:
			o.segments, o.segmentBucket = out.GetSegments(), bucket
		default:
			return twirp.InvalidArgumentError("outputs", "may have one file, one stream and one segments entry")
		}
	}
	return s.setOutputs("outputs", o)
}

// setOutputs must be called after the source is set. field is the name of the outputs in the request.
func (s *egressSpec) setOutputs(field string, o outputs) error {
	if err := cmp.Or(s.addDestinations(o.stream), s.addSegments(o.segments, o.segmentBucket)); err != nil {
		return err
	}
	if o.file != nil {
		s.WithFile = s.IsStream()
		return cmp.Or(s.setFormat(o.file.GetFileType()), s.setDestination(o.file.GetFilepath(), o.fileBucket))
	}
	if !s.IsStream() {
		return twirp.InvalidArgumentError(field, "must have a file, a stream with a URL, or segments")
	}
	return nil
}

// setFormat must be called after the source is set.
func (s *egressSpec) setFormat(t livekit.EncodedFileType) error {
	switch {
	case t == livekit.EncodedFileType_MP4, t == livekit.EncodedFileType_DEFAULT_FILETYPE && (!s.AudioOnly || s.IsStream()):
		s.Format = recording.MP4
	case !s.AudioOnly:
		return twirp.InvalidArgumentError("file_type", "must be MP4 for an egress with video")
	case t == livekit.EncodedFileType_OGG, t == livekit.EncodedFileType_DEFAULT_FILETYPE:
		s.Format = recording.Ogg
	case t == livekit.EncodedFileType_MP3:
		s.Format = recording.MP3
	default:
		return twirp.InvalidArgumentError("file_type", "must be MP4, OGG or MP3")
	}
	return nil
}

func (s *egressSpec) setDestination(template string, bucket *livekit.S3Upload) (err error) {
	s.Path = template
	s.S3, err = parseBucket(bucket)
	return err
}

// parseBucket returns nil for nil, which selects the operator's storage.
func parseBucket(bucket *livekit.S3Upload) (*recording.S3, error) {
	switch {
	case bucket == nil:
		return nil, nil
	case bucket.GetBucket() == "":
		return nil, twirp.RequiredArgumentError("s3.bucket")
	case strings.Contains(bucket.GetEndpoint(), "@"): // the endpoint is returned in EgressInfo
		return nil, twirp.InvalidArgumentError("s3.endpoint", "must not contain credentials")
	}
	return &recording.S3{
		Endpoint: bucket.GetEndpoint(), Region: bucket.GetRegion(), Bucket: bucket.GetBucket(), PathStyle: bucket.GetForcePathStyle(),
		AccessKey: bridge.Secret(bucket.GetAccessKey()), Secret: bridge.Secret(bucket.GetSecret()), SessionToken: bridge.Secret(bucket.GetSessionToken()),
	}, nil
}

// resolve finds the subject in a room, and returns the request for the recorder.
func (s *egressSpec) resolve(at bridge.Snapshot, now time.Time) (recording.Request, error) {
	req, now := s.Request, now.UTC()
	values := map[string]string{
		"{room_name}": string(at.Room.ID), "{room_id}": api.RoomSID(at.Room), "{time}": now.Format("2006-01-02T150405"),
		"{utc}": strings.Replace(now.Format("20060102150405.000"), ".", "", 1),
	}
	if s.Scope == recording.Participant {
		i := api.IndexOfIdentity(at.Participants, s.identity)
		if i < 0 {
			return req, bridge.Errorf(bridge.NotFound, "participant does not exist")
		}
		req.Participant, values["{publisher_identity}"] = at.Participants[i].ID, s.identity
	}
	for t, target := range []*bridge.PublicationID{bridge.Audio: &req.Audio, bridge.Video: &req.Video} {
		t, sid := bridge.Track(t), cmp.Or(s.nativeSID, s.trackSIDs[t])
		i := slices.IndexFunc(at.Publications, func(p bridge.Publication) bool { return p.State(t) != bridge.Absent && api.TrackSID(p, t) == sid })
		if i >= 0 {
			*target = at.Publications[i].ID
			addTrackValues(values, at, at.Publications[i], t)
		} else if s.trackSIDs[t] != "" {
			return req, bridge.Errorf(bridge.NotFound, "%s track does not exist", api.MediaTypes[t])
		}
	}
	if s.nativeSID != "" && req.Audio.IsZero() && req.Video.IsZero() {
		return req, bridge.Errorf(bridge.NotFound, "track does not exist")
	}
	req.Room = at.Room.ID
	return s.expandNames(req, values), nil
}

// expandNames returns req with the templates of its file and its segments expanded.
func (s *egressSpec) expandNames(req recording.Request, values map[string]string) recording.Request {
	var pairs []string
	for placeholder, value := range values {
		pairs = append(pairs, placeholder, toPathElement(value))
	}
	expand := strings.NewReplacer(pairs...).Replace
	if req.HasFile() && lacksName(req.Path) {
		req.Path += s.defaultName() // the recorder adds the extension
	}
	req.Path, req.Outputs = expand(req.Path), slices.Clone(req.Outputs)
	for i := range req.Outputs {
		names := &req.Outputs[i].HLS
		names.Prefix, names.Playlist, names.LivePlaylist = expand(names.Prefix), expand(names.Playlist), expand(names.LivePlaylist)
	}
	return req
}

func (s *egressSpec) defaultName() string { return s.namedAfter + "-{time}" }

// lacksName reports whether a template is empty or has only a directory.
func lacksName(template string) bool { return template == "" || strings.HasSuffix(template, "/") }

// addTrackValues adds the placeholders of a track.
func addTrackValues(values map[string]string, at bridge.Snapshot, pub bridge.Publication, t bridge.Track) {
	values["{track_id}"], values["{track_type}"] = api.TrackSID(pub, t), api.MediaTypes[t]
	values["{track_source}"] = strings.ToLower(api.TrackInfo(pub, t).GetSource().String())
	for _, p := range api.AllParticipants(at) {
		if p.ID == pub.Owner {
			values["{publisher_identity}"] = api.IdentityOf(p)
		}
	}
}

// maxPathValue is the size in bytes to which a placeholder's value is shortened, so that two values and a time fit
// into a file name.
const maxPathValue = 80

// toPathElement converts a name that a client may have chosen, so that it cannot select a directory.
func toPathElement(name string) string {
	if strings.HasPrefix(name, ".") {
		name = "_" + name[1:]
	}
	if strings.EqualFold(name, recording.ReservedDir) { // the recorder would refuse the path
		name = "_" + name
	}
	return strings.Map(func(c rune) rune {
		if c == '/' || c == '\\' || unicode.IsControl(c) {
			return '_'
		}
		return c
	}, api.Truncate(name, maxPathValue))
}

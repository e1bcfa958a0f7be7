package recorder

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"dragoman/bridge"
	"dragoman/bridge/recording"
)

// normalize validates a request, except for its subject, and fills in the defaults.
func (s *Service) normalize(ctx context.Context, req recording.Request) (_ recording.Request, err error) {
	if req.Refusal != "" {
		return req, &bridge.Error{Code: bridge.BadRequest, Msg: req.Refusal}
	}
	req.Scope, req.Group = cmp.Or(req.Scope, recording.Room), cmp.Or(req.Group, string(req.Room))
	if req.WithFile = req.WithFile && req.IsStream(); !req.HasFile() {
		req.Format, req.Path, req.S3 = recording.Auto, "", nil
	}
	if req.Scope == recording.Tracks && req.Audio.IsZero() != req.Video.IsZero() {
		req.AudioOnly, req.VideoOnly = req.Video.IsZero(), req.Audio.IsZero()
	}
	req.AudioOnly = req.AudioOnly || req.Format == recording.Ogg || req.Format == recording.MP3
	if req.AudioOnly && req.HasFile() && (req.Format == recording.Auto || req.Format == recording.WebM) {
		req.Format = recording.Ogg
	}
	if req.Path, err = cleanPath(req.Path); err != nil {
		return req, err
	}
	if err := cmp.Or(checkFields(req), checkEncoding(req.Encoding), s.checkFormat(req), s.checkBucket(req.S3)); err != nil {
		return req, err
	}
	req.Outputs, err = s.normalizeStream(ctx, req)
	return req, err
}

func checkFields(req recording.Request) error {
	switch {
	case !slices.Contains([]recording.Scope{recording.Room, recording.Participant, recording.Tracks}, req.Scope):
		return bridge.Errorf(bridge.BadRequest, "the scope must be room, participant or tracks")
	case !slices.Contains([]recording.Layout{"", recording.Grid, recording.Speaker, recording.SingleSpeaker}, req.Layout):
		return bridge.Errorf(bridge.BadRequest, "the layout must be grid, speaker or single-speaker")
	case req.AudioOnly && req.VideoOnly:
		return bridge.Errorf(bridge.BadRequest, "the request excludes both audio and video")
	case len(req.Meta) > recording.MaxMeta:
		return bridge.Errorf(bridge.BadRequest, "the request is larger than %d bytes", recording.MaxMeta)
	case max(len(req.Key), len(req.Group)) > maxPath:
		return bridge.Errorf(bridge.BadRequest, "the recording's key or group is longer than %d bytes", maxPath)
	}
	return nil
}

func checkEncoding(e recording.Encoding) error {
	if err := composeOptions(recording.Request{Encoding: e}, "").Validate(); err != nil {
		return bridge.Errorf(bridge.BadRequest, "%v", err)
	}
	return nil
}

func (s *Service) checkFormat(req recording.Request) error {
	needsFFmpeg := false
	switch req.Format {
	case recording.Auto:
		needsFFmpeg = req.S3 != nil // only a composed file is uploaded there
	case recording.Ogg:
	case recording.Native:
		if req.Scope != recording.Tracks || !req.Audio.IsZero() && !req.Video.IsZero() {
			return bridge.Errorf(bridge.BadRequest, "the format native requires exactly one track")
		}
	case recording.WebM:
		needsFFmpeg = req.Scope == recording.Room || req.S3 != nil
	case recording.MP4, recording.MP3:
		needsFFmpeg = true
	default:
		return bridge.Errorf(bridge.BadRequest, "the format must be mp4, webm, ogg or mp3")
	}
	if needsFFmpeg && s.findFFmpeg() == "" {
		return bridge.Errorf(bridge.NotSupported, "the format %s needs FFmpeg, which the server does not have (recorder.ffmpeg)", cmp.Or(req.Format, recording.MP4))
	}
	return nil
}

// checkBucket refuses a requester's bucket on a server that the operator has not listed.
func (s *Service) checkBucket(b *recording.S3) error {
	if b == nil {
		return nil
	}
	if !slices.ContainsFunc(s.cfg.S3Endpoints, func(listed string) bool { return isSameEndpoint(listed, *b) }) {
		return bridge.Errorf(bridge.Forbidden, "the S3 endpoint is not listed in recorder.s3_endpoints")
	}
	client, err := newBucket(*b, "")
	if err == nil {
		client.close()
	}
	return err
}

// Limits of a path, in bytes. They leave room for an id and an extension within the limits of file systems and S3.
const (
	maxPath    = 700
	maxSegment = 200
)

// cleanPath returns a requested path relative to the directory. A trailing slash is preserved.
func cleanPath(name string) (string, error) {
	if len(name) > maxPath || !utf8.ValidString(name) || strings.ContainsFunc(name, func(c rune) bool { return unicode.IsControl(c) || c == '\\' }) {
		return "", bridge.Errorf(bridge.BadRequest, "the file's path must have at most %d bytes, and no control characters or backslashes", maxPath)
	}
	segments := slices.DeleteFunc(strings.Split(name, "/"), func(s string) bool { return s == "" || s == "." })
	switch {
	case len(segments) == 0:
		return "", nil
	case slices.Contains(segments, ".."):
		return "", bridge.Errorf(bridge.BadRequest, `the file's path must not contain ".."`)
	case slices.ContainsFunc(segments, func(s string) bool { return len(s) > maxSegment }):
		return "", bridge.Errorf(bridge.BadRequest, "a name in the file's path is longer than %d bytes", maxSegment)
	case strings.EqualFold(segments[0], capturesDir):
		return "", bridge.Errorf(bridge.BadRequest, "the file's path must not start with %q, which is reserved", capturesDir)
	case strings.HasSuffix(name, "/"):
		segments = append(segments, "")
	}
	return strings.Join(segments, "/"), nil
}

// mediaTypes maps the extensions of a recording's files to their types.
var mediaTypes = map[string]string{
	".mp4": "video/mp4", ".webm": "video/webm", ".ogg": "audio/ogg", ".mp3": "audio/mpeg", ".jsonl": "application/x-ndjson",
}

func mediaType(name string) string {
	return cmp.Or(mediaTypes[path.Ext(name)], "application/octet-stream")
}

// withExtension replaces a known extension, or appends one.
func withExtension(name, extension string) string {
	if old := path.Ext(name); mediaTypes[strings.ToLower(old)] != "" {
		name = strings.TrimSuffix(name, old)
	}
	return name + extension
}

// withID inserts a recording's id before the extension, unless the name has it.
func withID(name string, id bridge.UUID) string {
	extension := path.Ext(name)
	return strings.TrimSuffix(strings.TrimSuffix(name, extension), "-"+id.String()) + "-" + id.String() + extension
}

func defaultName(r recording.Recording) string {
	return recording.ToFileName(r.RoomName()) + r.Created.UTC().Format("-2006-01-02T150405")
}

func newPathError(cause error) error {
	return &bridge.Error{Code: bridge.BadRequest, Msg: "the file's path cannot be used: " + rootCause(cause).Error(), Err: cause}
}

// intendedPath returns the name of a new recording's file.
func intendedPath(r recording.Recording) string {
	name := r.Path
	if name == "" || strings.HasSuffix(name, "/") {
		name += defaultName(r)
	}
	switch {
	case r.Format != recording.Native:
		return withExtension(name, "."+string(cmp.Or(r.Format, recording.MP4)))
	case r.AudioOnly:
		return withExtension(name, ".ogg")
	case path.Ext(name) == ".mp4":
		return name
	}
	return withExtension(name, ".webm") // corrected when the codec is known
}

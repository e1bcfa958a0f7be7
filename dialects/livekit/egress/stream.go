package egress

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/livekit/protocol/livekit"
	"github.com/livekit/protocol/utils"
	"github.com/twitchtv/twirp"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"

	"dragoman/bridge"
	"dragoman/bridge/recording"
	"dragoman/dialects/livekit/internal/api"
)

// liveOption is an option of librtmp that LiveKit accepts after a URL. It has no effect on a publisher.
const liveOption = " live=1"

// unsupportedSchemes are the other schemes that LiveKit accepts. An error may name only these, because any other text may be a key.
var unsupportedSchemes = []string{"srt", "twitch", "mux", "ws", "wss"}

// addDestinations accepts nil, and an output without URLs.
func (s *egressSpec) addDestinations(stream *livekit.StreamOutput) error {
	if p := stream.GetProtocol(); p != livekit.StreamProtocol_DEFAULT_PROTOCOL && p != livekit.StreamProtocol_RTMP {
		return api.ErrUnimplemented("the stream protocol " + p.String())
	}
	destinations, err := parseDestinations("urls", stream.GetUrls())
	s.Outputs = append(s.Outputs, destinations...)
	return err
}

// parseDestinations returns an output for each distinct URL. The recorder checks their syntax and hosts.
func parseDestinations(field string, urls []string) (all []recording.Output, err error) {
	for _, url := range urls {
		if scheme, _, _ := strings.Cut(strings.ToLower(url), "://"); slices.Contains(unsupportedSchemes, scheme) {
			return nil, api.ErrUnimplemented(scheme + ":// in " + field)
		}
		o := recording.Output{Kind: recording.RTMP, URL: destinationOf(url), Label: redactURL(url)}
		if slices.ContainsFunc(all, func(other recording.Output) bool { return other.URL == o.URL }) {
			continue
		}
		if all = append(all, o); len(all) > recording.MaxDestinations {
			return nil, twirp.ResourceExhausted.Errorf("%s may have at most %d entries", field, recording.MaxDestinations)
		}
	}
	return all, nil
}

func destinationOf(url string) bridge.Secret {
	return bridge.Secret(strings.TrimSuffix(url, liveOption))
}

// redactURL returns LiveKit's form of a URL, in which at most the first and last three bytes of the key remain:
// rtmp://host/app/{abc...xyz}. It also hides the secrets of the other forms that the recorder accepts: a user and a
// password, a query, the only segment of a path, a key before a trailing slash, and a key with slashes after "//".
func redactURL(url string) string {
	url, live := strings.CutSuffix(url, liveOption)
	scheme, rest, _ := strings.Cut(url, "://")
	authority, location, _ := strings.Cut(rest, "/")
	if !strings.EqualFold(scheme, "rtmp") && !strings.EqualFold(scheme, "rtmps") || strings.ContainsAny(authority, "?#") {
		return "{...}"
	}
	app, _, hasDoubleSlash := strings.Cut(location[:strings.IndexAny(location+"?", "?#")], "//")
	key := strings.LastIndexByte(strings.TrimRight(app, "/ \t\r\n"), '/') + 1
	if hasDoubleSlash && strings.Trim(location[len(app):], "/ \t\r\n") != "" {
		key = len(app) + 1
	}
	host := authority[strings.LastIndexByte(authority, '@')+1:]
	url = strings.ToValidUTF8(scheme+"://"+host+"/"+location[:key]+utils.RedactIdentifier(location[key:]), "")
	if live {
		url += liveOption
	}
	return url
}

// WithoutStreamKeys returns a room configuration, which may be nil, for a token that this server signs. The result lacks
// an egress that has a stream's URL.
func WithoutStreamKeys(c *livekit.RoomConfiguration) *livekit.RoomConfiguration {
	if c.GetEgress() == nil {
		return c
	}
	found := false
	_ = protorange.Range(c.GetEgress().ProtoReflect(), func(v protopath.Values) error { // fails only if the function does
		f := v.Index(-1).Step.FieldDescriptor()
		found = found || f != nil && (f.Name() == "urls" || f.Name() == "destinations")
		return nil
	})
	if found {
		c = proto.CloneOf(c)
		c.Egress = nil
	}
	return c
}

// defaultSegmentSeconds is LiveKit's default.
const defaultSegmentSeconds = 4

// addSegments accepts nil.
func (s *egressSpec) addSegments(q *livekit.SegmentedFileOutput, bucket *livekit.S3Upload) error {
	switch {
	case q == nil:
		return nil
	case livekit.SegmentedFileProtocol_name[int32(q.GetProtocol())] == "":
		return api.ErrUnimplemented("this protocol of segments")
	case livekit.SegmentedFileSuffix_name[int32(q.GetFilenameSuffix())] == "":
		return api.ErrUnimplemented("this filename_suffix")
	}
	hls, err := nameSegments(q, s.defaultName())
	if err != nil {
		return err
	}
	hls.Seconds = cmp.Or(int(q.GetSegmentDuration()), defaultSegmentSeconds)
	hls.FMP4 = q.GetProtocol() == livekit.SegmentedFileProtocol_HLS_FMP4_PROTOCOL
	hls.TimestampSuffix = q.GetFilenameSuffix() == livekit.SegmentedFileSuffix_TIMESTAMP
	hls.S3, err = parseBucket(bucket)
	s.Outputs = append(s.Outputs, recording.Output{Kind: recording.Segments, HLS: hls})
	return err
}

// nameSegments returns the templates of an output's paths, by LiveKit's rules (PROTOCOL.md 16).
func nameSegments(q *livekit.SegmentedFileOutput, defaultName string) (recording.HLS, error) {
	const extension = ".m3u8"
	split := func(name string) (dir, file string) {
		return path.Split(strings.TrimSuffix(strings.TrimLeft(name, "/"), extension))
	}
	dir, playlist := split(q.GetPlaylistName())
	liveDir, live := split(q.GetLivePlaylistName())
	subdir, prefix := split(q.GetFilenamePrefix())
	if dir == "" || dir == subdir {
		dir, subdir = subdir, ""
	}
	playlist = cmp.Or(playlist, prefix, defaultName)
	hls := recording.HLS{Playlist: dir + playlist + extension, Prefix: dir + subdir + cmp.Or(prefix, playlist)}
	switch {
	case liveDir != "" && liveDir != dir:
		return hls, twirp.InvalidArgumentError("live_playlist_name", "must be in the directory of playlist_name")
	case live == playlist:
		return hls, twirp.InvalidArgumentError("live_playlist_name", "must differ from playlist_name")
	case live != "":
		hls.LivePlaylist = dir + live + extension
	}
	return hls, nil
}

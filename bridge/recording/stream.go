package recording

import (
	"context"
	"time"

	"dragoman/bridge"
)

// Streamer is a Service that streams rooms. A stream is a recording with Request.Outputs, which share one picture and one
// encoder. Start accepts such a request, and Control, Get and List apply to it. It ends when no output is left running.
type Streamer interface {
	// CanStream returns NotSupported unless the operator has enabled a kind of output, and the node has FFmpeg.
	CanStream(kind OutputKind) error
	// CheckOutput validates an output without connecting. It returns BadRequest for an invalid URL or name, and Forbidden
	// for a destination that the operator does not allow. Its errors never contain a stream key.
	CheckOutput(ctx context.Context, o Output) error
	// JoinStream adds the outputs of a request to the room's running stream with the key SharedStream, or starts that
	// stream. An output that is already running stays as it is.
	JoinStream(ctx context.Context, req Request) (Recording, error)
	// ChangeStream applies a change as a whole. It returns Closed if the stream has ended, NotFound for an unknown output,
	// and TooMany above MaxDestinations.
	ChangeStream(ctx context.Context, id bridge.UUID, c Change) (Recording, error)
	// ReadWatchFile returns WatchPlaylist, or a file that it names, of a stream's output of the kind Watch. The result is
	// shared and must not be modified. A file that does not exist, or not yet, is NotFound.
	ReadWatchFile(ctx context.Context, id bridge.UUID, name string) ([]byte, error)
}

const (
	// SharedStream is the Key of the stream that the meeting view, k3k and the operator share.
	SharedStream = "live"
	// MaxDestinations limits the running RTMP outputs of a stream.
	MaxDestinations = 5
	// WatchPlaylist is the name of the HLS playlist of a Watch output. Its segments are fragmented MP4.
	WatchPlaylist = "live.m3u8"
)

// OutputKind is the protocol of an output.
type OutputKind string

// The kinds of outputs. A stream has at most one Segments and one Watch output.
const (
	RTMP     OutputKind = "rtmp"     // RTMP or RTMPS to Output.URL
	Segments OutputKind = "segments" // HLS in the recorder's directory or in a bucket
	Watch    OutputKind = "watch"    // HLS in memory, for the watch page; its ID is always "watch"
)

// Output is a destination of a stream. The JSON form is the stored form.
type Output struct {
	// ID is unique within a stream. The service chooses one if it is empty. Adding the ID of an ended output replaces it.
	ID   string     `json:"id"`
	Kind OutputKind `json:"kind"`
	// URL includes the stream key. It is stored encrypted, and is empty in a Recording.
	URL bridge.Secret `json:"-"`
	// HLS describes an output of the kind Segments.
	HLS HLS `json:"hls,omitzero"`
	// Label is the output's name in the protocol of Request.Dialect, which alone reads it. It is stored in clear.
	Label string `json:"label,omitempty"`

	// The service sets the remaining fields.

	Address   string             `json:"address,omitempty"` // URL without its secrets
	State     bridge.OutputState `json:"state,omitempty"`
	Reason    string             `json:"reason,omitempty"` // why it has failed or is reconnecting; safe to show to users
	Retries   int                `json:"retries,omitempty"`
	LastRetry time.Time          `json:"last_retry,omitzero"`
	Started   time.Time          `json:"started,omitzero"`
	Ended     time.Time          `json:"ended,omitzero"`

	PlaylistLocation     string `json:"playlist_location,omitempty"` // an absolute path or a URL, like Recording.Location
	LivePlaylistLocation string `json:"live_playlist_location,omitempty"`
	SegmentCount         int    `json:"segment_count,omitempty"`
	Size                 int64  `json:"size,omitempty"` // bytes of all segments
}

// HLS describes the files of a Segments output. The names are paths like Request.Path; the service fills in empty ones,
// except LivePlaylist.
type HLS struct {
	Prefix          string `json:"prefix,omitempty"`           // of the segments
	TimestampSuffix bool   `json:"timestamp_suffix,omitempty"` // segments end in their time, and not in an index
	Playlist        string `json:"playlist,omitempty"`         // lists all segments
	LivePlaylist    string `json:"live_playlist,omitempty"`    // lists the last five
	Seconds         int    `json:"seconds,omitempty"`          // of a segment; 0: 4
	FMP4            bool   `json:"fmp4,omitempty"`             // fragmented MP4 instead of MPEG-TS
	// S3 replaces the operator's storage. It is stored encrypted, and is nil in a Recording.
	S3    *S3   `json:"-"`
	Place Place `json:"place,omitempty"` // set by the service
}

// Place is the storage of a Segments output.
type Place string

// The places.
const (
	InDirectory Place = "directory"
	InBucket    Place = "bucket"     // the operator's
	InOwnBucket Place = "own_bucket" // HLS.S3
)

// Change is a change of a running stream. Zero fields change nothing.
type Change struct {
	Add []Output
	// Remove, Pause and Resume have IDs. A paused RTMP output sends nothing; other kinds cannot pause.
	Remove, Pause, Resume []string
	RemoveURLs            []bridge.Secret // with their keys, or as Output.Address
	Layout                Layout
}

// IsStream reports whether the request has live outputs.
func (r Request) IsStream() bool { return len(r.Outputs) > 0 }

// HasFile reports whether the request is for a file, which a stream need not have.
func (r Request) HasFile() bool { return !r.IsStream() || r.WithFile }

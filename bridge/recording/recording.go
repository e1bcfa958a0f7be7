// Package recording declares the recording service that dialects and the admin API use. Package media/recorder
// implements it.
package recording

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"time"

	"dragoman/bridge"
)

// Service records rooms. Every method works on every node, and is safe for concurrent use. The service does not
// authorize its callers. An unknown id is NotFound.
type Service interface {
	// Start validates and stores a request, and returns the recording in the state Starting. It becomes Active when
	// the room has been notified, which precedes any capture. Start returns NotFound for an unknown room, participant
	// or track; Exists for a Key in use; NotSupported if the format needs FFmpeg, which is missing;
	// Forbidden for a track that may not be recorded or an S3 endpoint that is not listed; TooMany
	// at a limit; and Unavailable while the disk is full or the node drains.
	Start(ctx context.Context, req Request) (Recording, error)
	// Control pauses, resumes or stops the capture. It returns Closed if the capture has ended. After Stop, the
	// recording is Ending and its Key is free. Retry returns BadRequest unless the recording is Retryable.
	Control(ctx context.Context, id bridge.UUID, a Action) (Recording, error)
	// Get returns a recording.
	Get(ctx context.Context, id bridge.UUID) (Recording, error)
	// List returns a page of recordings, newest first, and the number of all that match.
	List(ctx context.Context, f Filter) (page []Recording, total int, err error)
	// Open opens one of Recording.Files by name; "" is the first. ctx must last until the file is closed. Open
	// returns NotFound if there is no such file, and NotSupported if the file is in the bucket of Request.S3.
	Open(ctx context.Context, id bridge.UUID, name string) (io.ReadSeekCloser, File, error)
	// Delete deletes a recording and its files, except those in the bucket of Request.S3. It returns BadRequest if
	// the recording has not finished.
	Delete(ctx context.Context, id bridge.UUID) error
	// SetPlan stores a dialect's plan for automatic recordings of a running room; see dialects.RecordingPlanner. It
	// must be called before the first participant joins. A plan has at most 32 KiB and is stored encrypted. The
	// samples are validated as by Start, except for their subjects and the limits.
	SetPlan(ctx context.Context, room bridge.RoomID, dialect string, plan []byte, samples ...Request) error
}

// Mover is a Service that moves recordings between the directories of a cluster's nodes.
type Mover interface {
	// ListUnshared returns up to MaxPage ended recordings whose files only one running node has, and the number of all.
	// node is its name or ID, or "" for the local one. Without a cluster, the error is NotSupported.
	ListUnshared(ctx context.Context, node string) (page []Recording, total int, err error)
	// MoveHere moves the files of a finished recording to the local node.
	MoveHere(ctx context.Context, id bridge.UUID) (Recording, error)
}

// Action is an operation on a recording.
type Action string

// The actions. Pause and Resume are idempotent. The room is shown as being recorded during a pause.
const (
	Pause  Action = "pause"
	Resume Action = "resume"
	Stop   Action = "stop"
	Retry  Action = "retry" // compose and store a finished recording again
)

// Scope is the part of a room that is recorded. A recording ends with its subject.
type Scope string

// The scopes.
const (
	Room        Scope = "room"        // all participants
	Participant Scope = "participant" // the publications of Request.Participant from Request.Source
	Tracks      Scope = "tracks"      // Request.Audio and Request.Video; one of them may be zero
)

// Layout is the arrangement of videos in a composed file.
type Layout string

// The layouts.
const (
	Grid          Layout = "grid"
	Speaker       Layout = "speaker" // the screen or the speaker, beside the other participants
	SingleSpeaker Layout = "single-speaker"
)

// Format is the type of the resulting file. Except for Auto and Native, it is the file name's extension.
type Format string

// The formats.
const (
	// Auto is MP4, or Ogg for audio only. Without FFmpeg, the captured files are the result.
	Auto Format = ""
	// Native is a track as it was sent: Ogg for Opus, MP4 for H.264 and WebM for other video. It requires the scope
	// Tracks with one track, and no FFmpeg.
	Native Format = "native"
	MP4    Format = "mp4"  // H.264 and AAC; needs FFmpeg
	WebM   Format = "webm" // needs FFmpeg, unless one publication was captured as one WebM file; Ogg for audio only
	Ogg    Format = "ogg"  // Opus; implies AudioOnly
	MP3    Format = "mp3"  // implies AudioOnly; needs FFmpeg
)

// Request describes a recording. The JSON form is the stored form, so its names must not change.
type Request struct {
	Room  bridge.RoomID `json:"room"`
	Scope Scope         `json:"scope"` // empty: Room

	Participant bridge.ParticipantID `json:"participant,omitzero"`
	Source      bridge.Source        `json:"source,omitempty"`
	Audio       bridge.PublicationID `json:"audio,omitzero"`
	Video       bridge.PublicationID `json:"video,omitzero"`

	AudioOnly bool   `json:"audio_only,omitempty"`
	VideoOnly bool   `json:"video_only,omitempty"`
	Layout    Layout `json:"layout,omitempty"` // empty: Grid
	Light     bool   `json:"light,omitempty"`  // a light background instead of a dark one
	Format    Format `json:"format,omitempty"`

	Encoding Encoding `json:"encoding,omitzero"`

	// Path is the file's name relative to the directory or bucket, with slashes. It may be empty. A leading slash is
	// dropped, and a path that leaves the directory is BadRequest. The service corrects the extension, and inserts
	// the recording's id if another recording has the name; Recording.Path is the result.
	Path string `json:"path,omitempty"`
	// S3 replaces the operator's storage for the resulting file. It is nil in a Recording.
	S3 *S3 `json:"-"`

	// Outputs makes the recording a stream; see Streamer. A stream has no file unless WithFile is set.
	Outputs  []Output `json:"outputs,omitempty"`
	WithFile bool     `json:"with_file,omitempty"`

	// Key, if set, is unique among the room's recordings that are Starting or Active.
	Key string `json:"key,omitempty"`
	// Group is a label to list by, such as the room that a breakout room belongs to. Empty: Room.
	Group string `json:"group,omitempty"`
	// Parent is the main room of a breakout room. The service sets it.
	Parent bridge.RoomID `json:"parent,omitempty"`
	// Dialect is the name of the dialect that starts the recording, "admin", or empty for the room's setting.
	Dialect string `json:"dialect,omitempty"`
	// Meta has at most MaxMeta bytes, which only that dialect interprets. It is stored in clear: no credentials.
	Meta []byte `json:"meta,omitempty"`
	// By and ByName identify the user that starts the recording. They may be empty.
	By     bridge.UserID `json:"by,omitempty"`
	ByName string        `json:"by_name,omitempty"`
	// Starter is the participant that starts the recording. It may be zero.
	Starter bridge.ParticipantID `json:"starter,omitzero"`
	// Client is the account and address against whose budgets the recording counts. It is zero for the operator.
	Client bridge.Creator `json:"-"`

	// Refusal is set by a plan that its dialect could not accept. The recording fails with this reason.
	Refusal string `json:"-"`
}

// RoomName returns the room's name for users. For an internal room, whose id is secret, that is Parent or Group.
func (r Request) RoomName() string {
	if r.Room.Internal() {
		return cmp.Or(string(r.Parent), r.Group)
	}
	return string(r.Room)
}

// Encoding configures the encoders of a composed file. A zero field selects the default.
type Encoding struct {
	Width           int     `json:"width,omitempty"`  // pixels
	Height          int     `json:"height,omitempty"` // pixels
	FrameRate       int     `json:"frame_rate,omitempty"`
	VideoBitrate    int     `json:"video_bitrate,omitempty"` // upper limit, in kbit/s
	KeyFrameSeconds float64 `json:"key_frame_seconds,omitempty"`
	Profile         string  `json:"profile,omitempty"`       // of H.264: baseline, main or high
	AudioBitrate    int     `json:"audio_bitrate,omitempty"` // kbit/s
	SampleRate      int     `json:"sample_rate,omitempty"`   // Hz
}

// ReservedDir is the directory with which Request.Path must not start, in any letter case.
const ReservedDir = "captures"

// MaxMeta is the size limit of Request.Meta, in bytes.
const MaxMeta = 16 << 10

// S3 is a bucket of the requester.
type S3 struct {
	Endpoint                        string // a URL in recorder.s3_endpoints; empty: https://s3.amazonaws.com
	Region, Bucket                  string
	AccessKey, Secret, SessionToken bridge.Secret
	PathStyle                       bool
}

// LogValue hides the bucket from slog, because a URL may contain credentials.
func (S3) LogValue() slog.Value { return slog.StringValue("redacted") }

// State is the phase of a recording.
type State string

// The states. The last four are final, except that a retry can complete a Failed recording.
const (
	Starting     State = "starting"
	Active       State = "active"
	Ending       State = "ending" // the capture has ended; the files are composed and stored
	Complete     State = "complete"
	Failed       State = "failed"        // Files has what was captured
	Aborted      State = "aborted"       // ended before anything was captured
	LimitReached State = "limit_reached" // complete, but stopped by a limit
)

// Running reports whether the capture has not ended.
func (s State) Running() bool { return s == Starting || s == Active }

// Finished reports whether the state is final.
func (s State) Finished() bool { return !s.Running() && s != Ending }

// Recording is a request with its progress and result. The JSON form is the stored form.
type Recording struct {
	Request
	ID          bridge.UUID   `json:"id"`
	Node        bridge.NodeID `json:"node"`                  // that captures it
	RoomCreated time.Time     `json:"room_created,omitzero"` // bridge.Info.Created
	State       State         `json:"state"`
	Paused      bool          `json:"paused,omitempty"`
	Reason      string        `json:"reason,omitempty"` // why it ended or failed; safe to show to users

	// Title and Unlisted are those of the room, or of a breakout room's main room.
	Title    string `json:"title,omitempty"`
	Unlisted bool   `json:"unlisted,omitempty"`
	// NoWebhooks is set for a room with bridge.AttrNoWebhooks.
	NoWebhooks bool `json:"no_webhooks,omitempty"`

	Progress  Progress  `json:"progress,omitzero"`
	RetryAt   time.Time `json:"retry_at,omitzero"` // the earliest time of the next attempt; zero: none is planned
	Retryable bool      `json:"-"`                 // Entry.CanRetry, set by the store

	Created  time.Time     `json:"created"`
	Updated  time.Time     `json:"updated"`
	Started  time.Time     `json:"started,omitzero"` // of the capture
	Ended    time.Time     `json:"ended,omitzero"`   // of the capture
	Duration time.Duration `json:"duration,omitempty"`

	// Location is the absolute path or the URL of the file at Path. Before the end, it is the intended one.
	Location string `json:"location,omitempty"`
	// Files is empty until the recording has finished. The first is the main result: the file at Path or, if that
	// could not be created, the best of the captured files.
	Files []File `json:"files,omitempty"`
	// Losses has at most MaxLosses items, oldest first. Only Service.Get and Service.List set their names.
	Losses []Loss `json:"losses,omitempty"`
}

// Progress describes the work on a recording after its capture. It is zero while there is none.
type Progress struct {
	Step      Step          `json:"step"`
	Done      float64       `json:"done,omitempty"`      // of the step, from 0 to 1
	Remaining time.Duration `json:"remaining,omitempty"` // estimate for the step; while Queued, including the composition
}

// Step is a kind of work on a recording.
type Step string

// The steps.
const (
	Collecting Step = "collecting" // copying captured files from other nodes or from S3
	Queued     Step = "queued"     // waiting for shorter mixes and compositions
	Mixing     Step = "mixing"
	Composing  Step = "composing"
	Uploading  Step = "uploading"
)

// File is a file of a recording.
type File struct {
	Name string `json:"name"` // without a directory; unique within the recording
	Type string `json:"type"` // media type
	Size int64  `json:"size"`
}

// Filter selects recordings. A zero field selects all.
type Filter struct {
	ID bridge.UUID
	// Account selects the recordings of the rooms that a user had stored, and those that the user has started. In another
	// user's room, the starter must still be a co-host or, with AsInvitee, an invitee.
	Account   bridge.UserID
	AsInvitee bool
	AnyRole   bool // the starter needs no role; for the operator

	Room       bridge.RoomID
	Group      string
	Dialect    string
	Key        string // implies Running
	Running    bool   // Starting or Active
	Unfinished bool   // Starting, Active or Ending
	WithFiles  bool   // finished, with at least one file
	Streams    bool   // only streams
	Recorded   bool   // no streams without a file; Account implies it, except with AnyRole or Streams
	Offset     int
	Limit      int // 0 or above MaxPage: MaxPage
}

// MaxPage is the largest number of recordings that List returns.
const MaxPage = 1000

package recording

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
)

// Store holds the recordings of all nodes. Its methods behave like those of persist.Store.
type Store interface {
	// Create returns Exists if the entry's Key or Location is in use.
	Create(ctx context.Context, e Entry) error
	// Get returns an entry, even a deleted one.
	Get(ctx context.Context, id bridge.UUID) (Entry, error)
	// List omits deleted entries; see Service.List.
	List(ctx context.Context, f Filter) (page []Recording, total int, err error)
	// ListVolume returns up to MaxPage ended recordings that have files in a volume, oldest first, and the number of all.
	ListVolume(ctx context.Context, volume string) (page []Recording, total int, err error)
	// Latest returns the room's newest entry with a Key, in any state.
	Latest(ctx context.Context, room bridge.RoomID, key string) (Entry, error)
	// Change stores the result of change. The entry's ID, Room, Key, Group, Dialect, By and ByName cannot change.
	Change(ctx context.Context, id bridge.UUID, change func(*Entry) error) (Entry, error)
	// Remove removes an entry, if it exists.
	Remove(ctx context.Context, id bridge.UUID) error
	// Renew sets the Lease of a holder's entries, and returns their IDs.
	Renew(ctx context.Context, holder string, lease time.Duration) ([]bridge.UUID, error)
	// ClockOffset returns the store's time minus the local time.
	ClockOffset(ctx context.Context) (time.Duration, error)
	// Pending returns up to MaxPage entries that are unfinished, or that are Deleted or Unrepaired and in a volume.
	Pending(ctx context.Context, volume string) ([]Entry, error)
	// Postponed returns up to MaxPage finished entries of a volume, or of none, that have a RetryAt and no valid lease.
	// Those that await FFmpeg are included only on request.
	Postponed(ctx context.Context, volume string, hasFFmpeg bool) ([]Entry, error)
	// Expire marks the finished entries that were last updated before a time as Deleted, and returns their number.
	Expire(ctx context.Context, before time.Time) (int64, error)
}

// Entry is a recording with the service's internal state. The JSON form is the stored form.
type Entry struct {
	Recording
	// Holder identifies the process that works on the entry, for the remaining time Lease. It is empty if the
	// entry needs no work.
	Holder string        `json:"-"`
	Lease  time.Duration `json:"-"`
	// Volume identifies the directory with the captured files, which several nodes may share. It is empty if the
	// files are in S3.
	Volume string `json:"-"`
	// Deleted is set until a node with access to the files has removed them.
	Deleted bool `json:"-"`

	NodeName    string `json:"node_name,omitempty"`   // unlike Node, the same after a restart
	Outcome     State  `json:"outcome,omitempty"`     // the final state, unless a later step fails; while Active: after a shutdown
	Interrupted bool   `json:"interrupted,omitempty"` // an automatic recording starts again if the meeting continues
	Unrepaired  bool   `json:"unrepaired,omitempty"`  // reported as failed by a node that could not read the files
	HasResult   bool   `json:"has_result,omitempty"`  // Files[0] is at Path; all other files are captured ones
	External    bool   `json:"external,omitempty"`    // the result belongs in the bucket of Request.S3

	Owners   []bridge.ParticipantID `json:"owners,omitempty"` // the recording ends with them; empty for the scope Room
	Epoch    int                    `json:"epoch,omitempty"`  // how often another process has continued the capture
	Remnants []Remnant              `json:"remnants,omitempty"`

	SegmentVolumes []string `json:"segment_volumes,omitempty"` // those that have files of a Segments output

	EndReason string    `json:"end_reason,omitempty"` // the part of Reason that says why the capture ended
	Warnings  []string  `json:"warnings,omitempty"`   // of the composition
	Omitted   []Loss    `json:"omitted,omitempty"`    // the video that the composition could not read
	Target    string    `json:"target,omitempty"`     // the result's intended path, while Path names a captured file
	Uploaded  bool      `json:"uploaded,omitempty"`   // the operator's bucket may have captured files, even with a Volume
	Attempts  int       `json:"attempts,omitempty"`   // how often the work was postponed
	Awaits    Condition `json:"awaits,omitempty"`
}

// Remnant is a volume other than Entry.Volume that has captured files of a recording.
type Remnant struct {
	Volume string `json:"volume"`
	Copied bool   `json:"copied,omitempty"` // the files only have to be deleted
}

// Condition must hold before the next attempt to finish a recording. The empty one always holds.
type Condition string

// The conditions.
const (
	AwaitsFFmpeg Condition = "ffmpeg"
	AwaitsSpace  Condition = "space"
	AwaitsParts  Condition = "parts" // a Remnant that was not copied is reachable
)

// NeedsCaptured reports whether the result lacks something that another composition of the captured files could add. Omitted
// video does not count for an External recording, whose credentials are deleted after the upload.
func (e Entry) NeedsCaptured() bool { return e.LacksParts() || len(e.Omitted) > 0 && !e.External }

// LacksParts reports whether captured files exist only in a Remnant.
func (e Entry) LacksParts() bool {
	return slices.ContainsFunc(e.Remnants, func(r Remnant) bool { return !r.Copied })
}

// CanRetry reports whether another attempt could improve a finished recording on which no process works.
func (e Entry) CanRetry() bool {
	idle := e.State.Finished() && !e.Unrepaired && (e.Holder == "" || e.Lease == 0)
	return idle && (!e.HasResult && len(e.Files) > 0 || !e.RetryAt.IsZero() || e.NeedsCaptured())
}

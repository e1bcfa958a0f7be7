package recording

import (
	"context"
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
	// Latest returns the room's newest entry with a Key, in any state.
	Latest(ctx context.Context, room bridge.RoomID, key string) (Entry, error)
	// Change stores the result of change. The entry's ID, Room, Key, Group, Dialect, By and ByName cannot change.
	Change(ctx context.Context, id bridge.UUID, change func(*Entry) error) (Entry, error)
	// Remove removes an entry, if it exists.
	Remove(ctx context.Context, id bridge.UUID) error
	// Renew sets the Lease of a holder's entries, and returns their IDs.
	Renew(ctx context.Context, holder string, lease time.Duration) ([]bridge.UUID, error)
	// Pending returns up to MaxPage entries that are unfinished, or that are Deleted or Unrepaired and in a volume.
	Pending(ctx context.Context, volume string) ([]Entry, error)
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
	Outcome     State  `json:"outcome,omitempty"`     // while Ending: the final state, unless a later step fails
	Interrupted bool   `json:"interrupted,omitempty"` // an automatic recording starts again if the meeting continues
	Unrepaired  bool   `json:"unrepaired,omitempty"`  // reported as failed by a node that could not read the files
	HasResult   bool   `json:"has_result,omitempty"`  // Files[0] is at Path; all other files are captured ones
	External    bool   `json:"external,omitempty"`    // the result belongs in the bucket of Request.S3
}

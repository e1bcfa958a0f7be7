package recording

import (
	"context"
	"time"

	"dragoman/bridge"
)

// Links issues the links that open a recording's player. It does not authorize its callers. Package dialects/player
// implements it.
type Links interface {
	// Issue returns a link to a recording in any state. Revoking the user by, which may be empty, revokes the link. If
	// validFor is 0, recorder.link_life applies.
	Issue(ctx context.Context, id bridge.UUID, by bridge.UserID, validFor time.Duration) (Link, error)
	// Share is Issue for a link that ListShared returns. It returns TooMany at MaxShares.
	Share(ctx context.Context, id bridge.UUID, by bridge.UserID, validFor time.Duration) (Link, error)
	// ListShared returns the valid links from Share, of all users, newest first.
	ListShared(ctx context.Context, id bridge.UUID) ([]Link, error)
	// Revoke revokes the link with a key or, if key is empty, all links that the recording has so far.
	Revoke(ctx context.Context, id bridge.UUID, key bridge.Secret) error
}

// Link opens the player of one recording on any node.
type Link struct {
	URL     bridge.Secret
	Path    bridge.Secret // URL without scheme and host
	Key     bridge.Secret // the end of URL
	Issued  time.Time     // identifies the link among those of its recording
	Expires time.Time
	Account bridge.UUID // of the issuer; zero: none
}

// MaxShares is the maximum number of a recording's shared links that are neither expired nor revoked.
const MaxShares = 100

// A Share holds the values from which a shared link can be built again.
type Share struct {
	Issued, Expires time.Time
	Account         bridge.UUID
}

// Shares lists the shared links of recordings. Its methods behave like those of persist.Store.
type Shares interface {
	// Add returns TooMany at MaxShares.
	Add(ctx context.Context, id bridge.UUID, s Share) error
	// List returns the shares of a recording, newest first. They may have expired.
	List(ctx context.Context, id bridge.UUID) ([]Share, error)
	// Delete deletes the shares that were issued in a period, which includes both times.
	Delete(ctx context.Context, id bridge.UUID, from, until time.Time) error
}

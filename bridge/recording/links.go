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
	// Revoke revokes the link with a key or, if key is empty, all links that the recording has so far.
	Revoke(ctx context.Context, id bridge.UUID, key bridge.Secret) error
}

// Link opens the player of one recording on any node.
type Link struct {
	URL     bridge.Secret
	Path    bridge.Secret // URL without scheme and host
	Key     bridge.Secret // the end of URL
	Expires time.Time
}

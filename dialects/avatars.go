package dialects

import (
	"context"

	"dragoman/bridge"
)

// An AvatarSource returns the image that a participant has uploaded, given the URL in its avatar attribute. It
// never requests that URL, which a client may have chosen. It returns NotFound if the URL is not that of the upload.
type AvatarSource func(ctx context.Context, id bridge.ParticipantID, url string) ([]byte, error)

// An AvatarDialect is a Dialect whose clients upload their avatars. The router passes its source to all dialects
// in Env.Avatars, for clients that need the image instead of a URL.
type AvatarDialect interface {
	Dialect
	// Avatars returns the source of the avatars of the dialect's participants, on all nodes.
	Avatars(env Env) AvatarSource
}

// avatarSources returns the sources of the routes' dialects, by name.
func avatarSources(routes []Route) map[string]AvatarSource {
	all := map[string]AvatarSource{}
	for _, route := range routes {
		if d, ok := route.Dialect.(AvatarDialect); ok {
			all[d.Name()] = d.Avatars(route.Env)
		}
	}
	return all
}

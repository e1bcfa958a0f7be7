package dialects

import (
	"context"
	"net/http"
	"net/url"
	"slices"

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

// AvatarRoots returns the URLs below which a dialect's avatars are, for the browser that has sent r. Only the
// configuration determines them, never another client.
type AvatarRoots func(r *http.Request) []string

// An AvatarURLDialect is a Dialect whose participants' avatar URLs may be on another origin than the page that shows them.
type AvatarURLDialect interface {
	Dialect
	// AvatarRoots returns the function that lists the locations of the dialect's avatars.
	AvatarRoots(env Env) AvatarRoots
}

func listAvatarRoots(routes []Route) (all []AvatarRoots) {
	for _, route := range routes {
		if d, ok := route.Dialect.(AvatarURLDialect); ok {
			all = append(all, d.AvatarRoots(route.Env))
		}
	}
	return all
}

// ListAvatarOrigins returns the origins from which the page requested by r may load the avatars of other dialects.
func (e Env) ListAvatarOrigins(r *http.Request) (origins []string) {
	for _, list := range e.avatarRoots {
		for _, root := range list(r) {
			if u, err := url.Parse(root); err == nil && u.Scheme != "" && u.Host != "" {
				origins = append(origins, u.Scheme+"://"+u.Host)
			}
		}
	}
	slices.Sort(origins)
	return slices.Compact(origins)
}

package livekit

import (
	"net/http"

	"github.com/twitchtv/twirp"

	"dragoman/dialects/livekit/internal/api"
)

// unimplementedHandler responds to every authenticated call of a service with Twirp's "unimplemented".
func (srv *server) unimplementedHandler(reason string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, err := srv.authenticate(r.Context(), r)
		if err == nil {
			err = twirp.Unimplemented.Error(reason)
		}
		_ = twirp.WriteError(w, api.TwirpError(err)) // fails only if the caller has disconnected
	}
}

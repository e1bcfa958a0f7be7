package livekit

import (
	"net/http"

	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"
)

// missingServices maps the path prefixes of the services that a LiveKit server has, and this one lacks, to their
// names.
var missingServices = map[string]string{livekit.SIPPathPrefix: "SIP"}

// unimplementedHandler responds to every authenticated call of a service with Twirp's "unimplemented".
func (d *server) unimplementedHandler(reason string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, err := d.authenticate(r.Context(), r)
		if err == nil {
			err = twirp.Unimplemented.Error(reason)
		}
		_ = twirp.WriteError(w, twirpError(err)) // fails only if the caller has disconnected
	}
}

package livekit

import (
	"net/http"

	"github.com/livekit/protocol/livekit"
	"github.com/twitchtv/twirp"

	"dragoman/dialects"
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

// registerUnimplemented registers the services and methods that LiveKit's SDKs call, and for which no server is mounted.
func (srv *server) registerUnimplemented(mux dialects.Mux) {
	for _, service := range []string{
		livekit.ConnectorPathPrefix, livekit.PhoneNumberServicePathPrefix, livekit.CloudAgentPathPrefix, livekit.AgentSimulationPathPrefix,
		livekit.ReplayPathPrefix,
	} {
		mux.Handle(service, withCORS(srv.unimplementedHandler("only LiveKit Cloud has this service")))
	}
	mux.Handle(livekit.SIPPathPrefix+"CreateSIPTrunk", withCORS(srv.unimplementedHandler("CreateSIPTrunk is obsolete: use CreateSIPInboundTrunk")))
}

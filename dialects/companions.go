package dialects

import (
	"net/http"
	"strings"

	"dragoman/bridge"
)

// CompanionPath is the path below a dialect's root at which Env.MountCompanions serves LiveKit's client protocol.
const CompanionPath = "/livekit"

// CompanionCredentials let a client open a LiveKit connection that carries the media of its session.
type CompanionCredentials struct {
	URL   string // ws or wss, without a trailing slash
	Room  string
	Token bridge.Secret // differs at each call
}

// CompanionOptions adapt a companion's view to its client.
type CompanionOptions struct {
	// RevokeMicrophone removes the microphone from the client's permitted sources while the room has disabled it.
	RevokeMicrophone bool `json:"revoke_microphone,omitempty"`
}

// A CompanionIssuer returns the credentials for a ticket. r is the request of the client's signalling connection.
type CompanionIssuer func(r *http.Request, t bridge.CompanionTicket, o CompanionOptions) (CompanionCredentials, error)

// CompanionURL returns CompanionCredentials.URL for the client that has sent r.
func (e PublicEndpoints) CompanionURL(r *http.Request) string {
	u := e.Root(r)
	if label, _, _ := strings.Cut(u.Hostname(), "."); label == e.Label {
		u.Path = "/"
	}
	u.Scheme = strings.Replace(u.Scheme, "http", "ws", 1)
	return u.JoinPath(CompanionPath).String()
}

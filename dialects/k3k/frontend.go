package k3k

import (
	"errors"
	"net/http"
	"regexp"
	"strconv"

	"dragoman/bridge"
)

// The minor versions of the web frontend 1.x that changed the protocol (PROTOCOL.md 13.7).
const (
	sincePresenterState = 2
	sinceWaitingList    = 3
	sinceNewProtocol    = 4
	sinceSpeakers       = 10
	sinceHandReplies    = 11
	sinceStreams        = 15
	sinceDetails        = 17
	sinceForceMute      = 18
	sinceRenameEvent    = 22
	newestFrontend      = 22
)

// frontend is the range of minor versions that a client may have. The page does not name its version, so it receives
// the messages of all versions in the range (DECISIONS.md 25).
type frontend struct{ oldest, newest int }

func (f frontend) mayHave(since int) bool { return f.newest >= since }
func (f frontend) mayLack(since int) bool { return f.oldest < since }

// baseFrontend stands for the clients other than the web frontend: Mustang, gateways and the lobby.
func baseFrontend() frontend { return frontend{sinceNewProtocol, sinceNewProtocol} }

var frontendPattern = regexp.MustCompile(`^v?1\.(\d+)(\.\d+)?$`)

// parseFrontend returns the minor version in Config.FrontendVersion.
func parseFrontend(version string) (int, error) {
	if m := frontendPattern.FindStringSubmatch(version); m != nil {
		if minor, err := strconv.Atoi(m[1]); err == nil && minor <= newestFrontend {
			return minor, nil
		}
	}
	return 0, errors.New("frontend_version: must be a version from 1.0 to 1.22, such as 1.22.1; OpenTalk 2.x is not supported")
}

// frontendOf returns the versions that the sender of a WebSocket upgrade may have.
func (srv *server) frontendOf(r *http.Request, c ticketClaims, modern bool) frontend {
	isPage := modern || !c.Mustang && r.Header.Get("Origin") != ""
	if !isPage || c.Caller != bridge.NoRole {
		return baseFrontend()
	}
	if minor, err := parseFrontend(srv.cfg.FrontendVersion); err == nil {
		return frontend{minor, minor}
	}
	if modern {
		return frontend{sinceNewProtocol, newestFrontend}
	}
	return frontend{0, sinceNewProtocol - 1}
}

// sendSince sends a message unless the client is known to be older than the message.
func (h *connHandler) sendSince(since int, namespace, message string, fields any) error {
	if !h.frontend.mayHave(since) {
		return nil
	}
	return h.send(namespace, message, fields)
}

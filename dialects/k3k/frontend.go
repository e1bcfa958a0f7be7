package k3k

import (
	"errors"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"dragoman/bridge"
)

// The versions of the web frontend that changed the protocol (PROTOCOL.md 13.7, 13.8). 1.N counts as N, and 2.N as 100+N.
const (
	sincePresenterState   = 2
	sinceWaitingList      = 3
	sinceNewProtocol      = 4
	sinceSpeakers         = 10
	sinceHandReplies      = 11
	sinceStreams          = 15
	sinceDetails          = 17
	sinceForceMute        = 18
	sinceRenameEvent      = 22
	newestWithJanus       = 22
	sinceLiveKit          = 100
	sinceRoleReplies      = 101
	sinceChatPages        = 106
	sinceGroupFallback    = 106
	sinceRejoinsOff       = 107 // the page rejoins without its devices
	sinceRestrictedButton = 108
	sinceRoomserver       = 109 // no longer k3k
)

// frontend is the range of versions that a client may have. The page does not name its version, so it receives
// the messages of all versions in the range (DECISIONS.md 25). A range never has both 1.x and 2.x.
type frontend struct{ oldest, newest int }

func (f frontend) mayHave(since int) bool { return f.newest >= since }
func (f frontend) mayLack(since int) bool { return f.oldest < since }

// baseFrontend stands for the clients other than the web frontend: Mustang, gateways and the lobby.
func baseFrontend() frontend { return frontend{sinceNewProtocol, sinceNewProtocol} }

var frontendPattern = regexp.MustCompile(`^v?([1-9])\.(\d\d?)(\.\d+)?$`)

// roomserverRefusal is for both the operator who configures such a frontend and its requests.
const roomserverRefusal = "OpenTalk's frontend 2.9 and later is not supported, because it no longer uses k3k; use 2.8 or earlier"

// parseFrontend returns the number of a version such as Config.FrontendVersion.
func parseFrontend(version string) (int, error) {
	if m := frontendPattern.FindStringSubmatch(version); m != nil {
		major, _ := strconv.Atoi(m[1]) // the pattern allows only digits
		minor, _ := strconv.Atoi(m[2])
		switch v := (major-1)*sinceLiveKit + minor; {
		case v >= sinceRoomserver:
			return 0, errors.New("frontend_version: " + roomserverRefusal)
		case v <= newestWithJanus || v >= sinceLiveKit:
			return v, nil
		}
	}
	return 0, errors.New("frontend_version: must be a version from 1.0 to 1.22 or from 2.0 to 2.8, such as 2.8.0")
}

// frontend returns the configured version, or 1.0. The REST interface is the same for all versions 1.x.
func (c Config) frontend() frontend {
	v, _ := parseFrontend(c.FrontendVersion)
	return frontend{v, v}
}

// applyJoin lets the extensions of a join replace the configured version.
func (f *frontend) applyJoin(q join) {
	if q.RoomInfo {
		*f = baseFrontend()
	} else if v, err := parseFrontend(q.Frontend); err == nil {
		*f = frontend{v, v}
	}
}

// frontendOf returns the versions that the sender of a WebSocket upgrade may have.
func (srv *server) frontendOf(r *http.Request, c ticketClaims, modern bool) frontend {
	isPage := modern || !c.Mustang && r.Header.Get("Origin") != ""
	if !isPage || c.Caller != bridge.NoRole {
		return baseFrontend()
	}
	if v, err := parseFrontend(srv.cfg.FrontendVersion); err == nil && (modern || v < sinceLiveKit) {
		return frontend{v, v}
	}
	if modern {
		return frontend{sinceNewProtocol, newestWithJanus}
	}
	return frontend{0, sinceNewProtocol - 1}
}

// sendsEnterRoom reports whether the sender of a WebSocket upgrade is known to be the web frontend. Before 1.4, its
// requests equal those of a current Mustang, so only the configuration identifies it.
func (srv *server) sendsEnterRoom(r *http.Request, c ticketClaims, modern bool) bool {
	origin := r.Header.Get("Origin")
	switch {
	case c.Caller != bridge.NoRole, origin == "": // a script may rely on the automatic entry
		return false
	case modern:
		return true
	case srv.cfg.FrontendURL != "":
		return strings.HasPrefix(strings.ToLower(srv.cfg.FrontendURL)+"/", origin+"/")
	}
	hasOldPage := srv.cfg.FrontendVersion != "" && srv.cfg.frontend().mayLack(sinceNewProtocol)
	inBrowser := strings.HasPrefix(origin, "http") && !strings.Contains(r.UserAgent(), "Electron/")
	return hasOldPage && inBrowser && !c.Mustang
}

// sendSince sends a message unless the client is known to be older than the message.
func (h *connHandler) sendSince(since int, namespace, message string, fields any) error {
	if !h.frontend.mayHave(since) {
		return nil
	}
	return h.send(namespace, message, fields)
}

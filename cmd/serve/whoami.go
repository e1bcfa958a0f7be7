package serve

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects"
)

// WhoamiPath is the path at which the shared listener reports how it sees a request. "dragoman doctor" requests it
// through http.public_url to test the reverse proxy.
const WhoamiPath = "/dragoman/mirror"

// Whoami is the response at WhoamiPath.
type Whoami struct {
	Node   string `json:"node"`   // random ID of the responding server
	Remote string `json:"remote"` // the client's IP address
	Scheme string `json:"scheme"` // http, https
	Host   string `json:"host"`   // the request's host
}

// serveWhoami responds with a Whoami, over a WebSocket if the request is an upgrade.
func (e *env) serveWhoami(w http.ResponseWriter, r *http.Request) {
	seen := Whoami{Node: e.process, Remote: dialects.Remote(r).String(), Scheme: "http", Host: r.Host}
	if r.Header.Get("X-Forwarded-Proto") == "https" {
		seen.Scheme = "https"
	}
	if !websocket.IsWebSocketUpgrade(r) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		_ = json.NewEncoder(w).Encode(seen) // fails only if the client has gone
		return
	}
	ws, err := (&websocket.Upgrader{}).Upgrade(w, r, nil)
	if err != nil {
		return // Upgrade has sent the error response
	}
	defer ws.Close()
	_ = ws.SetWriteDeadline(time.Now().Add(time.Second))
	_ = ws.WriteJSON(seen)
}

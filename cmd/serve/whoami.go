package serve

import (
	"encoding/json"
	"net/http"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/dialects"
)

// WhoamiPath is where the shared listener tells who asks how it sees them. The doctor asks
// there by http.public_url, to learn what a reverse proxy lets through.
const WhoamiPath = "/dragoman/mirror"

// Whoami is how a node sees who asks.
type Whoami struct {
	Node   string `json:"node"`   // of this process; nobody else's
	Remote string `json:"remote"` // the address
	Scheme string `json:"scheme"` // http, https
}

// mirror answers a request, and over a WebSocket where it is asked for one.
func (s *Server) mirror(w http.ResponseWriter, r *http.Request) {
	seen := Whoami{Node: s.process, Remote: dialects.Remote(r).String(), Scheme: "http"}
	if r.Header.Get("X-Forwarded-Proto") == "https" {
		seen.Scheme = "https"
	}
	if !websocket.IsWebSocketUpgrade(r) {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		_ = json.NewEncoder(w).Encode(seen) // who does not wait for it does not get it
		return
	}
	ws, err := (&websocket.Upgrader{}).Upgrade(w, r, nil)
	if err != nil {
		return // Upgrade has answered
	}
	defer ws.Close()
	_ = ws.SetWriteDeadline(time.Now().Add(time.Second))
	_ = ws.WriteJSON(seen)
}

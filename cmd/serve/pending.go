package serve

import (
	"encoding/json"
	"net"
	"net/http"

	"dragoman/config"
)

// PendingPath is the path at which the admin listener reports a Pending to "dragoman doctor". The doctor has no
// admin key, so the path is open to the node's own host, and only to it.
const PendingPath = "/dragoman/pending"

// Pending names the keys whose configured values differ from those in effect. It contains no values.
type Pending struct {
	Invalid bool     `json:"invalid,omitempty"` // the configuration cannot be loaded
	Reload  []string `json:"reload,omitempty"`  // keys that a reload applies
	Restart []string `json:"restart,omitempty"` // keys that need a restart
}

func (s *Server) servePending(w http.ResponseWriter, r *http.Request) {
	local, ok := r.Context().Value(http.LocalAddrContextKey).(net.Addr)
	from := hostOf(r.RemoteAddr)
	if !from.IsLoopback() && (!ok || from != hostOf(local.String())) {
		http.Error(w, "this path accepts only requests from the node's host", http.StatusForbidden)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	_ = json.NewEncoder(w).Encode(s.findPending()) // fails only if the client has gone
}

// findPending reads the configuration again, without applying it.
func (s *Server) findPending() (p Pending) {
	s.reloader.mu.Lock()
	defer s.reloader.mu.Unlock()
	if s.reloader.read == nil {
		return p
	}
	read, err := s.reloader.read()
	if err != nil {
		return Pending{Invalid: true}
	}
	for _, key := range s.withChangedSecrets(config.Changes(s.currentConfig(), &read), &read) {
		if isReloadable(key) {
			p.Reload = append(p.Reload, key)
		} else {
			p.Restart = append(p.Restart, key)
		}
	}
	return p
}

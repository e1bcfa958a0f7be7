package serve

import (
	"context"

	"dragoman/config"
	"dragoman/dialects/admin"
)

// findPending reads the configuration again, without applying it.
func (s *Server) findPending(ctx context.Context) admin.Pending {
	s.reloader.mu.Lock()
	defer s.reloader.mu.Unlock()
	p := admin.Pending{Reload: []string{}, Restart: []string{}}
	p.DifferingNodes, p.UncomparedNodes = s.compareConfigs(ctx)
	view := s.configured.freshView(ctx)
	p.UnknownNodes = view.Unknown
	for _, r := range view.Differing() {
		p.DifferingRooms = append(p.DifferingRooms, admin.DifferingRoom{Room: r.Room, Nodes: r.Nodes, Others: r.Others})
	}
	if s.reloader.read == nil {
		return p
	}
	read, err := s.reloader.read()
	if err != nil {
		p.Invalid = true
		return p
	}
	for _, key := range s.mounted.withChangedSecrets(config.Changes(s.currentConfig(), &read), &read) {
		if s.isRetiredKey(key, &read) {
			continue
		}
		otherDatabase := key == "store.url" && !hasSameDatabase(s.currentConfig(), &read)
		if isReloadable(key) && !otherDatabase {
			p.Reload = append(p.Reload, key)
		} else {
			p.Restart = append(p.Restart, key)
		}
	}
	return p
}

// isRetiredKey reports whether a changed key is a store.previous_key that was removed after the rotation.
func (s *Server) isRetiredKey(key string, read *config.Config) bool {
	return key == "store.previous_key" && read.Store.PreviousKey == "" && s.db.HasCurrentKey(s.life.ctx)
}

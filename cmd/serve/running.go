package serve

import (
	"context"

	"dragoman/bridge"
	"dragoman/cluster"
	"dragoman/dialects/admin"
)

func (s *Server) configureRoomList() admin.RoomsConfig {
	return admin.RoomsConfig{Running: s.listRunning}
}

// listRunning implements admin.Config.Running.
func (s *Server) listRunning(ctx context.Context) (map[string][]bridge.Info, error) {
	if s.node == nil {
		rooms, err := cluster.ListLocal(ctx, s.rooms)
		return map[string][]bridge.Info{"": rooms}, err
	}
	return s.node.ListRunning(ctx), nil
}

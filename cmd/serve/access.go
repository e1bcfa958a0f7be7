package serve

import (
	"context"

	"dragoman/bridge"
	"dragoman/bridge/access"
)

// startAccess applies the definitions of rooms and the stored credentials to all joins.
func startAccess(_ context.Context, s *Server) error {
	s.access = access.New(access.Config{
		Rooms: s.allRooms(), Local: s.rooms, Store: s.db, ConfiguredSpec: s.configured.findConfiguredSpec,
		AcceptsClients: func(ctx context.Context, room bridge.RoomID) bool {
			return !s.drainer.isDraining() || s.drainer.isLastNode() && s.rooms.Meeting(ctx, room, rejoinGrace)
		},
	})
	return nil
}

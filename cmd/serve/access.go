package serve

import (
	"context"
	"slices"

	"dragoman/bridge"
	"dragoman/bridge/access"
	"dragoman/bridge/gate"
	"dragoman/config"
	"dragoman/dialects"
)

// startAccess applies the definitions of rooms and the stored credentials to all joins.
func startAccess(ctx context.Context, s *Server) error {
	s.access = access.New(access.Config{
		Rooms: s.allRooms(), Local: s.rooms, Store: s.db.fallback, Revocations: s.db.revoked, Configured: s.configured,
		Restrictions: s.dialects.roomRestrictions(), ClosedBy: s.dialects.closedBy(),
		IgnoresCase: slices.ContainsFunc(s.dialects.policies(""), func(p dialects.Policy) bool { return p.FoldName != nil }),
	})
	s.life.spawn(func(ctx context.Context) {
		for bridge.Sleep(ctx, gate.SweepInterval) {
			_ = s.access.SaveAPIKeys(ctx) // the health check reports an unusable database
		}
	})
	names, err := liveKitKeyNames(&s.cfg)
	if err != nil || len(names) == 0 && s.node != nil { // other nodes may serve LiveKit's clients
		return err
	}
	err = s.access.SetAPIKeys(ctx, names)
	return s.repeatDuringOutage(ctx, err, func() error { return s.access.SaveAPIKeys(ctx) })
}

func liveKitKeyNames(cfg *config.Config) (names []string, err error) {
	c, err := LiveKitSection(cfg)
	for _, k := range c.EffectiveKeys(cfg.Dev) {
		names = append(names, k.Key)
	}
	return names, err
}

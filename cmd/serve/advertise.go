package serve

import (
	"context"
	"time"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/media"
)

// advertiseInterval is how often the host names in media.advertise are resolved.
const advertiseInterval = 10 * time.Second

// startAdvertising keeps the advertised media addresses current.
func startAdvertising(_ context.Context, s *Server) error {
	if s.engine == nil {
		return nil
	}
	s.life.spawn(func(ctx context.Context) {
		for bridge.Sleep(ctx, advertiseInterval) {
			s.engine.ResolveAdvertise(ctx)
			s.turn.updateMedia(s.engine)
		}
	})
	return nil
}

// applyAdvertise changes the addresses for new peer connections.
func applyAdvertise(ctx context.Context, s *Server, _, is *config.Config) ([]string, error) {
	if s.engine == nil {
		return nil, nil
	}
	defer s.turn.updateMedia(s.engine)
	return nil, s.engine.SetAdvertise(ctx, is.Media.Advertise)
}

// updateMedia passes the advertised addresses to the TURN server, if any, which relays to no others.
func (t *turnServer) updateMedia(engine *media.Engine) {
	if t != nil {
		t.SetMedia(engine.AdvertisedAddrs())
	}
}

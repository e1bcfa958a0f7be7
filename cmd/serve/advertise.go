package serve

import (
	"context"
	"time"

	"dragoman/config"
)

// advertiseInterval is how often the host names in media.advertise are resolved.
const advertiseInterval = 10 * time.Second

// startAdvertising keeps the advertised media addresses current.
func startAdvertising(_ context.Context, s *Server) error {
	s.life.spawn(func(ctx context.Context) {
		for pause(ctx, advertiseInterval) {
			s.refreshAdvertised(ctx)
		}
	})
	return nil
}

func (s *Server) refreshAdvertised(ctx context.Context) {
	s.engine.ResolveAdvertise(ctx)
	s.updateTURNMedia()
}

// applyAdvertise changes the addresses for new peer connections.
func applyAdvertise(ctx context.Context, s *Server, _, is *config.Config) ([]string, error) {
	defer s.updateTURNMedia()
	return nil, s.engine.SetAdvertise(ctx, is.Media.Advertise)
}

// updateTURNMedia passes the advertised addresses to the TURN server, which relays to no others.
func (s *Server) updateTURNMedia() {
	if s.turn != nil {
		s.turn.SetMedia(s.engine.AdvertisedAddrs())
	}
}

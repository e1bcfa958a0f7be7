package serve

import (
	"context"
	"slices"
	"time"

	"dragoman/bridge"
	"dragoman/cmd/serve/listen"
	"dragoman/dialects/admin"
	"dragoman/media"
)

// mediaMeter is the part of media.Engine that the load, the call history and the admin API use.
type mediaMeter interface {
	loadMeter
	PeerStats() []media.PeerStats
	SummarizePeers(withStreams func(bridge.RoomID) bool) []media.PeerStats
	SocketDrops() uint64
	MeasureImport(bridge.PublicationID) (bitrate int, loss float64)
}

// loadMeter measures and limits the work of the media engine.
type loadMeter interface {
	Stats() media.Stats
	WatchLoops() func(period time.Duration) time.Duration
	ControlOverload(enabled bool, cpu float64) bool
	VideoLimit() int
}

// startMedia opens the media ports, unless Options.Media replaces the engine.
func startMedia(_ context.Context, s *Server) error {
	if s.media != nil {
		s.meter = idleMeter{}
		return checkWithoutEngine(&s.cfg)
	}
	cfg := s.cfg.Media
	cfg.Log = s.log.With("part", "media")
	cfg.OnHandshakeFailure = s.taps.MediaFailed
	return listen.WithPortAdvice(openMedia(s, cfg), "media.udp") // the error names the socket that failed
}

func openMedia(s *Server, cfg media.Config) error {
	engine, err := media.New(cfg)
	if err != nil {
		return err
	}
	s.engine, s.media, s.meter = engine, engine, engine
	s.life.onClose(func(context.Context) error { return engine.Close() })
	udp, tcp := engine.Addrs()
	s.ports.update(func(p *Ports) { p.UDP, p.TCP = udp.String(), addrString(tcp) })
	export(s.metrics, mediaMetrics(), engine.Stats)
	export(s.metrics, dropMetrics(), func() media.Drops { return engine.Stats().Dropped })
	export(s.metrics, socketMetrics(), engine.Sockets)
	return nil
}

// traffic returns the receive statistics of each publication on this node.
func traffic(peers []media.PeerStats) []admin.Traffic {
	var all []admin.Traffic
	for _, p := range peers {
		for _, in := range p.Receives {
			if in.Publication.IsZero() {
				continue
			}
			t := admin.Traffic{Stream: in.Publication.String(), Track: tracks[in.Track], Layers: []admin.LayerTraffic{}}
			for _, l := range in.Layers {
				t.Layers = append(t.Layers, admin.LayerTraffic{
					RID: l.RID, Width: l.Width, Height: l.Height, Packets: l.Packets, Bytes: l.Bytes, Lost: l.Lost,
				})
			}
			all = append(all, t)
		}
	}
	return all
}

var tracks = map[bridge.Track]string{bridge.Audio: "audio", bridge.Video: "video"}

// unreachedParticipants returns the IDs of the participants whose media connection to this node could not be
// established.
func unreachedParticipants(peers []media.PeerStats) (ids []string) {
	for _, p := range peers {
		if p.Unreached && !slices.Contains(ids, p.Owner.String()) {
			ids = append(ids, p.Owner.String())
		}
	}
	return ids
}

// roundTrips returns the round-trip time of each participant's slowest peer, in milliseconds.
func roundTrips(peers []media.PeerStats) map[string]float64 {
	all := map[string]float64{}
	for _, p := range peers {
		if id := p.Owner.String(); p.RoundTrip > 0 && p.State == bridge.PeerConnected {
			all[id] = max(all[id], float64(p.RoundTrip)/float64(time.Millisecond))
		}
	}
	return all
}

// packetLoss returns the loss of each participant whose media is connected to this node.
func packetLoss(rooms *bridge.Local) map[string]admin.Loss {
	all := map[string]admin.Loss{}
	for id, t := range rooms.Traffic() {
		all[id.String()] = admin.Loss{Up: 100 * t.Up.Loss(), Down: 100 * t.Down.Loss(), Relay: 100 * t.RelayLoss}
	}
	return all
}

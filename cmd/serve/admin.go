package serve

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/history"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/dialects/admin"
	"dragoman/dialects/livekit"
	"dragoman/dialects/whip"
)

// adminAPI is the admin API, with the dashboard, the health checks and the metrics.
type adminAPI struct {
	*admin.Dialect
	handler http.Handler
}

// startAdmin builds the handler of the admin listener.
func startAdmin(_ context.Context, s *Server) error {
	keys, err := adminKeys(s.cfg.Admin.Keys)
	if err != nil {
		return err
	}
	export(s.metrics, []metric[bool]{buildMetric().with(s.version)}, func() bool { return true })
	c := admin.Config{
		Keys: keys, Open: s.cfg.Dev, Version: s.version, Local: s.rooms, Ready: s.monitor.checkReady, Started: s.life.up.Load,
		Metrics: metricsHandler(s.env), Drain: s.drainer.drainNode, Reload: s.Reload, Peerings: s.federation,
		Degraded: s.monitor.degraded, Load: s.monitor.loadReport, Pending: s.findPending, MovedID: livekit.MovedID,
		Failures: s.taps.Failures, Unsupported: s.unsupported.Report, Taps: s.taps, HasClient: s.taps.HasClient, Access: s.access,
		Removed: s.configured, IsConfigured: s.configured.isConfigured, LobbyURL: s.dialects.lobbyURL,
		RoomsConfig: s.configureRoomList(), ClientsConfig: s.configureClientReport(),
		LobbyOnly:  s.cfg.Lobby.Enabled && len(s.dialects.enabled) == 0,
		Traffic:    func() []admin.Traffic { return traffic(s.meter.PeerStats()) },
		Unreached:  func() []string { return unreachedParticipants(s.meter.PeerStats()) },
		RoundTrips: func() map[string]float64 { return roundTrips(s.meter.PeerStats()) },
		History:    func() (history.Store, time.Duration) { return s.db.Calls(), s.currentConfig().History.Retention },
		Loss:       func() map[string]admin.Loss { return packetLoss(s.rooms) },
		StreamURL: func(room bridge.RoomID, play bool) string {
			root := s.dialects.publicEndpoints(enabledDialect{}).Shared(nil)
			if root == nil { // the listeners are closing
				return ""
			}
			return strings.TrimSuffix(root.String(), "/") + whip.Path(room, play)
		},
		JoinMethods: func(room bridge.Info, invite string) []admin.JoinMethod {
			var out []admin.JoinMethod
			for _, w := range s.dialects.joinMethods(nil, room, invite) {
				out = append(out, admin.JoinMethod(w))
			}
			return out
		},
	}
	if c.Users, err = openDirectory(&s.cfg, s.db.DB, s.log); err != nil {
		return err
	}
	if s.mailer != nil {
		c.MailLinks = s.dialects.findMailLinks
	}
	s.addNodeViews(&c)
	d, mux := admin.New(c), http.NewServeMux()
	s.admin = adminAPI{d, mux}
	return d.Mount(mux, dialects.Env{
		Host: s.allRooms(), Store: s.db, Recorder: s.recorder.forDialects(), WHIP: s.whip.forDialects(), Telephone: s.cfg.SIP.Number,
		Revocations: s.db.revoked, IDs: s.dialects.completeEnv(dialects.Env{}).IDs, Log: s.log.With("dialect", "admin"),
		RecordingLinks: s.recorder.linksForDialects(), Mail: s.mailer, CalendarDomain: calendarDomain(&s.cfg),
	})
}

// adminKeys converts the configured keys to the admin API's form.
func adminKeys(configured []config.AdminKey) (keys []admin.Key, err error) {
	for _, k := range configured {
		key := admin.Key{Name: k.Name, ReadOnly: k.ReadOnly, Hash: sha256.Sum256([]byte(k.Key))}
		if k.Hash != "" {
			if _, err := hex.Decode(key.Hash[:], []byte(k.Hash)); err != nil {
				return nil, err
			}
		}
		keys = append(keys, key)
	}
	return keys, nil
}

package serve

import (
	"context"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/notify"
	"dragoman/dialects"
	"dragoman/dialects/admin"
)

// startWebhooks starts sending room events to the webhook receivers. Each node reports the rooms that it owns.
func startWebhooks(_ context.Context, s *Server) error {
	own := notifiers(s.mounted.routes)
	if len(s.cfg.Webhooks) == 0 && len(own) == 0 {
		return nil
	}
	w := notify.NewWebhooks(s.cfg.Webhooks, s.log.With("part", "webhooks"))
	w.Trace = s.tracer.webhook
	export(s.metrics, webhookMetrics(), w.Stats)
	for _, n := range own {
		startNotifier(s, n, w)
	}
	s.life.spawn(func(ctx context.Context) {
		defer w.Close()
		if len(s.cfg.Webhooks) > 0 {
			s.admin.Report(ctx, w.Send)
		}
		<-ctx.Done()
	})
	return nil
}

// notifiers returns the mounted dialects that have receivers for their own webhooks.
func notifiers(routes []dialects.Route) (all []dialects.Notifier) {
	for _, r := range routes {
		if n, ok := r.Dialect.(dialects.Notifier); ok && len(n.Webhooks()) > 0 {
			all = append(all, n)
		}
	}
	return all
}

// startNotifier sends a dialect's webhooks through w until the server stops.
func startNotifier(s *Server, n dialects.Notifier, w *notify.Webhooks) {
	var endpoints []func(room, kind string, body []byte)
	for _, h := range n.Webhooks() {
		endpoints = append(endpoints, w.Endpoint(h.URL, h.Queue, h.Sign))
	}
	s.life.spawn(func(ctx context.Context) {
		n.Notify(ctx, meetingRooms{s.rooms}, func(room, kind string, body []byte) {
			for _, post := range endpoints {
				post(room, kind, body)
			}
		})
	})
}

// meetingRooms omits health check rooms, and the dialects' internal rooms, whose names are secret.
type meetingRooms struct{ *bridge.Local }

// Rooms implements dialects.NodeRooms.
func (m meetingRooms) Rooms() []bridge.RoomID {
	return slices.DeleteFunc(m.Local.Rooms(), func(id bridge.RoomID) bool {
		return id.Internal() || strings.HasPrefix(string(id), admin.Heartbeat)
	})
}

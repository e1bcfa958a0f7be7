package serve

import (
	"context"
	"strings"

	"dragoman/bridge"
	"dragoman/bridge/notify"
	"dragoman/dialects"
	"dragoman/dialects/admin"
)

// openWebhooks precedes startRooms, so that the webhooks observe every room and stop after the rooms have ended.
func openWebhooks(_ context.Context, s *Server) error {
	s.webhooks = notify.NewWebhooks(notify.WebhookOptions{
		Store: s.db.Webhooks(), Log: s.log.With("part", "webhooks"), Trace: s.tracer.Webhook, Transport: s.httpTransport(),
		Failovers: s.db.Failovers,
		Running: func(ctx context.Context, id bridge.RoomID) bool { // false only if the cluster confirms that no node runs the room
			_, err := s.allRooms().Lookup(ctx, id)
			return bridge.CodeOf(err) != bridge.NotFound || s.life.closing.Load()
		},
	})
	s.life.onStop(func(context.Context) error {
		s.webhooks.Close()
		return nil
	})
	return nil
}

// startWebhooks starts the delivery. The receivers of the dialects are known only after they have been mounted.
func startWebhooks(_ context.Context, s *Server) error {
	own := notify.Format{Render: admin.RenderWebhook}
	for _, h := range s.cfg.Webhooks {
		own.Receivers = append(own.Receivers, notify.Receiver{Webhook: h})
	}
	formats := []notify.Format{own}
	for _, r := range s.mounted.routes {
		if n, ok := r.Dialect.(dialects.Notifier); ok {
			formats = append(formats, webhookFormat(n))
		}
	}
	if s.webhooks.Start(formats...) {
		export(s.metrics, webhookMetrics(), s.webhooks.Stats)
	}
	return nil
}

func webhookFormat(n dialects.Notifier) notify.Format {
	f := notify.Format{Name: n.Name(), Render: n.RenderWebhook}
	for _, h := range n.Webhooks() {
		f.Receivers = append(f.Receivers, notify.Receiver{
			Webhook: notify.Webhook{URL: h.URL, Queue: h.Queue, RetryFor: h.RetryFor, Unlisted: true}, Sign: h.Sign, SkipsRejected: true,
		})
	}
	return f
}

// observeRoom omits health check rooms, and the dialects' internal rooms, whose names are secret.
func (s *Server) observeRoom(at bridge.Snapshot) bridge.Observer {
	if id := at.Room.ID; at.Room.Unlisted && (id.Internal() || strings.HasPrefix(string(id), admin.Heartbeat)) {
		return nil
	}
	if !at.Room.HasWebhooks() {
		return s.recorder.observeRoom(at, nil)
	}
	return s.recorder.observeRoom(at, s.webhooks.Observe(at))
}

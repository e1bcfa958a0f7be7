package serve

import "dragoman/bridge/notify"

// openWebhooks starts sending room events to the webhook receivers. Each node reports the rooms that it owns.
func (s *Server) openWebhooks() {
	if len(s.cfg.Webhooks) == 0 && len(s.notifiers) == 0 {
		return
	}
	w := notify.NewWebhooks(s.cfg.Webhooks, s.log.With("part", "webhooks"))
	w.Trace = s.tracer.Load().webhook
	s.webhooks.Store(w)
	for _, n := range s.notifiers {
		s.startNotifier(n, w)
	}
	s.tasks.Go(func() {
		defer w.Close()
		if len(s.cfg.Webhooks) > 0 {
			s.admin.Load().Report(s.base, w.Send)
		}
		<-s.base.Done()
	})
}

package serve

import "dragoman/bridge/notify"

// openWebhooks begins to tell programs what happens in rooms. Each node tells of those that run
// on it.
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
			s.operator.Load().Report(s.base, w.Send)
		}
		<-s.base.Done()
	})
}

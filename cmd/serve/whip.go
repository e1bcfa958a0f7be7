package serve

import (
	"context"
	"sync/atomic"

	"dragoman/dialects"
	"dragoman/dialects/whip"
)

// whipTopic starts the report topics that carry a request to the WHIP service.
const whipTopic = "whip "

// openWHIP creates the WHIP service with the dialects' environment, unless it is disabled.
func openWHIP(s *Server, shared dialects.Env) {
	c := s.cfg.WHIP
	if !c.Enabled {
		return
	}
	o := whip.Options{Env: s.dialects.completeEnv(shared), Keys: s.db.StreamKeys(), MaxSessions: c.MaxSessions, MaxKeys: c.MaxKeys}
	o.Env.Log = s.log.With("dialect", whip.Name)
	o.Env.CountUse = s.countUseOf(whip.Name)
	if s.node != nil {
		o.Node, o.Cluster = s.node.Self(), reportLinks{s.node, whipTopic}
	}
	service := whip.New(o)
	s.whip.Store(service)
	s.life.onStop(func(context.Context) error {
		service.Close()
		return nil
	})
	export(s.metrics, whipMetrics(), service.Stats)
}

// whipService holds nil if WHIP is disabled. It is atomic because other nodes send requests before it is set.
type whipService struct{ atomic.Pointer[whip.Service] }

// forDialects returns Env.WHIP, which is nil if WHIP is disabled.
func (w *whipService) forDialects() dialects.WHIP {
	if service := w.Load(); service != nil {
		return service
	}
	return nil
}

func whipMetrics() []metric[whip.Stats] {
	type w = whip.Stats
	return []metric[w]{
		newMetric(gauge, "whip_sessions", "Current number of WHIP encoders and WHEP players.", func(s w) int64 { return s.Sessions }),
		newMetric(counter, "whip_sessions_started_total", "WHIP and WHEP sessions started.", func(s w) uint64 { return s.Started }),
		newMetric(counter, "whip_limited_total", "Requests refused by whip.max_sessions, whip.max_keys, limits.frame or limits.rate.", func(s w) uint64 { return s.Limited }),
	}
}

package serve

import (
	"context"

	"dragoman/cmd/serve/tracing"
)

// startTracing starts the export of spans, if a collector is configured.
func startTracing(ctx context.Context, s *Server) (err error) {
	if s.cfg.Traces.Endpoint == "" {
		return nil
	}
	node, _ := s.cfg.Cluster.NodeName() // spans are useful without a host name, too
	if s.tracer, err = tracing.Start(ctx, s.cfg.Traces, s.version, node, s.log.With("part", "traces")); err != nil {
		return err
	}
	s.life.onClose(s.tracer.Close)
	export(s.metrics, traceMetrics(), s.tracer.Stats)
	return nil
}

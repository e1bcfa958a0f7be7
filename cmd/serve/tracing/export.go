package tracing

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	"dragoman/config"
)

const (
	exportInterval = time.Second      // the longest that a span waits for its batch
	exportTimeout  = 10 * time.Second // for one request to the collector
	flushTimeout   = 5 * time.Second  // the longest that a collector can delay the node's exit
)

// spanExporter sends spans to the collector. It counts and logs failures itself, because the SDK
// reports them to a global handler, and a process may run several servers.
type spanExporter struct {
	sdktrace.SpanExporter
	cfg     config.Traces
	log     *slog.Logger
	client  *http.Client
	aborted context.Context
	abort   context.CancelFunc

	queued                atomic.Int64
	sent, failed, dropped atomic.Uint64
	failing, overflowing  atomic.Bool // so that an outage is one log line
}

func newSpanExporter(ctx context.Context, cfg config.Traces, log *slog.Logger) (*spanExporter, error) {
	endpoint, err := url.Parse(cfg.Endpoint)
	if err != nil {
		return nil, fmt.Errorf("traces.endpoint: %w", err)
	}
	if strings.Trim(endpoint.Path, "/") == "" {
		endpoint.Path = "/v1/traces"
	}
	e := &spanExporter{cfg: cfg, log: log, client: &http.Client{
		Timeout: exportTimeout, Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, IdleConnTimeout: time.Minute},
	}}
	options := []otlptracehttp.Option{otlptracehttp.WithEndpointURL(endpoint.String()), otlptracehttp.WithHTTPClient(e.client)}
	if cfg.Authorization != "" {
		options = append(options, otlptracehttp.WithHeaders(map[string]string{"Authorization": string(cfg.Authorization)}))
	}
	if e.SpanExporter, err = otlptracehttp.New(ctx, options...); err != nil {
		return nil, fmt.Errorf("traces.endpoint: %w", err)
	}
	e.aborted, e.abort = context.WithCancel(context.Background())
	return e, nil
}

// ExportSpans implements sdktrace.SpanExporter.
func (e *spanExporter) ExportSpans(ctx context.Context, spans []sdktrace.ReadOnlySpan) error {
	defer e.queued.Add(-int64(len(spans)))
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(e.aborted, cancel)()
	if err := e.SpanExporter.ExportSpans(ctx, spans); err != nil {
		if !e.failing.Swap(true) {
			e.log.Warn("span export failed: check traces.endpoint and traces.authorization", "err", e.redact(err))
		}
		e.failed.Add(uint64(len(spans)))
		return nil
	}
	e.failing.Store(false)
	e.overflowing.Store(false)
	e.sent.Add(uint64(len(spans)))
	return nil
}

// redact removes the credentials from an error, which quotes the collector's URL and response.
func (e *spanExporter) redact(err error) string {
	text := err.Error()
	if u, err := url.Parse(e.cfg.Endpoint); err == nil && len(u.Path) > 1 {
		text = strings.ReplaceAll(text, u.EscapedPath(), "/redacted")
	}
	words := strings.Fields(string(e.cfg.Authorization))
	if len(words) == 0 {
		return text
	}
	return strings.ReplaceAll(text, words[len(words)-1], "redacted")
}

// spanQueue wraps the SDK's batch processor and counts the spans that overflow the queue.
type spanQueue struct {
	sdktrace.SpanProcessor
	exporter *spanExporter
}

func newSpanQueue(e *spanExporter) spanQueue {
	return spanQueue{sdktrace.NewBatchSpanProcessor(e, sdktrace.WithMaxQueueSize(e.cfg.Queue), sdktrace.WithBatchTimeout(exportInterval)), e}
}

// OnEnd implements sdktrace.SpanProcessor. It never blocks.
func (q spanQueue) OnEnd(span sdktrace.ReadOnlySpan) {
	e := q.exporter
	if e.queued.Add(1) <= int64(e.cfg.Queue) {
		q.SpanProcessor.OnEnd(span)
		return
	}
	e.queued.Add(-1)
	e.dropped.Add(1)
	if !e.overflowing.Swap(true) {
		e.log.Warn("span queue is full, dropping spans: raise traces.queue or lower traces.sample_ratio", "queue", e.cfg.Queue)
	}
}

// Shutdown implements sdktrace.SpanProcessor. It aborts the last export instead of giving it a
// deadline, after which the SDK would leave its goroutine running.
func (q spanQueue) Shutdown(ctx context.Context) error {
	defer q.exporter.client.CloseIdleConnections()
	defer q.exporter.abort()
	defer time.AfterFunc(flushTimeout, q.exporter.abort).Stop()
	return q.SpanProcessor.Shutdown(ctx)
}

// Package tracing exports OpenTelemetry spans for joins, negotiations, relays, mail and webhooks.
package tracing

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/textproto"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"dragoman/bridge"
	"dragoman/bridge/notify"
	"dragoman/config"
)

// Attributes that several spans share; cmd/README.md lists all of them.
const (
	roomKey        = attribute.Key("dragoman.room")
	participantKey = attribute.Key("dragoman.participant")
	attemptKey     = attribute.Key("dragoman.attempt")
)

const (
	cachedJoins  = 1 << 14 // a negotiation whose join has left the cache starts a trace of its own
	maxAttribute = 256     // characters; clients choose the names of rooms
)

// Tracer records OpenTelemetry spans. Host, Media, Relay, Mail and Webhook do nothing on a nil Tracer.
type Tracer struct {
	spans    trace.Tracer
	provider *sdktrace.TracerProvider
	exporter *spanExporter
	joins    *lru.Cache[participantRef, trace.SpanContext] // the span of each participant's join
}

// Start starts the export of spans to the collector at cfg.Endpoint. version and node identify their source.
func Start(ctx context.Context, cfg config.Traces, version, node string, log *slog.Logger) (*Tracer, error) {
	service, err := resource.New(ctx, resource.WithAttributes(
		attribute.String("service.name", "dragoman"), attribute.String("service.version", version), attribute.String("service.instance.id", node),
	), resource.WithFromEnv())
	if errors.Is(err, resource.ErrPartialResource) { // the error quotes the entries, which may hold a secret
		log.Warn("ignoring entries of OTEL_RESOURCE_ATTRIBUTES that are not KEY=VALUE")
	} else if err != nil {
		return nil, fmt.Errorf("OTEL_RESOURCE_ATTRIBUTES: %w", err)
	}
	t := &Tracer{}
	if t.joins, err = lru.New[participantRef, trace.SpanContext](cachedJoins); err != nil {
		return nil, err
	}
	if t.exporter, err = newSpanExporter(ctx, cfg, log); err != nil {
		return nil, err
	}
	limits := sdktrace.NewSpanLimits()
	limits.AttributeValueLengthLimit = maxAttribute
	t.provider = sdktrace.NewTracerProvider(
		sdktrace.WithResource(service), sdktrace.WithRawSpanLimits(limits), sdktrace.WithSpanProcessor(newSpanQueue(t.exporter)),
		sdktrace.WithSampler(sdktrace.ParentBased(sdktrace.TraceIDRatioBased(cfg.SampleRatio))),
	)
	t.spans = t.provider.Tracer("dragoman")
	return t, nil
}

// Close sends the queued spans, even if ctx is done; flushTimeout bounds that.
func (t *Tracer) Close(ctx context.Context) error {
	return t.provider.Shutdown(context.WithoutCancel(ctx))
}

// Stats counts the spans that were accepted by the collector, not accepted, and dropped at a full queue.
type Stats struct{ Sent, Failed, Dropped uint64 }

// Stats returns the counters.
func (t *Tracer) Stats() Stats {
	return Stats{t.exporter.sent.Load(), t.exporter.failed.Load(), t.exporter.dropped.Load()}
}

// Relay records the setup of the media connection to another node.
func (t *Tracer) Relay(peer bridge.NodeID, began time.Time, err error) {
	t.record("relay", began, err, attribute.String("dragoman.node", string(peer)))
}

// Mail records one attempt to hand a mail to the mail server.
func (t *Tracer) Mail(id string, attempt int, began time.Time, err error) {
	t.record("mail", began, err, attribute.String("dragoman.mail", id), attemptKey.Int(attempt))
}

// record adds a span for a call that has just ended.
func (t *Tracer) record(name string, began time.Time, err error, attrs ...attribute.KeyValue) {
	if t == nil {
		return
	}
	_, span := t.spans.Start(context.Background(), name, trace.WithSpanKind(trace.SpanKindClient), trace.WithTimestamp(began), trace.WithAttributes(attrs...))
	endSpan(span, err)
}

// Webhook starts the span of one request, and adds the header by which the receiver continues
// the trace. Only the host is recorded: path and query may hold a secret.
func (t *Tracer) Webhook(r *http.Request, e notify.Event, attempt int) (done func(error)) {
	if t == nil {
		return func(error) {}
	}
	ctx, span := t.spans.Start(r.Context(), "webhook", trace.WithSpanKind(trace.SpanKindClient), trace.WithAttributes(
		roomKey.String(e.Room), attribute.String("dragoman.event", e.Type), attemptKey.Int(attempt), attribute.String("server.address", r.URL.Hostname()),
	))
	propagation.TraceContext{}.Inject(ctx, propagation.HeaderCarrier(r.Header))
	return func(err error) { endSpan(span, err) }
}

func endSpan(span trace.Span, err error) {
	if err != nil {
		class := errorClass(err)
		span.SetAttributes(attribute.String("error.type", class))
		span.SetStatus(codes.Error, class)
	}
	span.End()
}

// errorClass replaces the text of an error, which may quote a mail address or an SDP with its ICE password.
func errorClass(err error) string {
	if e, ok := errors.AsType[*bridge.Error](err); ok {
		return e.Code.String()
	}
	if e, ok := errors.AsType[*textproto.Error](err); ok {
		return fmt.Sprint("status ", e.Code)
	}
	if e, ok := errors.AsType[notify.StatusError](err); ok {
		return e.Error()
	}
	if e, ok := errors.AsType[net.Error](err); ok {
		if e.Timeout() {
			return "timeout"
		}
		return "network"
	}
	if errors.Is(err, context.Canceled) {
		return "canceled"
	}
	return "other"
}

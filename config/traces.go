package config

import (
	"net/url"
	"strings"
	"unicode"

	"dragoman/bridge"
)

// Traces is the export of OpenTelemetry spans for joins, negotiations, relays, mails and webhooks.
type Traces struct {
	// URL of the collector that receives OTLP over HTTP, such as http://127.0.0.1:4318. Without a path, /v1/traces
	// is added. Empty: tracing is off.
	Endpoint string
	// Value of the Authorization header for the collector, including the scheme (Bearer, Basic). Empty: none.
	Authorization bridge.Secret
	// Fraction of traces to record, from 0 (none) to 1 (all).
	SampleRatio float64
	// Maximum number of spans queued for export, from 1 to 1000000. Further spans are dropped and counted.
	Queue int
}

// maxTraceQueue guards against typos, because the queue is allocated at startup.
const maxTraceQueue = 1_000_000

func (t Traces) check(p *Problems) {
	if t.Endpoint == "" {
		return
	}
	// The messages do not quote the value, which may contain a password.
	switch u, err := url.Parse(t.Endpoint); {
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		p.addf("traces.endpoint", "is not a URL like http://127.0.0.1:4318")
	case u.User != nil || u.RawQuery != "":
		p.addf("traces.endpoint", "has a user or a query: put credentials in traces.authorization")
	}
	if strings.ContainsFunc(string(t.Authorization), unicode.IsControl) {
		p.addf("traces.authorization", "must be a single line")
	}
	if valid := t.SampleRatio >= 0 && t.SampleRatio <= 1; !valid {
		p.addf("traces.sample_ratio", "%v is not between 0 and 1", t.SampleRatio)
	}
	if t.Queue < 1 || t.Queue > maxTraceQueue {
		p.addf("traces.queue", "%d is not between 1 and %d", t.Queue, maxTraceQueue)
	}
}

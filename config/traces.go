package config

import (
	"net/url"
	"strings"
	"unicode"

	"dragoman/bridge"
)

// Traces is the export of OpenTelemetry spans for joins, negotiations, relays, mails and webhooks.
type Traces struct {
	// The collector that receives OTLP over HTTP, like http://127.0.0.1:4318. Without a path, /v1/traces is added. Empty: tracing is off.
	Endpoint string
	// The Authorization header for the collector, with its scheme (Bearer, Basic). Empty: none.
	Authorization bridge.Secret
	// The share of traces that are recorded, from 0 to 1.
	SampleRatio float64
	// Spans that may wait for the collector. Further ones are dropped and counted.
	Queue int
}

// maxTraceQueue catches a slip of the finger: the queue is allocated at the start.
const maxTraceQueue = 1_000_000

func (t Traces) check(p *Problems) {
	if t.Endpoint == "" {
		return
	}
	// The value is not repeated: it may hold a password.
	switch u, err := url.Parse(t.Endpoint); {
	case err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https":
		p.addf("traces.endpoint", "is not like http://127.0.0.1:4318")
	case u.User != nil || u.RawQuery != "":
		p.addf("traces.endpoint", "has a user or a query: put credentials in traces.authorization")
	}
	if strings.ContainsFunc(string(t.Authorization), unicode.IsControl) {
		p.addf("traces.authorization", "has to be one line")
	}
	if valid := t.SampleRatio >= 0 && t.SampleRatio <= 1; !valid {
		p.addf("traces.sample_ratio", "%v is not between 0 and 1", t.SampleRatio)
	}
	if t.Queue < 1 || t.Queue > maxTraceQueue {
		p.addf("traces.queue", "%d is not between 1 and %d", t.Queue, maxTraceQueue)
	}
}

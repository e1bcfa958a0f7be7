package serve

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	otlp "go.opentelemetry.io/proto/otlp/collector/trace/v1"
	"google.golang.org/protobuf/proto"

	"dragoman/bridge"
	"dragoman/bridge/notify"
	"dragoman/bridge/notify/smtptest"
	"dragoman/bridge/persist"
	"dragoman/config"
	"dragoman/e2e/driver"
	"dragoman/e2e/testkit"
	"dragoman/media/synth"
)

// flatSpan is a span's name, ids and attributes, with those of its resource.
type flatSpan map[string]string

// otlpReceiver is a collector that speaks OTLP over HTTP.
type otlpReceiver struct {
	mu    sync.Mutex
	spans []flatSpan
	raw   []byte
}

func newOTLPReceiver(t *testing.T) (*otlpReceiver, config.Traces) {
	t.Helper()
	o, cfg := &otlpReceiver{}, config.Default().Traces
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		var export otlp.ExportTraceServiceRequest
		if err := proto.Unmarshal(body, &export); err != nil || r.URL.Path != "/v1/traces" || r.Header.Get("Authorization") != "Bearer s3cret" {
			t.Errorf("%s %v: %v", r.URL, r.Header, err)
		}
		o.mu.Lock()
		defer o.mu.Unlock()
		o.raw = append(o.raw, body...)
		for _, node := range export.ResourceSpans {
			for _, s := range node.ScopeSpans[0].Spans {
				span := flatSpan{"name": s.Name, "error": s.Status.GetMessage()}
				for key, id := range map[string][]byte{"trace": s.TraceId, "id": s.SpanId, "parent": s.ParentSpanId} {
					span[key] = fmt.Sprintf("%x", id)
				}
				for _, a := range append(s.Attributes, node.Resource.Attributes...) {
					span[a.Key] = a.Value.GetStringValue()
					if n := a.Value.GetIntValue(); n != 0 {
						span[a.Key] = fmt.Sprint(n)
					}
				}
				o.spans = append(o.spans, span)
			}
		}
	}))
	t.Cleanup(server.Close)
	cfg.Endpoint, cfg.Authorization = server.URL, "Bearer s3cret"
	return o, cfg
}

// await returns the first span that has all the fields of want.
func (o *otlpReceiver) await(t *testing.T, want flatSpan) (found flatSpan) {
	t.Helper()
	wait(t, fmt.Sprint("a span with ", want), func() bool {
		o.mu.Lock()
		defer o.mu.Unlock()
	spans:
		for _, found = range o.spans {
			for key, value := range want {
				if found[key] != value {
					continue spans
				}
			}
			return true
		}
		return false
	})
	return found
}

func TestTrailingCommaInResourceAttributes(t *testing.T) {
	t.Setenv("OTEL_RESOURCE_ATTRIBUTES", "region=north,")
	collector, traces := newOTLPReceiver(t)
	c := free()
	c.Traces = traces
	start(t, c).tracer.Relay("n1", time.Now(), nil)
	collector.await(t, flatSpan{"name": "relay", "region": "north", "service.name": "dragoman"})
}

func TestTraces(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	collector, traces := newOTLPReceiver(t)
	var parents sync.Map
	hooks := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		parents.Store(r.Header.Get("Traceparent"), true)
		w.WriteHeader(http.StatusGone)
	}))
	t.Cleanup(hooks.Close)
	smtp, _ := smtptest.Start(t)
	nodes := newClusterWith(t, func(c *config.Config) {
		c.Traces = traces
		c.Mail.Server, c.Mail.Security, c.Mail.From = smtp, notify.Plain, "bridge@example.org"
		c.Webhooks = []notify.Webhook{{URL: hooks.URL + "/s3cret", Secret: "a s3cret of enough characters"}}
	}, "n0", "n1")

	var last driver.Driver
	for i, name := range []string{"ahoy", "k3k"} { // with Ahoy the server offers, with k3k the publisher
		dialect, _ := driver.Lookup(name)
		last = dialect.New(driver.Options{Addr: nodes[i].Ports().Dialects[name], Name: "Annabel " + name, Media: synth.Config{Sparse: true}})
		defer last.Close()
		if err := last.Join(ctx, "demo", bridge.NoRole); err != nil {
			t.Fatal(err)
		}
		if err := last.Publish(ctx, bridge.Camera); err != nil {
			t.Fatal(err)
		}
	}
	if err := last.Hears(ctx, "Annabel ahoy"); err != nil {
		t.Fatal(err)
	}
	nodes[0].mailer.Post(ctx, []persist.Mail{{To: persist.Contact{Mail: "Annabel@example.org"}, Subject: "s3cret"}})
	nodes[0].mounted.host.Join(ctx, bridge.JoinRequest{Room: "nowhere", Secret: "s3cret"})

	join := collector.await(t, flatSpan{"name": "join", "dragoman.room": "demo", "dragoman.dialect": "ahoy", "service.instance.id": "n0", "error": ""})
	peer := collector.await(t, flatSpan{"name": "negotiation", "trace": join["trace"], "parent": join["id"], "dragoman.outcome": "connected"})
	collector.await(t, flatSpan{"name": "offer", "parent": peer["id"]})
	collector.await(t, flatSpan{"name": "accept", "parent": peer["id"]})
	collector.await(t, flatSpan{"name": "answer", "service.instance.id": "n1", "service.name": "dragoman"})
	collector.await(t, flatSpan{"name": "join", "dragoman.room": "nowhere", "error": "not found"})
	collector.await(t, flatSpan{"name": "relay", "dragoman.node": string(nodes[0].federation.nodeID()), "error": ""})
	collector.await(t, flatSpan{"name": "mail", "dragoman.attempt": "1", "error": ""})
	hook := collector.await(t, flatSpan{"name": "webhook", "dragoman.room": "demo", "error": "status 410"})
	if _, ok := parents.Load("00-" + hook["trace"] + "-" + hook["id"] + "-01"); !ok {
		t.Error("the webhook's receiver cannot continue the trace")
	}
	collector.mu.Lock()
	defer collector.mu.Unlock()
	for _, private := range []string{"s3cret", "Annabel", "ice-pwd"} {
		if bytes.Contains(collector.raw, []byte(private)) {
			t.Errorf("a span holds %q", private)
		}
	}
}

func TestTraceOfAFailedNegotiation(t *testing.T) {
	collector, traces := newOTLPReceiver(t)
	c := free()
	c.Traces = traces
	session, err := start(t, c).mounted.host.Join(t.Context(), bridge.JoinRequest{Room: "demo", Create: &bridge.Spec{}})
	if err != nil {
		t.Fatal(err)
	}
	peer, err := session.Connect(t.Context(), bridge.PeerOptions{Timeout: time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	offer := strings.Join([]string{ // of a client that never connects
		"v=0", "o=- 1 1 IN IP4 0.0.0.0", "s=-", "t=0 0", "a=group:BUNDLE 0", "m=audio 9 UDP/TLS/RTP/SAVPF 111", "c=IN IP4 0.0.0.0",
		"a=mid:0", "a=recvonly", "a=rtcp-mux", "a=rtpmap:111 opus/48000/2", "a=setup:actpass", "a=ice-ufrag:gone",
		"a=ice-pwd:" + strings.Repeat("p", 22), "a=fingerprint:sha-256 00" + strings.Repeat(":00", 31), "",
	}, "\r\n")
	if _, err := peer.Answer(t.Context(), bridge.SDP(offer)); err != nil {
		t.Fatal(err)
	}
	collector.await(t, flatSpan{"name": "negotiation", "dragoman.outcome": "failed", "error": "unavailable"})
}

// A method outside bridge.Peer could only be found by a type assertion, which fails whenever tracing is on.
func TestTracedPeerHidesNothing(t *testing.T) {
	engine, loopback := start(t, free()).engine, netip.MustParsePrefix("127.0.0.1/32")
	for _, o := range []bridge.PeerOptions{{}, {Plain: &bridge.PlainOptions{Address: loopback.Addr(), Networks: []netip.Prefix{loopback}}}} {
		peer, err := engine.NewPeer(t.Context(), bridge.PeerConfig{ID: bridge.NewPeerID(), Notify: func(bridge.Event) {}, PeerOptions: o})
		if err != nil {
			t.Fatal(err)
		}
		defer peer.Close()
		for method := range reflect.TypeOf(peer).Methods() {
			if _, ok := reflect.TypeFor[bridge.Peer]().MethodByName(method.Name); !ok {
				t.Errorf("a wrapper hides %T.%s: add it to bridge.Peer", peer, method.Name)
			}
		}
	}
}

// TestTracesAreOptIn also shows that a node sends its last spans before it exits.
func TestTracesAreOptIn(t *testing.T) {
	for name, row := range map[string]struct {
		change func(*config.Traces)
		spans  int
	}{
		"default":     {func(c *config.Traces) { *c = config.Default().Traces }, 0},
		"not sampled": {func(c *config.Traces) { c.SampleRatio = 0 }, 0},
		"on":          {func(*config.Traces) {}, 1},
	} {
		collector, traces := newOTLPReceiver(t)
		t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", traces.Endpoint)
		c := free()
		c.Traces = traces
		row.change(&c.Traces)
		s := start(t, c)
		s.mounted.host.Join(t.Context(), bridge.JoinRequest{Room: "not UTF-8: \xff"})
		s.Close()
		if len(collector.spans) != row.spans {
			t.Errorf("%s: %v", name, collector.spans)
		}
	}
}

// TestBrokenCollector checks that a collector that hangs and then refuses delays no join, and that every lost span
// is counted.
func TestBrokenCollector(t *testing.T) {
	joined := make(chan struct{})
	collector := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		<-joined
		http.Error(w, "unknown: "+r.Header.Get("Authorization"), http.StatusUnauthorized)
	}))
	defer collector.Close()
	c := free()
	c.Traces = config.Traces{Endpoint: collector.URL, Authorization: "Bearer s3cret", SampleRatio: 1, Queue: 2}
	var log bytes.Buffer
	s, err := New(c, Options{Log: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	for range 5 {
		s.mounted.host.Join(t.Context(), bridge.JoinRequest{Room: "nowhere"})
	}
	close(joined)
	wait(t, "the counts", func() bool {
		_, text := get(t, "http://"+s.Ports().Admin+"/metrics")
		return strings.Contains(text, "dragoman_spans_dropped_total 3\n") && strings.Contains(text, "dragoman_spans_failed_total 2\n")
	})
	s.Close()
	for text, times := range map[string]int{"traces.queue": 1, "traces.endpoint": 1, "s3cret": 0} {
		if strings.Count(log.String(), text) != times {
			t.Errorf("want %q %d times in\n%s", text, times, &log)
		}
	}
}

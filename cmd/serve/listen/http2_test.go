package listen

import (
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"dragoman/config"
	"dragoman/e2e/testkit"
)

// serveHTTP2 starts a listener with two slots, and returns its address and a client.
func serveHTTP2(t *testing.T, cfg config.HTTP, h http.HandlerFunc) (string, *http.Client, *Slots) {
	t.Helper()
	donor := httptest.NewUnstartedServer(nil) // of a certificate, and a client that trusts it
	donor.EnableHTTP2 = true
	donor.StartTLS()
	donor.Close()
	listen := func(_ context.Context, address string) (net.Listener, error) { return net.Listen("tcp", address) }
	g, slots := NewGroup(t.Context(), cfg, listen, slog.New(slog.DiscardHandler)), &Slots{most: 2}
	keys := &tls.Config{Certificates: donor.TLS.Certificates}
	at, err := g.OpenHTTP(t.Context(), Binding{Address: "127.0.0.1:0", TLS: keys, HTTP2: true, Slots: slots}, h)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { g.Close(t.Context()) })
	return at, donor.Client(), slots
}

func TestHTTP2RequestsTakeSlots(t *testing.T) {
	for name, c := range map[string]struct {
		body     string
		admitted int // by two slots
	}{"with a body": {"text", 2}, "without a body": {"", 64}} {
		t.Run(name, func(t *testing.T) {
			at, client, slots := serveHTTP2(t, config.Default().HTTP, func(w http.ResponseWriter, r *http.Request) {
				_ = http.NewResponseController(w).Flush()
				<-r.Context().Done()
			})
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			for i := range c.admitted + 1 {
				request, _ := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+at, strings.NewReader(c.body))
				r, err := client.Do(request)
				if err != nil {
					t.Fatal(err)
				}
				defer r.Body.Close()
				if refused := r.StatusCode == http.StatusServiceUnavailable; r.ProtoMajor != 2 || refused != (i == c.admitted) {
					t.Fatalf("request %d: %s %s", i+1, r.Proto, r.Status)
				}
			}
			cancel()
			for end := time.Now().Add(testkit.Timeout); slots.Count() != 0; <-time.After(time.Millisecond) { // polls
				if time.Now().After(end) {
					t.Fatalf("%d slots are still in use", slots.Count())
				}
			}
		})
	}
}

func TestSlowHTTP2Clients(t *testing.T) {
	cfg := config.Default().HTTP
	cfg.BodyTimeout, cfg.IdleTimeout = 100*time.Millisecond, 500*time.Millisecond
	at, client, _ := serveHTTP2(t, cfg, func(w http.ResponseWriter, r *http.Request) {
		if _, err := io.ReadAll(r.Body); err != nil {
			w.WriteHeader(http.StatusRequestTimeout)
		}
	})
	endless, _ := io.Pipe()
	client.Timeout = testkit.Timeout
	r, err := client.Post("https://"+at, "text/plain", endless)
	if err != nil {
		t.Fatal(err)
	}
	r.Body.Close()
	if r.StatusCode != http.StatusRequestTimeout {
		t.Errorf("an endless body: %s", r.Status)
	}

	c, err := tls.Dial("tcp", at, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{alpnHTTP2}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	const settings, unfinishedHeaders = "\x00\x00\x00\x04\x00\x00\x00\x00\x00", "\x00\x00\x01\x01\x00\x00\x00\x00\x01\x82"
	_ = c.SetDeadline(time.Now().Add(testkit.Timeout))
	_, _ = io.WriteString(c, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"+settings+unfinishedHeaders)
	if _, err := io.ReadAll(c); err != nil {
		t.Errorf("an unfinished header: %v", err)
	}
}

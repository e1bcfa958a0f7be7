package doctor

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/cmd/serve"
	"dragoman/config"
)

const day = 24 * time.Hour

// issue returns a certificate with its chain. Without a parent it is self-signed.
func issue(t *testing.T, parent *tls.Certificate, left time.Duration, names ...string) *tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	c := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: rand.Text()}, DNSNames: names, IsCA: len(names) == 0, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(left - 90*day), NotAfter: time.Now().Add(left),
	}
	if parent == nil {
		parent = &tls.Certificate{Leaf: c, PrivateKey: key}
	}
	der, err := x509.CreateCertificate(rand.Reader, c, parent.Leaf, &key.PublicKey, parent.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	if c, err = x509.ParseCertificate(der); err != nil {
		t.Fatal(err)
	}
	return &tls.Certificate{Certificate: append([][]byte{der}, parent.Certificate...), PrivateKey: key, Leaf: c}
}

// A site is a reverse proxy with a node behind it. All its names resolve to loopback.
type site struct {
	cert    *tls.Certificate
	header  http.Header
	host    string // replaces the Host header
	unknown string // a host name that the proxy does not serve
	dns     map[string][]string
}

func (s *site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	seen := serve.Whoami{Node: "node", Scheme: "https", Host: r.Host}
	if s.host != "" {
		seen.Host = s.host
	}
	switch {
	case r.TLS.ServerName == s.unknown:
		http.NotFound(w, r)
	case websocket.IsWebSocketUpgrade(r):
		if ws, err := (&websocket.Upgrader{}).Upgrade(w, r, nil); err == nil {
			_ = ws.WriteJSON(seen)
			ws.Close()
		}
	default:
		maps.Copy(w.Header(), s.header)
		_ = json.NewEncoder(w).Encode(seen)
	}
}

func (s *site) check(t *testing.T, root *x509.Certificate) string {
	t.Helper()
	server := httptest.NewUnstartedServer(s)
	server.TLS, server.Config.ErrorLog = &tls.Config{Certificates: []tls.Certificate{*s.cert}}, log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	_, port, _ := net.SplitHostPort(server.Listener.Addr().String())
	c := &checkup{now: time.Now(), roots: x509.NewCertPool(), lookup: func(_ context.Context, host string) ([]string, error) {
		if ips := s.dns[host]; len(ips) > 0 {
			return ips, nil
		}
		return nil, errors.New("no such host")
	}}
	c.roots.AddCert(root)
	c.cfg.HTTP.PublicURL = "https://meet.test:" + port
	c.cfg.Dialects = []config.Dialect{{Name: "spreed", Enabled: true, Hosts: []string{"spreed.test"}}, {Name: "asn", Hosts: []string{"off.test"}}}
	return fmt.Sprint(checkEndpoints(t.Context(), c, "node"))
}

func TestEndpoints(t *testing.T) {
	root := issue(t, nil, 80*day)
	ca, names := issue(t, root, 80*day), []string{"meet.test", "spreed.test"}
	for fault, c := range map[string]struct {
		plant func(*site)
		want  []string
	}{
		"none":           {func(*site) {}, []string{"dialects.spreed.hosts ok", "served certificate ok", "checked from inside"}},
		"unknown host":   {func(s *site) { s.unknown = "spreed.test" }, []string{"http.public_url ok", "dialects.spreed.hosts fail", "status 404"}},
		"replaced host":  {func(s *site) { s.host = "backend:8080" }, []string{"http.public_url ok", "dialects.spreed.hosts fail", "forward the Host header"}},
		"no DNS record":  {func(s *site) { delete(s.dns, "spreed.test") }, []string{"hosts fail", "create a DNS record for spreed.test"}},
		"stale record":   {func(s *site) { s.dns["meet.test"] = []string{"127.0.0.2", "127.0.0.1"} }, []string{"http.public_url ok", "dns warn meet.test also resolves to 127.0.0.2"}},
		"missing name":   {func(s *site) { s.cert = issue(t, ca, 80*day, "meet.test") }, []string{"served certificate fail", "includes spreed.test"}},
		"missing chain":  {func(s *site) { s.cert.Certificate = s.cert.Certificate[:1] }, []string{"served certificate fail", "full chain"}},
		"self-signed":    {func(s *site) { s.cert = issue(t, nil, 80*day, names...) }, []string{"served certificate fail", "public CA"}},
		"expired":        {func(s *site) { s.cert = issue(t, ca, -day, names...) }, []string{"served certificate fail", "renew it"}},
		"expires soon":   {func(s *site) { s.cert = issue(t, ca, 3*day, names...) }, []string{"served certificate warn", "renew it"}},
		"blocked camera": {func(s *site) { s.header.Set("Permissions-Policy", "camera=()") }, []string{"headers fail", "blocks camera"}},
	} {
		t.Run(fault, func(t *testing.T) {
			s := &site{cert: issue(t, ca, 80*day, names...), header: http.Header{}, dns: map[string][]string{"meet.test": {"127.0.0.1"}, "spreed.test": {"127.0.0.1"}}}
			c.plant(s)
			text := s.check(t, root.Leaf)
			contains(t, text, c.want...)
			if fault == "none" && (strings.Contains(text, " fail ") || strings.Contains(text, " warn ")) {
				t.Errorf("a healthy site has findings: %s", text)
			}
		})
	}
}

func TestStaleRecordOfAnotherServerFails(t *testing.T) {
	if f := (endpoint{}).describeStale("192.0.2.1", errOtherServer); f.Grade != "fail" {
		t.Errorf("got %v", f)
	}
}

func TestPolicies(t *testing.T) {
	for line, blocked := range map[string]int{
		`Permissions-Policy: camera=(), microphone=(), display-capture=()`: 3,
		`Permissions-Policy: camera=(self), microphone=*, geolocation=()`:  0,
		`Permissions-Policy: camera=("https://meet.example.org")`:          0,
		`Permissions-Policy: camera=("https://*.example.org")`:             0,
		`Permissions-Policy: camera=("https://other.example.org")`:         1,
		`Permissions-Policy: camera=(self), camera=()`:                     1,
		`Feature-Policy: camera 'none'; microphone 'self'`:                 1,
	} {
		name, value, _ := strings.Cut(line, ": ")
		if found := checkPolicies("https://meet.example.org", http.Header{name: {value}}); len(found) != blocked {
			t.Errorf("%s: got %v, want %d findings", line, found, blocked)
		}
	}
}

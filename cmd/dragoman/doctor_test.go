package main

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/notify/smtptest"
	"dragoman/e2e/testkit/vacant"
)

// healthyConfig returns a configuration that passes all checks, by section.
func healthyConfig(t *testing.T) map[string]string {
	t.Helper()
	at := vacant.Addr(t)
	mail, _ := smtptest.Start(t)
	return map[string]string{
		"http":     fmt.Sprintf("{listen: '%s', public_url: 'http://%s'}", at, at),
		"media":    "{udp: '127.0.0.1:0', tcp: '127.0.0.1:0', advertise: ['127.0.0.1'], turn: {udp: '127.0.0.1:0', tcp: '127.0.0.1:0'}}",
		"admin":    "{listen: '127.0.0.1:0'}",
		"mail":     fmt.Sprintf("{server: '%s', security: plain, from: a@example.org}", mail),
		"data_dir": t.TempDir(),
	}
}

func configured(t *testing.T, sections map[string]string) string {
	t.Helper()
	var b strings.Builder
	for key, text := range sections {
		fmt.Fprintf(&b, "%s: %s\n", key, text)
	}
	return write(t, "c.yaml", b.String())
}

// proxyWithoutUpgrade starts a reverse proxy that drops the Upgrade header.
func proxyWithoutUpgrade(t *testing.T, to string) string {
	t.Helper()
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: to})
	proxy.Transport = &http.Transport{DisableKeepAlives: true}
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Upgrade")
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// skewedIssuer starts an identity provider whose clock is slow by the given time.
func skewedIssuer(t *testing.T, behind time.Duration) string {
	t.Helper()
	var s *httptest.Server
	s = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Date", time.Now().Add(-behind).UTC().Format(http.TimeFormat))
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{
			"issuer": s.URL, "jwks_uri": s.URL + "/keys", "authorization_endpoint": s.URL + "/a", "token_endpoint": s.URL + "/t",
			"id_token_signing_alg_values_supported": []string{"RS256"}, "keys": []any{},
		})
	}))
	t.Cleanup(s.Close)
	return s.URL
}

// TestDoctorFindsFaults checks that the doctor detects each fault and names the key that fixes it.
func TestDoctorFindsFaults(t *testing.T) {
	text := want(t, exitOK, "doctor", "-c", configured(t, healthyConfig(t)))
	contains(t, text, "reaches this node, including WebSockets", "reach this node", "TURN answers", "accepts the SMTP connection")
	contains(t, text, "visitors without an account can create rooms")
	readable := write(t, "store.key", "a key of enough bytes")
	if err := os.Chmod(readable, 0o644); err != nil {
		t.Fatal(err)
	}
	taken := vacant.Addr(t)
	l, err := net.Listen("tcp", taken)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for fault, c := range map[string]struct {
		plant func(c map[string]string)
		says  []string
	}{
		"wrong advertised media address": {func(c map[string]string) {
			c["media"] = "{udp: '127.0.0.1:0', tcp: '127.0.0.1:0', advertise: ['127.0.0.2']}"
		}, []string{"fail   media.advertise", "127.0.0.2", "correct media.advertise"}},
		"a proxy that drops Upgrade": {func(c map[string]string) {
			at := vacant.Addr(t)
			c["http"] = fmt.Sprintf("{listen: '%s', public_url: '%s'}", at, proxyWithoutUpgrade(t, at))
		}, []string{"fail   http.public_url", "does not forward WebSockets", "Upgrade and Connection"}},
		"wrong public URL": {func(c map[string]string) {
			c["http"] = fmt.Sprintf("{listen: '127.0.0.1:0', public_url: 'http://%s'}", vacant.Addr(t))
		}, []string{"fail   http.public_url", "does not reach this node", "correct http.public_url"}},
		"a closed port of TURN": {func(c map[string]string) {
			c["media"] = "{udp: '127.0.0.1:0', tcp: '127.0.0.1:0', advertise: ['127.0.0.1'], turn: {udp: '127.0.0.1:0', host: 127.0.0.2}}"
		}, []string{"fail   media.turn.udp", "TURN does not answer at the advertised address 127.0.0.2:", "media.turn.host"}},
		"world-readable secret": {func(c map[string]string) {
			c["store"] = "{key_file: '" + readable + "'}"
		}, []string{"fail   store.key_file", "can read " + readable, "chmod o-rwx"}},
		"the key of another certificate": {func(c map[string]string) {
			cert, _ := pair(t)
			_, key := pair(t)
			c["tls"] = fmt.Sprintf("{mode: files, cert_file: '%s', key_file: '%s'}", cert, key)
		}, []string{"fail   certificate", "tls.key_file the matching private key"}},
		"a port that is taken": {func(c map[string]string) {
			c["http"] = fmt.Sprintf("{listen: '%s'}", taken)
		}, []string{"fail   http.listen", "DRAGOMAN_HTTP_LISTEN"}},
		"unreachable database": {func(c map[string]string) {
			c["store"] = "{url: 'postgres://u:s3cret@127.0.0.1:1/d', key: 0123456789abcdef}"
		}, []string{"fail   store.url", "correct store.url"}},
		"a federation without open_rooms": {func(c map[string]string) {
			c["livekit"] = fmt.Sprintf("[{name: main, url: 'ws://%s', key: k, secret: %s, rooms: ['team-*']}]", vacant.Addr(t), strings.Repeat("s3cret", 6))
		}, []string{"warn   livekit[0].open_rooms"}},
		"wrong mail security mode": {func(c map[string]string) {
			c["mail"] = strings.Replace(c["mail"], "plain", "starttls", 1)
		}, []string{"fail   mail.server", "STARTTLS", "mail.security"}},
		"a clock that is wrong": {func(c map[string]string) {
			c["oidc"] = "{issuer: '" + skewedIssuer(t, time.Hour) + "', client_ids: [x]}"
		}, []string{"fail   oidc.skew", "is 1h0m", "synchronize both clocks"}},
	} {
		sections := healthyConfig(t)
		c.plant(sections)
		text := want(t, exitFailed, "doctor", "-c", configured(t, sections))
		for _, says := range c.says {
			if !strings.Contains(text, says) {
				t.Errorf("%s: no %q in\n%s", fault, says, text)
			}
		}
		if strings.Contains(text, "s3cret") {
			t.Errorf("%s: the output contains a password", fault)
		}
	}
}

// TestDoctorBesideANode checks that the doctor probes a running node as a client would.
func TestDoctorBesideANode(t *testing.T) {
	p := startNode(t)
	flags := []string{
		"doctor", "--admin-listen=" + p.Admin, "--http-listen=" + p.HTTP, "--http-public-url=http://" + p.HTTP,
		"--media-udp=" + p.UDP, "--media-tcp=" + p.TCP, "--sip-listen=" + p.SIP,
	}
	contains(t, want(t, exitOK, flags...), "running and ready", "reaches this node, including WebSockets", "reach this node")
	other := startNode(t)
	contains(t, want(t, exitFailed, append(flags, "--http-public-url=http://"+other.HTTP)...), "reaches a different node")
	contains(t, want(t, exitFailed, append(flags, "--media-advertise=127.0.0.2:7")...), "media address 127.0.0.2:7 is not reachable")
}

// TestTURNWithItsOwnCertificate checks that a node that leaves HTTPS to a proxy can offer TURN over TLS.
func TestTURNWithItsOwnCertificate(t *testing.T) {
	cert, key := pair(t)
	c := healthyConfig(t)
	c["media"] = fmt.Sprintf("{udp: '127.0.0.1:0', tcp: '127.0.0.1:0', advertise: ['127.0.0.1'], turn: {tls: '127.0.0.1:0', cert_file: '%s', key_file: '%s'}}", cert, key)
	t.Setenv("SSL_CERT_FILE", cert) // Go reads it once per process, so the doctor runs in a child
	doctor, out := program(t, "doctor", "-c", configured(t, c))
	if err := doctor.Wait(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	contains(t, out.String(), "TURN answers")
}

package serve

import (
	"crypto/tls"
	"io"
	"net/http"
	"testing"

	"github.com/gorilla/websocket"

	"dragoman/config"
)

func offeringHTTP2() *tls.Config {
	return &tls.Config{InsecureSkipVerify: true, ServerName: "meet.example.org", NextProtos: []string{"h2", "http/1.1"}}
}

// requestWhoami sends a browser's request for a host name, and returns the response's HTTP version and status.
func requestWhoami(t *testing.T, s *Server, keys *tls.Config, host string) [2]int {
	t.Helper()
	transport := &http.Transport{TLSClientConfig: keys, ForceAttemptHTTP2: keys.NextProtos != nil, DisableKeepAlives: true}
	r, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+s.Ports().HTTP+WhoamiPath, http.NoBody)
	r.Host = host
	r.Header.Set("Sec-Fetch-Mode", "cors")
	response, err := transport.RoundTrip(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	io.Copy(io.Discard, response.Body)
	return [2]int{response.ProtoMajor, response.StatusCode}
}

func TestHTTP2IsOffered(t *testing.T) {
	for name, c := range map[string]struct {
		edit    func(*config.HTTP)
		version int
	}{
		"shared port":    {func(*config.HTTP) {}, 2},
		"only HTTP":      {func(c *config.HTTP) { c.MediaPort = -1 }, 1},
		"behind a proxy": {func(c *config.HTTP) { c.TrustedProxies = []string{"127.0.0.1"} }, 1},
	} {
		t.Run(name, func(t *testing.T) {
			cfg := freeWithTLS(t)
			c.edit(&cfg.HTTP)
			if got := requestWhoami(t, start(t, cfg), offeringHTTP2(), "Meet.example.org:443"); got != [2]int{c.version, http.StatusOK} {
				t.Errorf("version and status: %v", got)
			}
		})
	}
}

func TestClientsBesideHTTP2(t *testing.T) {
	s := start(t, freeWithTLS(t))
	oldCipher := offeringHTTP2()
	oldCipher.MaxVersion = tls.VersionTLS12
	oldCipher.CipherSuites = []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA, tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA}
	for name, c := range map[string]struct {
		keys *tls.Config
		host string
		want [2]int
	}{
		"without ALPN":      {&tls.Config{InsecureSkipVerify: true}, "other.example.org", [2]int{1, http.StatusOK}},
		"CBC cipher":        {oldCipher, "meet.example.org", [2]int{2, http.StatusOK}},
		"another host name": {offeringHTTP2(), "other.example.org", [2]int{2, http.StatusMisdirectedRequest}},
	} {
		if got := requestWhoami(t, s, c.keys, c.host); got != c.want {
			t.Errorf("%s: version and status: %v", name, got)
		}
	}
	ws, response, err := (&websocket.Dialer{TLSClientConfig: offeringHTTP2()}).DialContext(t.Context(), "wss://"+s.Ports().HTTP+WhoamiPath, nil)
	if err != nil {
		t.Fatalf("a WebSocket client that offers HTTP/2: %v", err)
	}
	response.Body.Close()
	ws.Close()
	if _, err := allocate(t, tls.Client(dialShared(t, s, ""), offeringHTTP2()), s.turn.iceServers()[0]); err != nil {
		t.Errorf("a TURN client that offers HTTP/2: %v", err)
	}
}

package listen

import (
	"crypto/tls"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

const (
	alpnHTTP2 = "h2"
	// maxStreams is the number of concurrent requests of an HTTP/2 connection. A page requests all its modules in one round.
	maxStreams = 128
	// receiveWindow bounds the unread request bodies of an HTTP/2 connection, in bytes.
	receiveWindow = 256 << 10
	maxFrameSize  = 16 << 10
)

// offerHTTP2 returns a TLS configuration that prefers HTTP/2.
func offerHTTP2(keys *tls.Config) *tls.Config {
	keys = keys.Clone()
	keys.NextProtos = slices.Concat([]string{alpnHTTP2}, keys.NextProtos)
	return keys
}

// configureHTTP2 sets the limits of a server's HTTP/2 connections. WebSockets use separate HTTP/1.1 connections, because
// net/http does not announce RFC 8441.
func configureHTTP2(s *http.Server) {
	s.HTTP2 = &http.HTTP2Config{
		MaxConcurrentStreams: maxStreams, MaxReadFrameSize: maxFrameSize, MaxReceiveBufferPerConnection: receiveWindow,
		WriteByteTimeout:             s.IdleTimeout,
		PermitProhibitedCipherSuites: true, // HTTP/1.1 accepts them too
	}
	next := s.Handler
	s.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isCoalesced(r) {
			http.Error(w, "this connection is for another host name", http.StatusMisdirectedRequest)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// isCoalesced reports whether a browser has reused an HTTP/2 connection for another name of the certificate (RFC 9113,
// 9.1.1). A proxy that routes by SNI may have another server for that name. After a 421, the browser connects again.
func isCoalesced(r *http.Request) bool {
	if r.ProtoMajor != 2 || r.TLS == nil || r.TLS.ServerName == "" {
		return false
	}
	fromBrowser := r.Header.Get("Sec-Fetch-Mode") != "" && r.Header.Get("X-Forwarded-For") == ""
	host := strings.TrimSuffix((&url.URL{Host: r.Host}).Hostname(), ".")
	return fromBrowser && !strings.EqualFold(host, r.TLS.ServerName)
}

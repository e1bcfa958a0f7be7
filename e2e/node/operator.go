package node

import (
	"net/http"
	"time"

	"dragoman/cmd/ctl"
)

// Operator returns an admin API client, without keep-alive, for a base URL such as "http://127.0.0.1:9090".
func Operator(root string) *ctl.Client {
	return &ctl.Client{Base: root, HTTP: &http.Client{
		Timeout: 5 * time.Second, Transport: localhostTransport{&http.Transport{DisableKeepAlives: true}},
	}}
}

// localhostTransport sets the Host header to localhost. Without a key the admin API serves only local requests,
// and the node may be in a separate network namespace.
type localhostTransport struct{ *http.Transport }

// RoundTrip implements http.RoundTripper.
func (l localhostTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Host = "localhost"
	return l.Transport.RoundTrip(r)
}

package serve

import (
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/pires/go-proxyproto"

	"dragoman/dialects"
)

// announced is a listener whose trusted proxies say who a client is before its connection, by
// the PROXY protocol. From others such an announcement is what it looks like: no HTTP.
func announced(l net.Listener, trusted []netip.Prefix, patience time.Duration) net.Listener {
	return &proxyproto.Listener{
		Listener: l, ReadHeaderTimeout: patience,
		ConnPolicy: func(o proxyproto.ConnPolicyOptions) (proxyproto.Policy, error) {
			from := dialects.Remote(&http.Request{RemoteAddr: o.Upstream.String()})
			for _, p := range trusted {
				if p.Contains(from) {
					return proxyproto.USE, nil
				}
			}
			return proxyproto.SKIP, nil
		},
	}
}

package listen

import (
	"net"
	"net/http"
	"net/netip"
	"time"

	"github.com/pires/go-proxyproto"

	"dragoman/dialects"
)

// withProxyProtocol accepts a PROXY protocol header from trusted proxies. From other peers the header is not
// parsed, and fails as invalid HTTP.
func withProxyProtocol(l net.Listener, trusted []netip.Prefix, timeout time.Duration) net.Listener {
	return &proxyproto.Listener{
		Listener: l, ReadHeaderTimeout: timeout,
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

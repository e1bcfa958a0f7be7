package listen

import (
	"net/http"
	"net/netip"
	"strings"

	"dragoman/dialects"
)

// withProxyHeaders puts the client's real address into RemoteAddr and removes the forwarding headers. It honours
// them only from trusted proxies, so next may trust X-Forwarded-Proto. header is the one that the operator's
// proxies set (http.proxy_header); any other comes from the client. It marks requests from other peers as direct.
func withProxyHeaders(trusted []netip.Prefix, header string, next http.Handler) http.Handler {
	isTrusted := func(a netip.Addr) bool {
		for _, p := range trusted {
			if p.Contains(a) {
				return true
			}
		}
		return false
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		peer := dialects.Remote(r)
		hops, proto := parseForwarding(r.Header, header)
		for _, h := range []string{"Forwarded", "X-Forwarded-For", "X-Forwarded-Proto", "X-Real-Ip"} {
			r.Header.Del(h)
		}
		if isTrusted(peer) {
			// Each proxy appends the address from which it received the request. The last untrusted address is the
			// client; earlier entries may be forged.
			client := peer
			for i := len(hops) - 1; i >= 0 && isTrusted(client); i-- {
				if !hops[i].IsValid() {
					break
				}
				client = hops[i]
			}
			r.RemoteAddr = client.String()
			if proto == "http" || proto == "https" {
				r.Header.Set("X-Forwarded-Proto", proto)
			}
		} else {
			r = dialects.Direct(r)
			if peer.IsValid() {
				r.RemoteAddr = peer.String()
			}
		}
		if r.TLS != nil {
			r.Header.Set("X-Forwarded-Proto", "https")
		}
		next.ServeHTTP(w, r)
	})
}

// parseForwarding returns the addresses that a request passed through, and the scheme of the request to the
// nearest proxy. An obfuscated or malformed address is returned as an invalid netip.Addr.
func parseForwarding(h http.Header, by string) (hops []netip.Addr, proto string) {
	if by == "Forwarded" || by != "X-Forwarded-For" && len(h.Values("X-Forwarded-For")) == 0 && len(h.Values("Forwarded")) > 0 {
		return parseForwardedHeader(strings.Join(h.Values("Forwarded"), ","))
	}
	for value := range strings.SplitSeq(strings.Join(h.Values("X-Forwarded-For"), ","), ",") {
		if value = strings.TrimSpace(value); value != "" {
			hops = append(hops, parseAddress(value))
		}
	}
	proto = h.Get("X-Forwarded-Proto")
	return hops, strings.ToLower(strings.TrimSpace(proto[strings.LastIndex(proto, ",")+1:]))
}

// parseForwardedHeader parses the Forwarded header (RFC 7239).
func parseForwardedHeader(all string) (hops []netip.Addr, proto string) {
	if all == "" {
		return nil, ""
	}
	for element := range strings.SplitSeq(all, ",") {
		var hop netip.Addr
		for pair := range strings.SplitSeq(element, ";") {
			name, value, _ := strings.Cut(strings.TrimSpace(pair), "=")
			value = strings.Trim(value, `"`)
			switch strings.ToLower(name) {
			case "for":
				hop = parseAddress(value)
			case "proto":
				proto = strings.ToLower(value)
			}
		}
		hops = append(hops, hop)
	}
	return hops, proto
}

// parseAddress parses an IP address with or without a port.
func parseAddress(s string) netip.Addr {
	if a, err := netip.ParseAddr(strings.Trim(s, "[]")); err == nil {
		return a.Unmap().WithZone("")
	}
	ap, _ := netip.ParseAddrPort(s)
	return ap.Addr().Unmap().WithZone("")
}

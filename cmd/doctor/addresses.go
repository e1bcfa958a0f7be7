package doctor

import (
	"context"
	"net"
	"net/netip"
	"strings"
)

// checkAddresses reports the media addresses that are advertised to clients.
func checkAddresses(_ context.Context, c *checkup) []Finding {
	const what = "media address"
	if len(c.cfg.Media.Advertise) > 0 {
		return []Finding{{what, "ok", "advertising " + strings.Join(c.cfg.Media.Advertise, ", "), ""}}
	}
	host, _, err := net.SplitHostPort(c.cfg.Media.UDP)
	if err != nil {
		return nil // already reported by validation
	}
	told := []netip.Addr{}
	if ip, err := netip.ParseAddr(host); err == nil && !ip.IsUnspecified() {
		told = append(told, ip)
	} else {
		told = localAddrs()
	}
	var names []string
	public, loopback := false, true
	for _, a := range told {
		names = append(names, a.String())
		public = public || a.IsGlobalUnicast() && !a.IsPrivate()
		loopback = loopback && a.IsLoopback()
	}
	text := "advertising " + strings.Join(names, ", ")
	switch {
	case len(told) == 0:
		return []Finding{{what, "fail", "this host has only loopback addresses", "connect it to a network, or set media.advertise"}}
	case loopback && c.cfg.Dev:
		return []Finding{{what, "ok", text + ": reachable from this host only", ""}}
	case loopback:
		return []Finding{{what, "fail", text + ": clients on other hosts get no audio or video", "set media.udp to :7000"}}
	case !public:
		return []Finding{{what, "warn", text + ": private addresses only", "if clients connect from other networks, set media.advertise to the public address"}}
	}
	return []Finding{{what, "ok", text, ""}}
}

// localAddrs returns this host's addresses, except loopback and link-local ones.
func localAddrs() []netip.Addr {
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return nil
	}
	var out []netip.Addr
	for _, a := range addrs {
		if p, err := netip.ParsePrefix(a.String()); err == nil && !p.Addr().IsLoopback() && !p.Addr().IsLinkLocalUnicast() {
			out = append(out, p.Addr())
		}
	}
	return out
}

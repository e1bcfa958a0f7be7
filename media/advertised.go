package media

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// address is one entry of Advertise.
type address struct {
	host   string     // empty if the entry is an IP address
	public netip.Addr // for a host name, invalid until it is resolved
	port   uint16     // 0: that of the socket
	local  netip.Addr // invalid: any
}

func parseAdvertise(list []string) ([]address, error) {
	var all []address
	for _, text := range list {
		a, err := parseAddress(text)
		if err != nil {
			return nil, fmt.Errorf("advertise: %q: %w", text, err)
		}
		all = append(all, a)
	}
	return all, nil
}

func parseAddress(text string) (a address, err error) {
	public, local, mapped := strings.Cut(text, "/")
	if mapped {
		if a.local, err = netip.ParseAddr(local); err != nil {
			return a, errors.New("invalid local IP address after the slash")
		}
	}
	if a.public, err = netip.ParseAddr(public); err == nil {
		return a, nil
	}
	invalid := errors.New("expected an IP address or a full host name, optionally followed by :PORT and /LOCAL_IP")
	if host, port, err := net.SplitHostPort(public); err == nil {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil || n == 0 {
			return a, invalid
		}
		public, a.port = host, uint16(n)
	}
	if a.public, err = netip.ParseAddr(public); err == nil {
		return a, nil
	}
	if !hostName.MatchString(public) {
		return a, invalid
	}
	a.host = public
	return a, nil
}

// hostName matches a name with a domain. The last label starts with a letter, which excludes mistyped IP addresses.
var hostName = regexp.MustCompile(`(?i)^(localhost|([a-z0-9_-]{1,63}\.)+[a-z][a-z0-9-]{0,62}\.?)$`)

// advertised maps a local candidate (RFC 8839, 5.1) to the candidates sent to clients. Component 2 is omitted
// because RTCP is multiplexed.
func advertised(candidate string, list []address) []string {
	f := strings.Fields(candidate)
	if len(f) < 8 || f[1] != "1" {
		return nil
	}
	local, err := netip.ParseAddr(f[4])
	if err != nil {
		return []string{candidate}
	}
	port, _ := strconv.ParseUint(f[5], 10, 16) // Pion has written it
	var all []string
	for _, public := range publicAddrs(netip.AddrPortFrom(local, uint16(port)), list) {
		f[4], f[5] = public.Addr().String(), strconv.Itoa(int(public.Port()))
		all = append(all, strings.Join(f, " "))
	}
	return all
}

// publicAddrs returns the addresses that clients get for a local one. An address family without entries is not mapped.
func publicAddrs(local netip.AddrPort, list []address) (all []netip.AddrPort) {
	sameFamily := func(a address) bool { return a.public.Is4() == local.Addr().Is4() }
	if !slices.ContainsFunc(list, sameFamily) {
		return []netip.AddrPort{local}
	}
	for _, a := range list {
		if sameFamily(a) && (!a.local.IsValid() || a.local == local.Addr()) {
			all = append(all, netip.AddrPortFrom(a.public, cmp.Or(a.port, local.Port())))
		}
	}
	return all
}

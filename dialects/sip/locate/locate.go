// Package locate finds the SIP servers of a domain in the DNS (RFC 3263).
package locate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/miekg/dns"
)

// The transports, as in a Via header.
const (
	UDP = "UDP"
	TCP = "TCP"
	TLS = "TLS"
)

// Target is one address of a server.
type Target struct {
	Transport string
	Addr      netip.AddrPort
	Name      string // the name that its certificate must have: the domain, not the SRV target (RFC 5922, 4)
}

// SplitHostPort splits a host with an optional port. A missing port is 0.
func SplitHostPort(server string) (string, uint16) {
	host, text, err := net.SplitHostPort(server)
	if err != nil {
		return server, 0
	}
	port, _ := strconv.ParseUint(text, 10, 16) // the configuration is validated
	return host, uint16(port)
}

// At returns the target at an IP address. A port of 0 and an empty transport select the defaults.
func At(addr netip.Addr, port uint16, transport, name string) Target {
	if port == 0 && transport == TLS {
		port = 5061
	}
	return Target{Transport: cmp.Or(transport, UDP), Addr: netip.AddrPortFrom(addr.Unmap(), cmp.Or(port, 5060)), Name: name}
}

// Resolver locates servers.
type Resolver struct {
	DNS *net.Resolver // required; its Dial function also applies to NAPTR queries
}

const (
	maxRecords   = 8 // used of each DNS response
	naptrTimeout = 2 * time.Second
)

// Locate returns a host's targets in the order in which to try them, or an error if there is none. If port is 0, SRV
// records apply. If transport is empty too, NAPTR records select it.
func (r Resolver) Locate(ctx context.Context, host string, port uint16, transport string) ([]Target, error) {
	if addr, err := netip.ParseAddr(host); err == nil {
		return []Target{At(addr, port, transport, host)}, nil
	}
	if strings.HasSuffix(dns.CanonicalName(host), ".invalid.") { // RFC 6761, 6.4
		return nil, &net.DNSError{Err: "no such host", Name: host, IsNotFound: true}
	}
	if port != 0 {
		return r.lookupHost(ctx, host, port, transport, host)
	}
	for _, s := range r.lookupServices(ctx, host, transport) {
		// Only one transport is used, so that a failure of TLS does not lead to an unencrypted one.
		_, records, err := r.DNS.LookupSRV(ctx, "", "", s.name) // sorted by priority and weight
		if records = slices.DeleteFunc(records, func(r *net.SRV) bool { return r.Target == "." }); len(records) > 0 {
			return r.lookupTargets(ctx, records, s.transport, host)
		}
		if failed, ok := errors.AsType[*net.DNSError](err); ok && !failed.IsNotFound {
			return nil, err
		}
	}
	return r.lookupHost(ctx, host, 0, transport, host)
}

func (r Resolver) lookupTargets(ctx context.Context, records []*net.SRV, transport, domain string) (all []Target, failed error) {
	for _, record := range records[:min(len(records), maxRecords)] {
		targets, err := r.lookupHost(ctx, record.Target, record.Port, transport, domain)
		all, failed = append(all, targets...), cmp.Or(failed, err)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("no SRV target of %s has an address: %w", domain, failed)
	}
	return all, nil
}

// lookupHost returns IPv4 addresses first.
func (r Resolver) lookupHost(ctx context.Context, host string, port uint16, transport, domain string) (all []Target, _ error) {
	addrs, err := r.DNS.LookupNetIP(ctx, "ip", host)
	slices.SortStableFunc(addrs, func(a, b netip.Addr) int { return a.Unmap().BitLen() - b.Unmap().BitLen() })
	for _, a := range addrs[:min(len(addrs), maxRecords)] {
		all = append(all, At(a, port, transport, domain))
	}
	return all, err
}

// service is the name of the SRV records for a transport.
type service struct{ transport, name string }

var naptrTransports = map[string]string{"SIP+D2U": UDP, "SIP+D2T": TCP, "SIPS+D2T": TLS}

// lookupServices returns a domain's services, the preferred one first (RFC 3263, 4.1).
func (r Resolver) lookupServices(ctx context.Context, domain, transport string) (all []service) {
	domain = dns.Fqdn(domain)
	defaults := []service{{UDP, "_sip._udp." + domain}, {TCP, "_sip._tcp." + domain}, {TLS, "_sips._tcp." + domain}}
	if transport != "" {
		return slices.DeleteFunc(defaults, func(s service) bool { return s.transport != transport })
	}
	answers, responded := r.queryNAPTR(ctx, domain)
	if !responded { // some home routers drop this type; the records may have selected TLS
		slices.Reverse(defaults)
	}
	var records []*dns.NAPTR
	for _, answer := range answers {
		if n, ok := answer.(*dns.NAPTR); ok && strings.EqualFold(n.Flags, "s") && naptrTransports[strings.ToUpper(n.Service)] != "" {
			records = append(records, n)
		}
	}
	if len(records) == 0 {
		return defaults
	}
	slices.SortStableFunc(records, func(a, b *dns.NAPTR) int {
		return cmp.Or(cmp.Compare(a.Order, b.Order), cmp.Compare(a.Preference, b.Preference))
	})
	for _, n := range records[:min(len(records), maxRecords)] {
		all = append(all, service{naptrTransports[strings.ToUpper(n.Service)], n.Replacement})
	}
	return all
}

// queryNAPTR queries the system's name servers.
func (r Resolver) queryNAPTR(ctx context.Context, domain string) (_ []dns.RR, responded bool) {
	servers := []string{"127.0.0.1"} // the default of resolv.conf(5)
	if system, err := dns.ClientConfigFromFile("/etc/resolv.conf"); err == nil && len(system.Servers) > 0 {
		servers = system.Servers
	}
	query := new(dns.Msg).SetQuestion(domain, dns.TypeNAPTR)
	for _, server := range servers {
		res, err := r.exchange(ctx, "udp", server, query)
		if res != nil && res.Truncated {
			res, err = r.exchange(ctx, "tcp", server, query)
		}
		if err == nil && (res.Rcode == dns.RcodeSuccess || res.Rcode == dns.RcodeNameError) {
			return res.Answer, true
		}
	}
	return nil, false
}

func (r Resolver) exchange(ctx context.Context, network, server string, query *dns.Msg) (*dns.Msg, error) {
	ctx, cancel := context.WithTimeout(ctx, naptrTimeout)
	defer cancel()
	dial := r.DNS.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	conn, err := dial(ctx, network, net.JoinHostPort(server, "53"))
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	res, _, err := new(dns.Client).ExchangeWithConnContext(ctx, query, &dns.Conn{Conn: conn})
	return res, err
}

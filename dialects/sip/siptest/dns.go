package siptest

import (
	"context"
	"net"
	"strings"
	"testing"

	"github.com/miekg/dns"
)

// StartDNS runs a name server until the test ends, and returns a resolver that queries only that server. Each record is
// a line of a zone file. A record with a TTL of 0 makes its query fail.
func StartDNS(t testing.TB, records ...string) *net.Resolver {
	t.Helper()
	var zone []dns.RR
	for _, text := range records {
		record, err := dns.NewRR(text)
		if err != nil {
			t.Fatal(err)
		}
		zone = append(zone, record)
	}
	socket, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	started := make(chan struct{})
	server := &dns.Server{PacketConn: socket, NotifyStartedFunc: func() { close(started) }}
	server.Handler = dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) {
		res, q := new(dns.Msg).SetReply(query), query.Question[0]
		res.Authoritative = true
		for _, r := range zone {
			if strings.EqualFold(r.Header().Name, q.Name) && r.Header().Rrtype == q.Qtype {
				res.Answer = append(res.Answer, dns.Copy(r))
				if r.Header().Ttl == 0 {
					res.Answer, res.Rcode = nil, dns.RcodeServerFailure
				}
			}
		}
		_ = w.WriteMsg(res)
	})
	go func() { _ = server.ActivateAndServe() }()
	<-started
	t.Cleanup(func() { _ = server.Shutdown() })
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "udp", socket.LocalAddr().String())
	}}
}

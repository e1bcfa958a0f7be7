package locate_test

import (
	"fmt"
	"strings"
	"testing"

	"dragoman/dialects/sip/locate"
	"dragoman/dialects/sip/siptest"
)

func TestLocate(t *testing.T) {
	r := locate.Resolver{DNS: siptest.StartDNS(t,
		`naptr.test. NAPTR 20 0 "s" "SIP+D2U" "" _sip._udp.srv.test.`,
		`naptr.test. NAPTR 10 0 "S" "SIPS+D2T" "" secure.test.`,
		`naptr.test. NAPTR 5 0 "s" "SIP+D2S" "" _sip._udp.srv.test.`,
		"secure.test. SRV 0 0 7001 a.test.",
		"_sip._udp.srv.test. SRV 20 0 7002 a.test.",
		"_sip._udp.srv.test. SRV 10 0 7003 b.test.",
		"_sip._udp.srv.test. SRV 5 0 7004 missing.test.",
		"_sip._tcp.srv.test. SRV 0 0 7005 a.test.",
		"_sip._udp.tcp.test. SRV 0 0 0 .",
		"_sip._tcp.tcp.test. SRV 0 0 7006 a.test.",
		"_sip._udp.b.test. SRV 0 0 7007 missing.test.",
		`lost.test. 0 NAPTR 1 0 "s" "SIPS+D2T" "" secure.test.`,
		"_sip._udp.lost.test. SRV 0 0 7009 a.test.", "_sips._tcp.lost.test. SRV 0 0 7010 a.test.",
		"_sip._udp.broken.test. 0 SRV 0 0 7011 a.test.", "broken.test. A 127.0.0.5",
		"a.test. A 127.0.0.2", "b.test. A 127.0.0.3", "phone.invalid. A 127.0.0.4",
	)}
	for _, c := range []struct{ server, transport, want string }{
		{"naptr.test", "", "TLS 127.0.0.2:7001"},
		{"srv.test", "", "UDP 127.0.0.3:7003, UDP 127.0.0.2:7002"},
		{"srv.test", "TCP", "TCP 127.0.0.2:7005"},
		{"srv.test", "TLS", ""},
		{"tcp.test", "", "TCP 127.0.0.2:7006"},
		{"a.test", "", "UDP 127.0.0.2:5060"},
		{"a.test", "TLS", "TLS 127.0.0.2:5061"},
		{"b.test", "", ""},
		{"b.test:7008", "", "UDP 127.0.0.3:7008"},
		{"lost.test", "", "TLS 127.0.0.2:7010"},
		{"broken.test", "", ""},
		{"::1", "TCP", "TCP [::1]:5060"},
		{"phone.invalid", "", ""},
	} {
		host, port := locate.SplitHostPort(c.server)
		targets, err := r.Locate(t.Context(), host, port, c.transport)
		var got []string
		for _, target := range targets {
			if got = append(got, fmt.Sprint(target.Transport, " ", target.Addr)); target.Name != host {
				t.Errorf("%s: the certificate must have the name %s", c.server, target.Name)
			}
		}
		if strings.Join(got, ", ") != c.want || (err != nil) != (c.want == "") {
			t.Errorf("%s by %q: got %v, %v; want %s", c.server, c.transport, got, err, c.want)
		}
	}
}

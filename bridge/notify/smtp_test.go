package notify

import (
	"net"
	"testing"
)

func TestQualifyHello(t *testing.T) {
	for _, c := range [][3]string{
		{"node1.example.org", "192.0.2.1", "node1.example.org"},
		{"node1", "192.0.2.1", "[192.0.2.1]"},
		{"node1", "2001:db8::1", "[IPv6:2001:db8::1]"},
	} {
		if got := qualifyHello(c[0], &net.TCPAddr{IP: net.ParseIP(c[1]), Zone: "eth0"}); got != c[2] {
			t.Errorf("%s at %s greets with %s, want %s", c[0], c[1], got, c[2])
		}
	}
}

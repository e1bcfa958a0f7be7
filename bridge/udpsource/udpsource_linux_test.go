package udpsource_test

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"dragoman/bridge/udpsource"
	"dragoman/e2e/testkit"
)

func TestSourceAndDestination(t *testing.T) {
	for _, network := range []string{"udp", "udp4"} {
		socket, err := net.ListenUDP(network, nil)
		if err != nil {
			t.Fatal(err)
		}
		defer socket.Close()
		socket.SetDeadline(time.Now().Add(testkit.Timeout))
		c := udpsource.New(socket)
		self := netip.AddrPortFrom(netip.MustParseAddr("127.0.0.3"), socket.LocalAddr().(*net.UDPAddr).AddrPort().Port())
		for source, want := range map[string]string{"127.0.0.2": "127.0.0.2", "203.0.113.77": "127.0.0.1", "::1": "127.0.0.1", "": "127.0.0.1"} {
			from, _ := netip.ParseAddr(source)
			if err := c.Send([]byte("x"), from, self); err != nil {
				t.Fatal(err)
			}
			if n, local, remote, err := c.Receive(make([]byte, 8)); n != 1 || local != self.Addr() || remote.Addr().String() != want {
				t.Errorf("%s with source %q: %d bytes from %v to %v, %v", network, source, n, remote, local, err)
			}
		}
	}
}

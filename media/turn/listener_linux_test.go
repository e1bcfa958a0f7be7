package turn_test

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"dragoman/e2e/testkit"
	"dragoman/media/turn"
)

// connected receives only from the address that it sends to, like a client behind a NAT.
type connected struct{ *net.UDPConn }

func (c connected) WriteTo(b []byte, _ net.Addr) (int, error) { return c.Write(b) }

func TestPacketsComeFromTheContactedAddress(t *testing.T) {
	port := packets(t)
	defer port.Close()
	at, deadline, buf := port.LocalAddr().(*net.UDPAddr).AddrPort(), time.Now().Add(testkit.Timeout), make([]byte, 100)
	must(t, port.SetDeadline(deadline))
	s := start(t, turn.Config{UDP: ":0", Media: map[netip.AddrPort]netip.AddrPort{at: at}})
	listener, _, _ := s.Addrs()
	var relays []net.PacketConn
	for _, host := range []byte{2, 3} {
		conn, err := net.DialUDP("udp4", nil, &net.UDPAddr{IP: net.IPv4(127, 0, 0, host), Port: listener.(*net.UDPAddr).Port})
		must(t, err)
		user, password, _ := s.Credentials(time.Now())
		relay, err := client(t, connected{conn}, conn.RemoteAddr(), user, password).Allocate()
		must(t, err)
		defer relay.Close()
		_, err = relay.WriteTo([]byte("ping"), port.LocalAddr())
		must(t, err)
		_, err = port.Read(buf)
		must(t, err)
		relays = append(relays, relay)
	}
	for _, relay := range relays {
		_, err := port.WriteTo([]byte("pong"), relay.LocalAddr())
		must(t, err)
		must(t, relay.SetReadDeadline(deadline))
		_, _, err = relay.ReadFrom(buf)
		must(t, err)
	}
}

package turn_test

import (
	"crypto/tls"
	"net"
	"net/netip"
	"testing"
	"time"

	pion "github.com/pion/turn/v5"

	"dragoman/e2e/testkit"
	"dragoman/media/turn"
)

// After the public address has changed, clients reach the media port under the new address and the old one.
func TestAdvertisedAddressChanges(t *testing.T) {
	media := packets(t)
	defer media.Close()
	at := media.LocalAddr().(*net.UDPAddr).AddrPort()
	old, next := netip.MustParseAddrPort("127.0.0.7:7"), netip.MustParseAddrPort("127.0.0.8:7")
	s := start(t, turn.Config{TLS: any, Key: certificate(t), Media: map[netip.AddrPort]netip.AddrPort{old: at}})
	for range 20 { // an unchanged map evicts nothing
		s.SetMedia(map[netip.AddrPort]netip.AddrPort{next: at})
	}
	_, _, by := s.Addrs()
	conn, err := tls.Dial("tcp", by.String(), &tls.Config{InsecureSkipVerify: true})
	must(t, err)
	user, password, _ := s.Credentials(time.Now())
	relay, err := client(t, pion.NewSTUNConn(conn), by, user, password).Allocate()
	must(t, err)
	defer relay.Close()
	for _, to := range []netip.AddrPort{next, old} {
		_, err = relay.WriteTo([]byte("to media"), net.UDPAddrFromAddrPort(to))
		must(t, err)
		must(t, media.SetReadDeadline(time.Now().Add(testkit.Timeout)))
		_, _, err = media.ReadFrom(make([]byte, 100))
		must(t, err)
	}
}

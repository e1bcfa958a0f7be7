package socket

import (
	"bytes"
	"net"
	"net/netip"
	"testing"

	"github.com/pion/stun/v4"
	"golang.org/x/net/ipv6"
)

// The portable engine also answers from the address that received the request, and sends media from the nominated
// one.
func TestPortableAnswersComeFromTheAddressThatWasAsked(t *testing.T) {
	for _, listen := range []string{"0.0.0.0:0", ":0"} {
		s, err := ListenUDP(listen, false)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		c, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		var client netip.AddrPort // the client's address as the socket reports it
		ask := func(at string, more ...stun.Setter) {
			t.Helper()
			to := netip.AddrPortFrom(netip.MustParseAddr(at), s.Reach.At.Port())
			if _, err := c.WriteToUDPAddrPort(stun.MustBuild(append([]stun.Setter{stun.TransactionID, stun.BindingRequest, stun.NewUsername("a:b")}, more...)...).Raw, to); err != nil {
				t.Fatal(err)
			}
			b := make([]byte, 1500)
			n, from, err := s.ReadFromAddrPort(b)
			if err != nil || n == 0 {
				t.Fatal(n, err)
			}
			client = from
		}
		comes := func(what string, b []byte, want string) {
			t.Helper()
			if _, err := s.WriteToAddrPort(b, client); err != nil {
				t.Fatal(err)
			}
			_, from, err := c.ReadFromUDPAddrPort(make([]byte, 1500))
			if err != nil || from.Addr().Unmap().String() != want {
				t.Errorf("%s: %s comes from %s, not from %s: %v", listen, what, from, want, err)
			}
		}
		answer, sound, picture := []byte{1, 1}, []byte{0x80, 111}, append([]byte{0x80, 96}, make([]byte, smallPacket)...)
		ask("127.0.0.1")
		ask("127.0.0.2")
		comes("an answer", answer, "127.0.0.2")
		comes("sound", sound, "127.0.0.1")
		ask("127.0.0.2", stun.RawAttribute{Type: stun.AttrUseCandidate})
		comes("sound after the choice", sound, "127.0.0.2")
		comes("a picture after the choice", picture, "127.0.0.2")
	}
	control := (&ipv6.ControlMessage{Src: net.ParseIP("fd01::5")}).Marshal()
	if got := replyControl(control); !bytes.Equal(got, control) {
		t.Errorf("what came to fd01::5 is answered from %x, not %x", got, control)
	}
}

package port

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"dragoman/e2e/testkit"
)

// A host with several addresses answers from the one that received the request, and sends later packets from it
// too, singly and in batches.
func TestAnswersComeFromTheAddressThatWasAsked(t *testing.T) {
	forBothDevices(t, func(t *testing.T, portable bool) {
		// With Config.HostOnly, the first case has an IPv4 socket on all interfaces. The second has a dual-stack socket.
		checkSources(t, portable, []sourceCase{{"127.0.0.1:0", "127.0.0.1", "127.0.0.2"}, {":0", "127.0.0.1", "127.0.0.2"}})
	})
}

// sourceCase is a listen address and two addresses of the host. The client uses the first.
type sourceCase struct{ listen, first, second string }

func checkSources(t *testing.T, portable bool, cases []sourceCase) {
	for _, x := range cases {
		t.Run(x.listen+" at "+x.second, func(t *testing.T) {
			p := open(t, Config{Addr: x.listen, Portable: portable, HostOnly: true, Loops: 2, Loopback: true})
			h := &taker{answer: func(b []byte, out *Batch) {}}
			conn, err := p.Mux(h).GetConn("a", &net.UDPAddr{IP: net.ParseIP(x.first)})
			if err != nil {
				t.Fatal(err)
			}
			a := conn.(*handle)
			defer a.Close()
			c, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.ParseIP(x.first)})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			from := c.LocalAddr().(*net.UDPAddr).AddrPort()
			from = netip.AddrPortFrom(from.Addr().Unmap(), from.Port())
			go func() {
				b := make([]byte, bufferSize)
				for {
					n, from, err := a.ReadFromAddrPort(b)
					if err != nil {
						return
					}
					if n > 0 && kindOf(b[:n]) == request {
						b[0] = 1
						_, _ = a.WriteToAddrPort(b[:n], from)
					}
				}
			}()
			ask := func(at, user string) {
				t.Helper()
				to := netip.AddrPortFrom(netip.MustParseAddr(at), p.reach.At.Port())
				if _, err := c.WriteToUDPAddrPort(stunFor(user), to); err != nil {
					t.Fatal(err)
				}
				hears(t, c, at, 1)
			}
			ask(x.second, "a:them")
			to := p.Target(h, from)
			if err := p.Send([]byte("one packet"), to); err != nil {
				t.Fatal(err)
			}
			hears(t, c, x.second, 1)
			for _, n := range []int{1, 2} {
				p.Together(func(out *Batch) {
					for range n {
						add(out, smallPacket, 'x', to, nil)
					}
				})
				hears(t, c, x.second, n)
			}
			// A check to another address does not change the source address; only a nomination does.
			ask(x.first, "a:them")
			if got := to.source().String(); got != x.second {
				t.Errorf("packets leave from %s", got)
			}
			ask(x.first, "a:"+chosen)
			if got := to.source().String(); got != x.first {
				t.Errorf("packets leave from %s, not where the client has chosen to send", got)
			}
			if err := p.Send(make([]byte, smallPacket), to); err != nil {
				t.Fatal(err)
			}
			hears(t, c, x.first, 1)
		})
	}
}

// hears reads packets that have to come from an address.
func hears(t *testing.T, c *net.UDPConn, from string, n int) {
	t.Helper()
	_ = c.SetReadDeadline(time.Now().Add(testkit.Timeout))
	for range n {
		_, at, err := c.ReadFromUDPAddrPort(make([]byte, bufferSize))
		if err != nil {
			t.Fatal(err)
		}
		if got := at.Addr().Unmap().String(); got != from {
			t.Errorf("it came from %s, not from %s", got, from)
		}
	}
}

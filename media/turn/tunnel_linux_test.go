package turn_test

import (
	"bytes"
	"crypto/rand"
	"crypto/tls"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	pion "github.com/pion/turn/v5"

	"dragoman/e2e/testkit"
	"dragoman/media/port"
	"dragoman/media/turn"
)

// tunnelled is a media port and a TURN client that has allocated, but has no permission yet.
type tunnelled struct {
	port   *port.Port
	server *turn.Server
	client net.PacketConn
	target *port.Target
}

func startTunnelled(t testing.TB, transport string) tunnelled {
	p, err := port.Open(port.Config{Addr: any, Loopback: true, Now: func() int64 { return 1 }})
	must(t, err)
	t.Cleanup(func() { p.Close() })
	at := p.Reach().At
	s := start(t, turn.Config{UDP: any, TCP: any, TLS: any, Key: certificate(t), Media: map[netip.AddrPort]netip.AddrPort{at: at}})
	p.SetTunnels(s.Tunnel)
	udp, tcp, secure := s.Addrs()
	var conn net.PacketConn
	if transport == "udp" {
		conn = packets(t)
	} else {
		stream, err := net.Dial("tcp", map[string]net.Addr{"tcp": tcp, "tls": secure}[transport].String())
		must(t, err)
		if transport == "tls" {
			stream = tls.Client(stream, &tls.Config{InsecureSkipVerify: true})
		}
		conn = pion.NewSTUNConn(stream)
	}
	user, password, _ := s.Credentials(time.Now())
	relay, err := client(t, conn, udp, user, password).Allocate()
	must(t, err)
	t.Cleanup(func() { relay.Close() })

	to, h := relay.LocalAddr().(*net.UDPAddr), &idleHandler{}
	agent, err := p.Mux(h).GetConn("ufrag", p.LocalAddr())
	must(t, err)
	_, err = agent.WriteTo([]byte("without a permission"), to)
	must(t, err)
	x := tunnelled{p, s, relay, p.Target(h, netip.AddrPortFrom(at.Addr(), uint16(to.Port)))}
	poll(t, "the packet without a permission is dropped", func() bool { return s.Stats().Strangers == 1 })
	return x
}

type idleHandler struct{ port.Handler }

func poll(t testing.TB, what string, done func() bool) {
	t.Helper()
	for end := time.Now().Add(testkit.Timeout); !done(); <-time.After(time.Millisecond) { // no event reports it
		if time.Now().After(end) {
			t.Fatal("timed out until " + what)
		}
	}
}

// bind makes the client bind a channel, and waits until the port uses it.
func (x tunnelled) bind(t testing.TB) {
	_, err := x.client.WriteTo([]byte("ping"), x.port.LocalAddr())
	must(t, err)
	poll(t, "the tunnel opens", x.target.IsTunnelled)
}

// sendFrame sends packets of decreasing size, and returns how many of them the client receives in order.
func (x tunnelled) sendFrame(packets int, buf []byte) int {
	x.port.Together(func(out *port.Batch) {
		for i := range packets {
			out.Add(append(out.Reserve(1200), buf[:1200-i/4]...), x.target, nil)
		}
	})
	_ = x.client.SetReadDeadline(time.Now().Add(testkit.Timeout))
	for i := range packets {
		if n, from, err := x.client.ReadFrom(buf); err != nil || n != 1200-i/4 || from.String() != x.port.LocalAddr().String() {
			return i
		}
	}
	return packets
}

func TestTunnelFollowsTheChannel(t *testing.T) {
	for _, transport := range []string{"udp", "tcp", "tls"} {
		t.Run(transport, func(t *testing.T) {
			x := startTunnelled(t, transport)
			if x.target.IsTunnelled() {
				t.Fatal("the tunnel is open without a channel")
			}
			x.bind(t)
			if n := x.sendFrame(20, make([]byte, 1500)); n != 20 {
				t.Errorf("the client got %d of 20 packets", n)
			}
			must(t, x.client.Close())
			poll(t, "the tunnel closes with the allocation", func() bool { return !x.target.IsTunnelled() })
		})
	}
}

func TestSegmentsReachATunnelledClient(t *testing.T) {
	const size = 1225 // not a multiple of 4, so each packet is padded
	for _, transport := range []string{"udp", "tcp", "tls"} {
		t.Run(transport, func(t *testing.T) {
			x, message, buf := startTunnelled(t, transport), make([]byte, 14000), make([]byte, 1500)
			x.bind(t)
			_, _ = rand.Read(message)
			x.port.SendSegments(message, size, x.target)
			_ = x.client.SetReadDeadline(time.Now().Add(testkit.Timeout))
			for want := range slices.Chunk(message, size) {
				if n, _, err := x.client.ReadFrom(buf); err != nil || !bytes.Equal(buf[:n], want) {
					t.Fatalf("read %d bytes, want %d: %v", n, len(want), err)
				}
			}
		})
	}
}

// BenchmarkTunnel sends frames of six packets. It includes the client.
func BenchmarkTunnel(b *testing.B) {
	for _, transport := range []string{"udp", "tcp", "tls"} {
		b.Run(transport, func(b *testing.B) {
			x, buf := startTunnelled(b, transport), make([]byte, 1500)
			x.bind(b)
			for b.Loop() {
				if x.sendFrame(6, buf) != 6 {
					b.Fatal("a packet is lost")
				}
			}
		})
	}
}

package port

import (
	"encoding/binary"
	"net"
	"testing"
	"time"

	"dragoman/e2e/testkit"
)

// steered is a client of a port with four loops.
type steered struct {
	*net.UDPConn
	t       *testing.T
	to      *net.UDPAddr
	agent   net.PacketConn
	batches chan int // the ID of the batch of each packet; its loop waits until it is read
}

func newSteered(t *testing.T, p *Port, network string, ip net.IP) *steered {
	t.Helper()
	s := &steered{UDPConn: client(t, network), t: t, to: &net.UDPAddr{IP: ip, Port: int(p.reach.At.Port())}, batches: make(chan int)}
	var err error
	h := &taker{answer: func(_ []byte, out *Batch) { s.batches <- out.id }}
	if s.agent, err = p.Mux(h).GetConn(s.ufrag(), s.to); err != nil {
		t.Fatal(err)
	}
	if _, err := s.agent.WriteTo(success(), s.LocalAddr()); err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *steered) ufrag() string {
	_, port, _ := net.SplitHostPort(s.LocalAddr().String())
	return port
}

func (s *steered) send(b []byte) {
	s.t.Helper()
	if _, err := s.WriteTo(b, s.to); err != nil {
		s.t.Fatal(err)
	}
}

// loopOf returns the loop that reads a packet with a second byte, and an SSRC at an offset.
func (s *steered) loopOf(kind byte, at int, ssrc uint32) int {
	b := append([]byte{0x80, kind}, "0123456789abcdef"...)
	binary.BigEndian.PutUint32(b[at:], ssrc)
	s.send(b)
	return <-s.batches / 2
}

func TestSteering(t *testing.T) {
	for network, ip := range map[string]net.IP{"udp4": net.IPv4(127, 0, 0, 1), "udp6": net.IPv6loopback} {
		if c, err := net.ListenUDP(network, &net.UDPAddr{IP: ip}); err != nil {
			t.Logf("this host has no %s: %v", network, err)
			continue
		} else {
			c.Close()
		}
		p, used := open(t, Config{Addr: ":0", Loops: 4, Loopback: true}), map[int]bool{}
		for i := range uint32(100) {
			s := newSteered(t, p, network, ip)
			own := s.loopOf(96, 8, ShardedSSRCs)
			if used[own] = true; s.loopOf(0x80|96, 8, ShardedSSRCs+1) != own || s.loopOf(201, 8, i) != own {
				t.Errorf("%s: the packets of one client reached two loops", network)
			}
			got := [3]int{s.loopOf(96, 8, i+4), s.loopOf(0x80|111, 8, i+4), s.loopOf(senderReport, 4, i+4)}
			if want := int(i % 4); got != [3]int{want, want, want} {
				t.Errorf("%s: SSRC %d reached the loops %v", network, i+4, got)
			}
		}
		if len(used) != 4 {
			t.Errorf("%s: 100 clients used only the loops %v", network, used)
		}
	}
}

func TestJoinDoesNotWaitForABusyLoop(t *testing.T) {
	p := open(t, Config{Addr: "127.0.0.1:0", Buffer: 1})
	busy, joiner := newSteered(t, p, "udp4", net.IPv4(127, 0, 0, 1)), newSteered(t, p, "udp4", net.IPv4(127, 0, 0, 1))
	before := p.Usage()
	busy.send(rtpOf("blocks the only loop"))
	defer func() { <-busy.batches }()
	defer time.AfterFunc(testkit.Timeout, func() { joiner.agent.Close() }).Stop()
	joiner.send(stunFor(joiner.ufrag() + ":client"))
	if n, _, err := joiner.agent.ReadFrom(make([]byte, bufferSize)); n == 0 || err != nil {
		t.Errorf("the agent read %d bytes: %v", n, err)
	}

	stranger := &steered{UDPConn: client(t, "udp4"), t: t, to: busy.to}
	for range 200 {
		stranger.send(rtpOf("overflows the socket"))
	}
	if got := Busiest(before, p.Usage(), time.Hour); got != time.Hour {
		t.Errorf("a loop that drops packets was busy for %v of an hour: %+v", got, p.Usage())
	}
}

func TestFeedbackWaitsForReadFeedback(t *testing.T) {
	for _, first := range []byte{0x8f, 0xaf} {
		p := open(t, Config{Addr: "127.0.0.1:0"})
		s := newSteered(t, p, "udp4", net.IPv4(127, 0, 0, 1))
		s.send(append([]byte{first, 205}, make([]byte, 30)...))
		s.loopOf(96, 8, 1)
		go p.ReadFeedback(0)
		if id := <-s.batches; id != ungrouped {
			t.Errorf("feedback was read with batch %d", id)
		}
	}
}

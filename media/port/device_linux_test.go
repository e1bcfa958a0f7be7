package port

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"dragoman/e2e/testkit"
)

// open opens a real port.
func open(t testing.TB, cfg Config) *Port {
	t.Helper()
	begin := time.Now()
	cfg.Now, cfg.Buffer = func() int64 { return int64(time.Since(begin)) }, cmp.Or(cfg.Buffer, 4<<20)
	p, err := Open(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	})
	return p
}

func forBothDevices(t *testing.T, test func(t *testing.T, portable bool)) {
	t.Run("batched", func(t *testing.T) { test(t, false) })
	t.Run("portable", func(t *testing.T) { test(t, true) })
}

func client(t testing.TB, network string) *net.UDPConn {
	t.Helper()
	ip := net.IPv4(127, 0, 0, 1)
	if network == "udp6" {
		ip = net.IPv6loopback
	}
	c, err := net.ListenUDP(network, &net.UDPAddr{IP: ip})
	if err != nil {
		t.Fatal(err)
	}
	_ = c.SetReadBuffer(4 << 20)
	t.Cleanup(func() { c.Close() })
	return c
}

// Packets that a client sends come back, a hundred of each, in one batch over
// real sockets: whole, in order, none twice.
func TestSockets(t *testing.T) { forBothDevices(t, testSockets) }

func testSockets(t *testing.T, portable bool) {
	for _, x := range []struct{ addr, network, to string }{
		{"127.0.0.1:0", "udp4", "127.0.0.1"}, {":0", "udp4", "127.0.0.1"}, {":0", "udp6", "::1"}, {"[::1]:0", "udp6", "::1"},
	} {
		if c, err := net.ListenUDP(x.network, nil); err != nil {
			t.Logf("this machine has no %s: %v", x.network, err)
			continue
		} else {
			c.Close()
		}
		t.Run(x.addr+" "+x.network, func(t *testing.T) {
			p := open(t, Config{Addr: x.addr, Portable: portable, Loops: 2, Loopback: true})
			const copies = 100
			c := client(t, x.network)
			from := c.LocalAddr().(*net.UDPAddr).AddrPort()
			from = netip.AddrPortFrom(from.Addr().Unmap(), from.Port())
			to := NewTarget(from)
			h := &taker{answer: func(b []byte, out *Batch) {
				for i := range copies {
					room := append(out.Reserve(len(b)+4), b...)
					out.Add(binary.BigEndian.AppendUint32(room, uint32(i)), to, nil)
				}
			}}
			conn, err := p.Mux(h).GetConn("a", &net.UDPAddr{IP: net.ParseIP(x.to), Port: int(p.reach.At.Port())})
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if _, err := conn.WriteTo(success(), net.UDPAddrFromAddrPort(from)); err != nil {
				t.Fatal(err)
			}
			buf := make([]byte, 3000)
			_ = c.SetReadDeadline(time.Now().Add(testkit.Timeout))
			n, back, err := c.ReadFromUDP(buf)
			if err != nil || !bytes.Equal(buf[:n], success()) {
				t.Fatal(n, err)
			}
			for round := range 5 {
				packet := rtpOf(fmt.Sprint(round) + string(make([]byte, 200*round)))
				if _, err := c.WriteTo(packet, back); err != nil {
					t.Fatal(err)
				}
				for i := range copies {
					n, _, err := c.ReadFromUDP(buf)
					if err != nil {
						t.Fatal(err)
					}
					if want := binary.BigEndian.AppendUint32(bytes.Clone(packet), uint32(i)); !bytes.Equal(buf[:n], want) {
						t.Fatalf("round %d, copy %d: %q", round, i, buf[:n])
					}
				}
			}
			t.Logf("segments: %v, %+v", p.Segments(), p.Stats())
		})
	}
}

// Opening a port that is in use fails, despite SO_REUSEPORT.
func TestPortIsTaken(t *testing.T) {
	p := open(t, Config{Addr: "127.0.0.1:0", Loops: 2})
	if q, err := Open(Config{Addr: p.reach.At.String(), Loops: 2}); err == nil {
		_ = q.Close()
		t.Error("the same port was opened twice")
	}
	if _, err := Open(Config{Addr: "nonsense"}); err == nil {
		t.Error("Open accepted an invalid address")
	}
}

// An unreachable address is an error and does not block other messages.
func TestUnreachable(t *testing.T) {
	p := open(t, Config{Addr: "127.0.0.1:0"})
	if err := p.Send([]byte("x"), NewTarget(netip.MustParseAddrPort("[2001:db8::1]:9"))); err == nil {
		t.Error("sent from IPv4 to IPv6")
	}
	c := client(t, "udp4")
	s := p.loops[0].dev.(*socket)
	good := NewTarget(c.LocalAddr().(*net.UDPAddr).AddrPort())
	bad := NewTarget(netip.MustParseAddrPort("[2001:db8::1]:9"))
	pieces := [][]byte{[]byte("1"), []byte("2"), []byte("3")}
	n, err := s.send([]message{{good, 0, 1}, {bad, 1, 2}, {good, 2, 3}}, pieces)
	if n != 1 || err != nil {
		t.Error(n, err)
	}
	if n, err := s.send([]message{{bad, 1, 2}, {good, 2, 3}}, pieces); n != 0 || err == nil {
		t.Error(n, err)
	}
	// A message that is too long for a datagram must be split.
	long := make([]byte, 40_000)
	if n, err := s.send([]message{{good, 0, 2}}, [][]byte{long, long}); n != 0 || !errors.Is(err, errSplit) {
		t.Error(n, err)
	}
}

// A blocked write does not block other writers.
func TestWritersDoNotQueue(t *testing.T) {
	p := open(t, Config{Addr: "127.0.0.1:0"})
	c := client(t, "udp4")
	s, to := p.loops[0].dev.(*socket), NewTarget(c.LocalAddr().(*net.UDPAddr).AddrPort())
	inside, done := make(chan struct{}), make(chan struct{})
	s.out[0].run = func(fd uintptr) {
		close(inside)
		select {
		case <-done:
		case <-time.After(testkit.Timeout):
			t.Error("the others wait for the first")
		}
		s.out[0].writeSome(fd)
	}
	var first sync.WaitGroup
	first.Go(func() { _, _ = s.send([]message{{to, 0, 1}}, [][]byte{[]byte("3")}) })
	<-inside
	if err := p.Send([]byte("1"), to); err != nil {
		t.Error(err)
	}
	p.Together(func(out *Batch) { add(out, 1, '2', to, nil) })
	close(done)
	first.Wait()
	var got []byte
	for range 3 {
		b := make([]byte, 10)
		n, err := c.Read(b)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, b[:n]...)
	}
	if slices.Sort(got); string(got) != "123" {
		t.Errorf("%q has come", got)
	}
}

// Nothing is allocated per packet.
func TestSocketAllocations(t *testing.T) { testSocketAllocations(t, false) }

func testSocketAllocations(t *testing.T, portable bool) {
	p := open(t, Config{Addr: ":0", Portable: portable})
	c := client(t, "udp4")
	to, body := NewTarget(c.LocalAddr().(*net.UDPAddr).AddrPort()), make([]byte, 1000)
	to.from.Store(new(to.to.Addr()))
	q := &Port{cfg: p.cfg}
	var b Batch
	b.init(q, p.loops[0].dev, 0)
	if n := testing.AllocsPerRun(50, func() {
		for range 20 {
			b.Add(append(b.Reserve(1020), body...), to, nil)
		}
		b.Flush()
		if err := p.Send(body, to); err != nil {
			t.Fatal(err)
		}
	}); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// Reading from a closed socket returns net.ErrClosed.
func TestReadAfterTheEnd(t *testing.T) {
	dev, _, err := oneSocket()
	if err != nil {
		t.Fatal(err)
	}
	if err := dev.close(); err != nil {
		t.Error(err)
	}
	if err := dev.receive(new(inbox), 0); !errors.Is(err, net.ErrClosed) {
		t.Errorf("got %v, want net.ErrClosed", err)
	}
}

// A read with a timeout returns empty if no packet arrives, and immediately if one is waiting.
func TestReadWithin(t *testing.T) {
	dev, at, err := oneSocket()
	if err != nil {
		t.Fatal(err)
	}
	in := new(inbox)
	defer func() { _ = dev.close() }()
	if n := testing.AllocsPerRun(10, func() { err = dev.receive(in, time.Microsecond) }); n != 0 || err != nil || in.n != 0 {
		t.Errorf("%d packets, %v allocations, %v", in.n, n, err)
	}
	if err := dev.write([]byte("one"), NewTarget(at.AddrPort()), true); err != nil {
		t.Fatal(err)
	}
	for in.n == 0 && err == nil { // a signal ends the wait early
		err = dev.receive(in, time.Hour)
	}
	if err != nil || string(in.bufs[0][:in.size[0]]) != "one" {
		t.Errorf("read %q, %v", in.bufs[0][:in.size[0]], err)
	}
}

func TestLongPacketIsCounted(t *testing.T) {
	forBothDevices(t, func(t *testing.T, portable bool) {
		p := open(t, Config{Addr: "127.0.0.1:0", Portable: portable})
		if _, err := client(t, "udp4").WriteTo(make([]byte, bufferSize+1), p.LocalAddr()); err != nil {
			t.Fatal(err)
		}
		for deadline := time.Now().Add(testkit.Timeout); p.Stats() != (Stats{Truncated: 1}); <-time.After(time.Millisecond) {
			if time.Now().After(deadline) {
				t.Fatalf("the counters are %+v", p.Stats())
			}
		}
	})
}

func oneSocket() (*socket, *net.UDPAddr, error) {
	conns, err := sharePort("udp", "127.0.0.1:0", 1)
	if err != nil {
		return nil, nil, err
	}
	s, err := newSocket(conns[0], 0)
	return s, conns[0].LocalAddr().(*net.UDPAddr), err
}

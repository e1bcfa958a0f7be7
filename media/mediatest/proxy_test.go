package mediatest

import (
	"errors"
	"net"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestProxy(t *testing.T) {
	p, err := NewProxy()
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	server, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	p.Start(server.LocalAddr())
	client, err := net.DialUDP("udp4", nil, net.UDPAddrFromAddrPort(p.Addr()))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	p.Set(Loss{Up: 1, Down: 1})
	buf := make([]byte, 100)
	stun, media := []byte{0, 1}, []byte{0x80, 1}
	for _, b := range [][]byte{media, stun} {
		if _, err := client.Write(b); err != nil {
			t.Fatal(err)
		}
	}
	n, from, err := server.ReadFromUDPAddrPort(buf)
	if err != nil || n != 2 || buf[0] != 0 || p.Drops() != 1 {
		t.Fatalf("%x %v, %d drops", buf[:n], err, p.Drops())
	}
	p.Set(Loss{Delay: time.Millisecond})
	if _, err := server.WriteToUDPAddrPort(media, from); err != nil {
		t.Fatal(err)
	}
	if n, err := client.Read(buf); err != nil || n != 2 || buf[0] != 0x80 {
		t.Fatal(n, err)
	}

	// A burst through a rate limit is delayed and partly dropped.
	const packets, size, rate = 50, 500, 200_000 // 20 ms each; the kernel keeps them all
	p.Set(Loss{Rate: rate})
	before, begin := p.Drops(), time.Now()
	for range packets {
		if _, err := server.WriteToUDPAddrPort(append([]byte{0x80}, make([]byte, size-1)...), from); err != nil {
			t.Fatal(err)
		}
	}
	through := 0
	for through+p.Drops()-before < packets {
		if err := client.SetReadDeadline(time.Now().Add(50 * time.Millisecond)); err != nil {
			t.Fatal(err)
		}
		_, err := client.Read(buf)
		switch {
		case err == nil:
			through++
		case !errors.Is(err, os.ErrDeadlineExceeded):
			t.Fatal(err)
		}
	}
	if least := time.Duration(through) * size * 8 * time.Second / rate; time.Since(begin) < least {
		t.Errorf("%d packets in %s, and %s is the least", through, time.Since(begin), least)
	}
	if p.Drops() == before {
		t.Error("the rate limit dropped nothing")
	}
}

func TestBurstsOfTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const packets, gap = 200_000, 4 * time.Millisecond
		w, l := &path{part: func(l *Loss) float64 { return l.Up }}, &Loss{Up: 0.05, BurstTime: 40 * time.Millisecond}
		lost, bursts := 0, 0
		for range packets {
			time.Sleep(gap) // virtual time
			wasLost := w.lost
			if w.loses(l) {
				lost++
			}
			if w.lost && !wasLost {
				bursts++
			}
		}
		if lost < packets*3/100 || lost > packets*7/100 || lost < 8*bursts || lost > 13*bursts {
			t.Errorf("%d of %d packets were lost, in %d bursts", lost, packets, bursts)
		}
	})
}

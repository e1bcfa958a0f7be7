package synth

import (
	"net"
	"runtime"
	"testing"
	"time"

	"github.com/pion/transport/v5/stdnet"

	"dragoman/e2e/testkit"
)

// The arrival time is the kernel's receive time, however late the packet is read. Only RTP is recorded.
func TestArrivals(t *testing.T) {
	plain, err := stdnet.NewNet()
	if err != nil {
		t.Fatal(err)
	}
	a := new(arrivals)
	c, err := stamped{plain, a}.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	// late sends packets and reads them after a short delay.
	late := func(packets ...[]byte) (sent time.Time) {
		for _, b := range packets {
			if _, err := c.WriteTo(b, c.LocalAddr()); err != nil {
				t.Fatal(err)
			}
		}
		sent = time.Now()
		for time.Since(sent) < 2*time.Millisecond {
			runtime.Gosched()
		}
		for range packets {
			if _, _, err := c.ReadFrom(make([]byte, 100)); err != nil {
				t.Fatal(err)
			}
		}
		return sent.Add(time.Millisecond)
	}
	packet := func(kind, seq byte) []byte { return []byte{0x80, kind, 0, seq, 0, 0, 0, 1, 0, 0, 0, 7} }
	// The kernel starts timestamping shortly after the option is set.
	began := time.Now()
	for sent := late(packet(96, 1)); a.timeOf(7, 1).After(sent); sent = late(packet(96, 1)) {
		if time.Since(began) > testkit.Timeout {
			t.Fatal("arrival times are still read times")
		}
	}
	sent := late(packet(96, 2), packet(200, 3), []byte{1, 2, 3})
	if at := a.timeOf(7, 2); at.After(sent) {
		t.Errorf("the packet came at %v, and was sent at %v", at, sent)
	}
	for what, at := range map[string]time.Time{"RTCP": a.timeOf(7, 3), "another stream's": a.timeOf(8, 2), "another one": a.timeOf(7, 4)} {
		if at.Before(sent) {
			t.Errorf("%s is known to have come at %v", what, at)
		}
	}
	if (*arrivals)(nil).timeOf(7, 2).Before(sent) {
		t.Error("a nil arrivals returned a recorded time")
	}
}

//go:build long && !race

package port

import (
	"net"
	"os"
	"os/exec"
	"runtime"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

const (
	pacedTarget  = "PORT_TEST_TARGET"
	pacedPackets = 1000
	pacedGap     = 2 * time.Millisecond
)

// yield and allowThreads rely on details of Go's scheduler. If they work, a packet wakes the loop's thread and no
// other, apart from sysmon's hundred wakeups a second. Without either, there are several wakeups per packet.
func TestPacketWakesOneThread(t *testing.T) {
	if target := os.Getenv(pacedTarget); target != "" {
		sendPaced(t, target)
		return
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // a node has one loop for each P
	p := open(t, Config{Addr: "127.0.0.1:0"})
	// The sender is another process, so that its wakeups are not counted.
	sender := exec.Command(os.Args[0], "-test.run=^TestPacketWakesOneThread$")
	sender.Env = append(os.Environ(), pacedTarget+"="+p.LocalAddr().String())
	before := countWakeups(t)
	if out, err := sender.CombinedOutput(); err != nil {
		t.Fatalf("the sender failed: %v\n%s", err, out)
	}
	perPacket := float64(countWakeups(t)-before) / pacedPackets
	if n := p.Stats().Unknown; n < pacedPackets*9/10 {
		t.Fatalf("the loop read %d of %d packets", n, pacedPackets)
	}
	t.Logf("%.2f thread wakeups per packet", perPacket)
	if perPacket > 1.8 {
		t.Errorf("%.2f thread wakeups per packet with %s, want about 1.2: yield.go or threads.go no longer has its effect; "+
			"measure both with dragoman bench, and delete the one that gains nothing", perPacket, runtime.Version())
	}
}

func sendPaced(t *testing.T, target string) {
	conn, err := net.Dial("udp", target)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	tick := time.NewTicker(pacedGap)
	defer tick.Stop()
	for range pacedPackets {
		<-tick.C
		if _, err := conn.Write(rtpOf("paced")); err != nil {
			t.Fatal(err)
		}
	}
}

// countWakeups returns how often the threads of this process have blocked.
func countWakeups(t *testing.T) int64 {
	var usage unix.Rusage
	if err := unix.Getrusage(unix.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return usage.Nvcsw
}

//go:build long && !race

package whip

import (
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"math"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/pion/transport/v5"
	"github.com/pion/transport/v5/stdnet"
	"github.com/thesyncim/gopus"

	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
	"dragoman/e2e/testkit/vacant"
	"dragoman/media/synth"
)

var audienceSize = flag.Int("audience.players", 1000, "number of players in TestAudience")

const (
	audienceTime     = 20 * time.Second
	packetsPerSecond = 50
)

// TestAudience compares the cost of an audio packet to a player with mediamtx. Dragoman mixes two talkers. mediamtx has no
// mixer, so it forwards one.
func TestAudience(t *testing.T) {
	var ours, theirs audienceResult
	t.Run("dragoman", func(t *testing.T) {
		args := append([]string{"serve", "--dev", "--whip-max-sessions=5000", "--load-cores=64", "--log-level=warn"}, node.FreePortFlags()...)
		p := node.Serve(t, exec.Command(node.Binary(t), args...))
		url := "http://" + p.Ports.HTTP
		connectTalker(t, url+"/whip/demo?name=Ann", 300)
		connectTalker(t, url+"/whip/demo?name=Ben", 470)
		if ours = measureAudience(t, p, url+"/whep/demo"); ours.lost > 0 || ours.slowest < packetsPerSecond-1 {
			t.Error("audio is missing")
		}
	})
	t.Run("mediamtx", func(t *testing.T) {
		p, url := serveMediamtx(t)
		connectTalker(t, url+"/demo/whip", 300)
		theirs = measureAudience(t, p, url+"/demo/whep")
	})
	if ours.perPacket == 0 || theirs.perPacket == 0 { // -run has selected one server
		return
	}
	ratio := float64(ours.perPacket) / float64(theirs.perPacket)
	if t.Logf("a packet takes %.2f times the CPU time of mediamtx", ratio); ratio > 1 {
		t.Error("mediamtx needs less CPU time")
	}
}

func serveMediamtx(t *testing.T) (_ *node.Process, url string) {
	addr, file := vacant.Addr(t), filepath.Join(t.TempDir(), "mediamtx.yml")
	check(t, os.WriteFile(file, fmt.Appendf(nil, `
logLevel: warn
rtsp: false
rtmp: false
hls: false
srt: false
webrtcAddress: %s
webrtcLocalUDPAddress: %s
webrtcIPsFromInterfaces: false
webrtcAdditionalHosts: [127.0.0.1]
paths:
  demo:
`, addr, vacant.Addr(t)), 0o600))
	p := node.Launch(t, exec.Command(findProgram("mediamtx"), file))
	p.Await("mediamtx listens", func() bool {
		c, err := net.Dial("tcp", addr)
		return err == nil && c.Close() == nil
	})
	return p, "http://" + addr
}

// connectAudio starts a session with only an audio track.
func connectAudio(t *testing.T, devices *synth.Client, url string, plays bool) *synth.Peer {
	p := must(devices.Peer())(t)
	if plays {
		check(t, p.Subscribe(1, 0))
	} else {
		check(t, p.Publish(true, false))
	}
	_, answer := send(t, 201, "POST", url, must(p.Offer(timeout(t)))(t), "Content-Type", "application/sdp")
	check(t, p.Accept(timeout(t), answer))
	check(t, p.WaitConnected(timeout(t)))
	return p
}

func connectTalker(t *testing.T, url string, hertz float64) {
	const rate, frame = 48000, 48000 / packetsPerSecond
	encoder := must(gopus.NewEncoder(gopus.EncoderConfig{SampleRate: rate, Channels: 1, Application: gopus.ApplicationVoIP}))(t)
	check(t, encoder.SetBitrate(32000))
	var voice [][]byte
	for i := range packetsPerSecond {
		pcm, packet := make([]float32, frame), make([]byte, 1500)
		for j := range pcm {
			pcm[j] = float32(0.2 * math.Sin(2*math.Pi*hertz*float64(i*frame+j)/rate))
		}
		voice = append(voice, packet[:must(encoder.Encode(pcm, packet))(t)])
	}
	devices := synth.NewClient(synth.Config{FewCodecs: true, Voice: voice})
	t.Cleanup(devices.Close)
	connectAudio(t, devices, url, false)
	<-time.After(time.Second) // mediamtx refuses players until it has seen the track
}

type audienceResult struct {
	perPacket time.Duration // the server's CPU time
	slowest   float64       // packets per second, of the player with the fewest
	lost      int64
}

func measureAudience(t *testing.T, server *node.Process, url string) (r audienceResult) {
	network := &countingNet{Net: must(stdnet.NewNet())(t)}
	counts := make([]*packetCount, *audienceSize)
	devices := synth.NewClient(synth.Config{FewCodecs: true, Sparse: true, Net: network})
	t.Cleanup(devices.Close)
	for i := range counts {
		counts[i] = new(packetCount)
		network.next.Store(counts[i])
		connectAudio(t, devices, url, true)
	}
	debug.FreeOSMemory()
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection would take both cores of a small host
	<-time.After(2 * time.Second)                    // for the end of the last handshakes
	for _, c := range counts {
		c.received.Store(0)
		c.lost.Store(0)
	}
	begin, before := time.Now(), testkit.CPUTime(t, server.Process.Pid)
	<-time.After(audienceTime)
	used, elapsed := testkit.CPUTime(t, server.Process.Pid)-before, time.Since(begin)
	total, fewest := int64(0), int64(math.MaxInt64)
	for _, c := range counts {
		n := c.received.Load()
		total, fewest, r.lost = total+n, min(fewest, n), r.lost+c.lost.Load()
	}
	r.perPacket, r.slowest = used/time.Duration(max(total, 1)), float64(fewest)/elapsed.Seconds()
	t.Logf("%d players: %v of CPU time per packet, %.2f cores, at least %.1f packets a second, %d lost; load %s",
		len(counts), r.perPacket, used.Seconds()/elapsed.Seconds(), r.slowest, r.lost, must(os.ReadFile("/proc/loadavg"))(t)[:4])
	return r
}

type packetCount struct{ received, lost atomic.Int64 }

// countingNet stands for the network of remote players. Its sockets count RTP packets and discard them, because decrypting
// them in Pion would need more cores than the server. They are polled, because loopback charges a reader's wakeup to the sender.
type countingNet struct {
	transport.Net
	next atomic.Pointer[packetCount] // of the player that is connecting
}

func (n *countingNet) ListenUDP(string, *net.UDPAddr) (transport.UDPConn, error) {
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_DGRAM|syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	c := &countingConn{fd: fd, count: n.next.Load(), closed: make(chan struct{})}
	if err = syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err == nil {
		c.local, err = syscall.Getsockname(fd)
	}
	return c, err
}

type countingConn struct {
	transport.UDPConn // nil; Pion calls only the methods below

	fd      int
	local   syscall.Sockaddr
	closed  chan struct{}
	closing sync.Once
	count   *packetCount
	begun   bool
	seq     uint16
}

func udpAddrOf(a syscall.Sockaddr) *net.UDPAddr {
	v4 := a.(*syscall.SockaddrInet4)
	return &net.UDPAddr{IP: v4.Addr[:], Port: v4.Port}
}

func (c *countingConn) LocalAddr() net.Addr { return udpAddrOf(c.local) }

func (*countingConn) SetDeadline(time.Time) error { return nil }

func (*countingConn) SetReadDeadline(time.Time) error { return nil }

func (*countingConn) SetWriteDeadline(time.Time) error { return nil }

func (c *countingConn) Close() (err error) {
	c.closing.Do(func() {
		close(c.closed)
		err = syscall.Close(c.fd)
	})
	return err
}

func (c *countingConn) WriteTo(b []byte, to net.Addr) (int, error) {
	at := to.(*net.UDPAddr).AddrPort()
	return len(b), syscall.Sendto(c.fd, b, 0, &syscall.SockaddrInet4{Addr: at.Addr().As4(), Port: int(at.Port())})
}

func (c *countingConn) ReadFrom(b []byte) (int, net.Addr, error) {
	for {
		n, from, err := syscall.Recvfrom(c.fd, b, 0)
		switch {
		case errors.Is(err, syscall.EAGAIN):
			if err := c.pause(); err != nil {
				return 0, nil, err
			}
		case err != nil:
			return 0, nil, err
		case n < 12 || b[0]>>6 != 2 || b[1] >= 192 && b[1] <= 223: // not RTP (RFC 5761, 4)
			return n, udpAddrOf(from), nil
		default:
			c.countPacket(binary.BigEndian.Uint16(b[2:]))
		}
	}
}

func (c *countingConn) pause() error {
	interval := time.Millisecond // during the handshake
	if c.begun {
		interval = 100 * time.Millisecond
	}
	select {
	case <-time.After(interval):
		return nil
	case <-c.closed:
		return net.ErrClosed
	}
}

func (c *countingConn) countPacket(seq uint16) {
	if c.begun {
		c.count.lost.Add(int64(int16(seq-c.seq)) - 1)
	}
	c.begun, c.seq = true, seq
	c.count.received.Add(1)
}

package media

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/pion/stun/v4"
	"golang.org/x/sys/unix"

	"dragoman/bridge"
	"dragoman/media/srtp"
)

const talkerSSRC = 1 << 30

var talkerOffer = fmt.Sprintf(`v=0
o=- 1 1 IN IP4 127.0.0.1
s=-
t=0 0
a=group:BUNDLE 0
m=audio 9 UDP/TLS/RTP/SAVPF 111
c=IN IP4 0.0.0.0
a=mid:0
a=ice-ufrag:talk
a=ice-pwd:0123456789012345678901
a=fingerprint:sha-256 00%s
a=setup:actpass
a=sendrecv
a=rtcp-mux
a=rtpmap:111 opus/48000/2
a=rtcp-fb:111 transport-cc
a=extmap:1 urn:ietf:params:rtp-hdrext:ssrc-audio-level
a=extmap:2 http://www.ietf.org/id/draft-holmer-rmcat-transport-wide-cc-extensions-01
a=ssrc:%d cname:talker
`, strings.Repeat(":00", 31), talkerSSRC)

// talker is a client that sends audio and never reads its socket.
type talker struct {
	peer   *peer
	socket *net.UDPConn
	stream *srtp.SendStream
}

// newTalker connects a client without ICE and DTLS.
func newTalker(b *testing.B, e *Engine, own, other bridge.PublicationID) talker {
	check := func(errs ...error) {
		if err := errors.Join(errs...); err != nil {
			b.Fatal(err)
		}
	}
	opened, err := e.NewPeer(b.Context(), bridge.PeerConfig{ID: bridge.NewPeerID(), Owner: bridge.NewParticipantID(), Notify: func(bridge.Event) {}})
	check(err)
	p := opened.(*peer)
	check(p.Receive(own, bridge.Camera), p.Send(other, bridge.SendOptions{}))
	_, err = p.Answer(b.Context(), bridge.SDP(talkerOffer))
	check(err)
	p.transport.Close()

	socket, err := net.DialUDP("udp4", nil, e.port.LocalAddr().(*net.UDPAddr))
	check(err)
	b.Cleanup(func() { socket.Close() })
	link, addr := p.flow.link, socket.LocalAddr().(*net.UDPAddr)
	agent, err := e.port.Mux(link).GetConn(addr.String(), addr)
	check(err)
	_, err = agent.WriteTo(stun.MustBuild(stun.BindingSuccess).Raw, addr)
	check(err)
	link.SelectTarget(e.port.Target(link, addr.AddrPort()))

	keys := srtp.Keys{Key: make([]byte, 16), Salt: make([]byte, 12)}
	ours, errOurs := srtp.NewSender(srtp.GCM128, keys)
	theirs, errTheirs := srtp.NewSender(srtp.GCM128, keys)
	receive, err := srtp.NewReceiver(srtp.GCM128, keys)
	check(errOurs, errTheirs, err)
	link.Start(ours, receive)
	p.mu.Lock()
	p.setState(bridge.PeerConnected)
	p.mu.Unlock()
	p.update()
	return talker{p, socket, theirs.Stream(talkerSSRC)}
}

// send sends the nth packet, with an audio level and a transport-wide sequence number.
func (t talker) send(n int, buf, payload []byte) {
	h := binary.BigEndian.AppendUint16(append(buf[:0], 0x90, 111), uint16(n))
	h = binary.BigEndian.AppendUint32(h, uint32(n)*960)
	h = binary.BigEndian.AppendUint32(h, talkerSSRC)
	h = append(h, 0xbe, 0xde, 0, 2, 0x10, 30, 0x21, byte(n>>8), byte(n), 0, 0, 0)
	t.socket.Write(t.stream.Seal(h, payload))
}

// cpuOfOtherThreads returns the CPU time of the process without the calling thread.
func cpuOfOtherThreads() int64 {
	var process, thread unix.Timespec
	unix.ClockGettime(unix.CLOCK_PROCESS_CPUTIME_ID, &process)
	unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &thread)
	return process.Nano() - thread.Nano()
}

// BenchmarkInterleavedAudio measures the engine's CPU time for 100 calls, in which each packet belongs to another
// connection. It runs in real time, because a tight loop would hide the cost of wakeups and cold caches.
func BenchmarkInterleavedAudio(b *testing.B) {
	const connections, packetTime = 200, 20 * time.Millisecond
	e, err := New(Config{UDP: "127.0.0.1:0"})
	if err != nil {
		b.Fatal(err)
	}
	defer e.Close()
	var talkers []talker
	for range connections / 2 {
		one, other := bridge.NewPublicationID(), bridge.NewPublicationID()
		talkers = append(talkers, newTalker(b, e, one, other), newTalker(b, e, other, one))
	}
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	buf, payload, round, next := make([]byte, 200), make([]byte, 100), 0, time.Now()
	sendRound := func() {
		for _, t := range talkers {
			next = next.Add(packetTime / connections)
			if wait := time.Until(next); wait > 0 { // Go's timers would send ten packets every millisecond
				unix.Nanosleep(new(unix.NsecToTimespec(int64(wait))), nil)
			}
			t.send(round, buf, payload)
		}
		round++
	}
	for range 50 { // until the rings are full
		sendRound()
	}
	before := cpuOfOtherThreads()
	for b.Loop() {
		sendRound()
	}
	b.ReportMetric(float64(cpuOfOtherThreads()-before)/float64(b.N*connections), "cpu-ns/packet")
	b.ReportMetric(0, "ns/op")
	for _, t := range talkers {
		if got := (*t.peer.flow.outs.Load())[0].down.Stats().Packets; got < uint64(round)*9/10 {
			b.Fatalf("a client was sent %d of %d packets", got, round)
		}
	}
}

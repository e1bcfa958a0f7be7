//go:build long && !race

package cluster

import (
	"context"
	"fmt"
	"math"
	"net"
	"regexp"
	"testing"
	"time"

	"github.com/pion/transport/v5"
	"github.com/pion/transport/v5/stdnet"
	"golang.org/x/net/bpf"
	"golang.org/x/net/ipv4"

	"dragoman/e2e/driver"
	"dragoman/media/synth"
)

const classSize = 30

// BenchmarkClass measures a running class of legacy clients, with one talker, on a whole node of this build and of the
// previous release. The cameras obey REMB. Thin streams show the cost of the 900 connections. Use -benchtime=1x.
func BenchmarkClass(b *testing.B) {
	for _, class := range []struct {
		name, dialect string
		media         synth.Config
		readers       int // the number of clients that read their media; two cores cannot decrypt 1.9 Gbit/s
	}{
		{"cameras", "nkmedia", synth.Config{Bitrate: 2_200_000, Follow: true}, 1},
		{"thin", "ahoy", synth.Config{Bitrate: 20_000, FPS: 5, Sparse: true, Follow: true}, classSize},
	} {
		measure := func(b *testing.B, binary string) {
			c := &testCluster{TB: b, dir: b.TempDir()}
			c.keys, c.database = c.keyFile("keys"), "sqlite:"+c.dir+"/db"
			n := &node{t: c, name: "n0", binary: binary}
			n.start()
			measureClass(b, n, joinClass(n, class.dialect, class.media, class.readers))
		}
		b.Run(class.name+"/previous", func(b *testing.B) { measure(b, previousRelease) })
		b.Run(class.name+"/this", func(b *testing.B) { measure(b, "") })
	}
}

// joinClass returns the clients, starting with those that read their media. The last one talks.
func joinClass(n *node, dialect string, media synth.Config, readers int) (class []*person) {
	network, err := stdnet.NewNet()
	n.t.check(err)
	feedback := regexp.MustCompile(`(?m)^a=.*transport-(wide-)?cc.*\n`)
	for i := range classSize {
		if i == readers {
			media.Net = withoutRTP{network}
			media.Munge = func(sdp string) string { return feedback.ReplaceAllString(sdp, "") }
		}
		media.Level = 90
		if i == classSize-1 {
			media.Level = 30
		}
		p := n.t.newCaller(n, "class", dialect, driver.Options{Name: fmt.Sprint("Participant ", i), Media: media})
		n.t.do(p.Name+" joins", p.joinAndPublish)
		class = append(class, p)
	}
	return class
}

func measureClass(b *testing.B, n *node, class []*person) {
	readVideo := func() (all []synth.Stats) {
		for _, sender := range class[1:] {
			n.t.do("read the statistics of "+sender.Name, func(ctx context.Context) error {
				_, video, err := class[0].Received(ctx, sender.Name)
				all = append(all, video)
				return err
			})
		}
		return all
	}
	<-time.After(15 * time.Second) // for the remaining handshakes, and for the bitrates to settle
	before, bytes, packets := readVideo(), n.metric("media_sent_bytes_total"), n.metric("media_sent_packets_total")
	percent, start := n.t.measureCPU([]*node{n}), time.Now()
	<-time.After(8 * time.Second)
	bytes, packets = n.metric("media_sent_bytes_total")-bytes, n.metric("media_sent_packets_total")-packets
	cores, seconds := percent()/100, time.Since(start).Seconds()
	fewest, read := math.MaxInt, 0
	for i, now := range readVideo() {
		fewest = min(fewest, now.Frames-before[i].Frames)
		read += now.Bytes - before[i].Bytes
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(8*float64(bytes)/1e6/seconds/classSize, "Mbit/s/viewer")
	b.ReportMetric(cores, "cores")
	b.ReportMetric(cores*seconds*1e6/float64(packets), "CPU-µs/packet")
	b.ReportMetric(8*float64(read)/1e6/seconds, "reader-Mbit/s")
	b.ReportMetric(float64(fewest)/seconds, "reader-min-fps")
}

// withoutRTP is a network whose sockets discard RTP in the kernel. RTCP, STUN and DTLS arrive.
type withoutRTP struct{ transport.Net }

func (withoutRTP) ListenUDP(network string, at *net.UDPAddr) (transport.UDPConn, error) {
	const payload = 8 // the offset after the UDP header
	filter, err := bpf.Assemble([]bpf.Instruction{
		bpf.LoadAbsolute{Off: payload, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpLessThan, Val: 128, SkipTrue: 4}, // RFC 7983, 7
		bpf.LoadAbsolute{Off: payload + 1, Size: 1},
		bpf.ALUOpConstant{Op: bpf.ALUOpAnd, Val: 0xe0},
		bpf.JumpIf{Cond: bpf.JumpEqual, Val: 192, SkipTrue: 1}, // RFC 5761, 4
		bpf.RetConstant{Val: 0},
		bpf.RetConstant{Val: math.MaxUint16},
	})
	if err != nil {
		return nil, err
	}
	c, err := net.ListenUDP(network, at)
	if err != nil {
		return nil, err
	}
	return c, ipv4.NewPacketConn(c).SetBPF(filter)
}

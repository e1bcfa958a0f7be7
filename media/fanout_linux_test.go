package media

import (
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"time"

	"dragoman/media/estimate"
	"dragoman/media/forward"
	"dragoman/media/h264"
	"dragoman/media/internal/codec"
	"dragoman/media/internal/secure"
	"dragoman/media/port"
	"dragoman/media/srtp"
)

// fanOut forwards one video layer to n subscribers in the loop of a real port, encrypted, over loopback to a
// socket that is never read.
type fanOut struct {
	port  *port.Port
	layer *forward.Layer
	downs []*forward.Down
	seq   uint16
	body  []byte
	now   int64
	burst forward.Burst
	job   func(out *port.Batch)
	done  chan struct{}
}

// RequestKey implements forward.Upstream.
func (f *fanOut) RequestKey(*forward.Layer) {}

// Began implements forward.Upstream.
func (f *fanOut) Began(*forward.Source, *forward.Layer) {}

// Request implements port.Handler.
func (f *fanOut) Request([]byte, netip.AddrPort, int64, *port.Batch) bool { return false }

// Settled implements port.Handler.
func (f *fanOut) Settled(netip.AddrPort) bool { return false }

// Packet implements port.Handler.
func (f *fanOut) Packet(_ []byte, _ int64, out *port.Batch) bool {
	f.job(out)
	close(f.done)
	return true
}

// push forwards the next packet.
func (f *fanOut) push(out *port.Batch) {
	f.seq++
	f.layer.Push(&forward.Header{Marker: true, PT: 96, Seq: f.seq, TS: uint32(f.seq) * 3000, Payload: f.body}, forward.Arrival{At: f.now, Out: out, Burst: &f.burst})
}

// flush sends the pushed packets, as after a read.
func (f *fanOut) flush(out *port.Batch) {
	f.burst.Forward(out)
	out.Flush()
	f.now += 8 * int64(time.Millisecond)
}

func keyFrameBody() []byte {
	return append([]byte{0x10, 0x10, 0, 0, 0x9d, 0x01, 0x2a, 0x80, 0x02, 0x68, 0x01}, make([]byte, 1089)...)
}

func newFanOutOn(tb testing.TB, n, loops int) *fanOut {
	tb.Helper()
	return newCodecFanOut(tb, codec.VP8, keyFrameBody(), n, loops)
}

func newCodecFanOut(tb testing.TB, format int, body []byte, n, loops int) *fanOut {
	tb.Helper()
	f, clock := &fanOut{body: body, done: make(chan struct{}), now: 1}, timebase{time.Now()}
	var err error
	if f.port, err = port.Open(port.Config{Addr: "127.0.0.1:0", Loops: loops, Buffer: socketBuffer, Now: clock.now}); err != nil {
		tb.Fatal(err)
	}
	source, track := forward.NewSource(f, &forward.Clock{}), forward.NewTrack()
	f.layer = source.Add(forward.Spec{Codec: codec.Formats[format].Codec, Format: format, Rate: 90000, SSRC: 1, Spreader: f.port})
	track.Feed(source, 1)
	f.downs = addViewers(tb, f.port, track, n)
	return f
}

// addViewers subscribes n connections to a track. Ten of them share a socket that is never read.
func addViewers(tb testing.TB, p *port.Port, track *forward.Track, n int) (all []*forward.Down) {
	tb.Helper()
	var to netip.AddrPort
	for i := range n {
		if i%10 == 0 {
			sink, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
			if err != nil {
				tb.Fatal(err)
			}
			tb.Cleanup(func() { sink.Close() })
			to = sink.LocalAddr().(*net.UDPAddr).AddrPort()
		}
		send, err := srtp.NewSender(srtp.GCM128, srtp.Keys{Key: make([]byte, 16), Salt: make([]byte, 12)})
		if err != nil {
			tb.Fatal(err)
		}
		l := secure.NewLink(secure.Config{Lock: new(sync.Mutex), Port: p})
		l.Start(send, nil)
		l.SelectTarget(port.NewTarget(to))
		w := new(secure.Writer)
		w.Init(l, uint32(i))
		w.SetExtensions(forward.Extensions{Time: 3, Number: 4}, &estimate.History{})
		d := forward.NewDown(forward.DownConfig{SSRC: uint32(i), Rate: 90000, Writer: w})
		d.SetFormats(codec.DefaultTypes())
		d.SetLive(true)
		track.Add(d, 1)
		all = append(all, d)
	}
	return all
}

// run does a job in a loop.
func (f *fanOut) run(tb testing.TB, job func(out *port.Batch)) {
	tb.Helper()
	p := f.port
	defer p.Close()
	f.job = job
	conn, err := p.Mux(f).GetConn("a", p.LocalAddr())
	if err != nil {
		tb.Fatal(err)
	}
	defer conn.Close()
	client, err := net.DialUDP("udp4", nil, p.LocalAddr().(*net.UDPAddr))
	if err != nil {
		tb.Fatal(err)
	}
	defer client.Close()
	answer := make([]byte, 20) // of ICE: a STUN success response
	answer[0], answer[1] = 1, 1
	binary.BigEndian.PutUint32(answer[4:], 0x2112a442)
	if _, err := conn.WriteTo(answer, client.LocalAddr()); err != nil {
		tb.Fatal(err)
	}
	if _, err := client.Write([]byte{0x80, 96}); err != nil {
		tb.Fatal(err)
	}
	<-f.done
}

// Forwarding allocates nothing, up to and including the system call, on one core and on two.
func TestFanOutAllocatesNothing(t *testing.T) {
	testFanOut(t, newFanOutOn(t, 50, 2))
	testFanOut(t, newFanOutOn(t, 131, 2))
	testFanOut(t, newH264FanOut(t, 50, 2))
}

// newH264FanOut is newFanOutOn with an H.264 key frame and its parameter sets in each packet.
func newH264FanOut(tb testing.TB, n, loops int) *fanOut {
	tb.Helper()
	format, err := codec.ByName(video, "H264")
	if err != nil {
		tb.Fatal(err)
	}
	body := h264.Packetize([][]byte{testSPS, testPPS, slices.Concat(testIDR, make([]byte, 1060))}, 1100)[0]
	f := newCodecFanOut(tb, format, body, n, loops)
	f.layer.DeclareH264(codec.Formats[format].H264Spec(""))
	return f
}

func testFanOut(t *testing.T, f *fanOut) {
	allocations := 0.0
	f.run(t, func(out *port.Batch) {
		for range 600 { // until the ring is full
			f.push(out)
		}
		f.flush(out)
		allocations = testing.AllocsPerRun(20, func() {
			for range 30 {
				f.push(out)
			}
			f.flush(out)
		})
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
	for i, d := range f.downs {
		if c := d.Stats(); c.Packets != uint64(f.seq) || c.Failed != 0 {
			t.Fatalf("viewer %d of %d: %+v, want %d packets", i, len(f.downs), c, f.seq)
		}
	}
}

func BenchmarkFanOut(b *testing.B) { benchmarkFanOut(b, newFanOutOn) }

func BenchmarkH264FanOut(b *testing.B) { benchmarkFanOut(b, newH264FanOut) }

func benchmarkFanOut(b *testing.B, create func(tb testing.TB, n, loops int) *fanOut) {
	for _, n := range []int{1, 50, 500} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			f := create(b, n, 1)
			f.run(b, func(out *port.Batch) {
				for range 600 {
					f.push(out)
				}
				f.flush(out)
				b.ReportAllocs()
				b.ResetTimer()
				for i := range b.N {
					f.push(out)
					if i%8 == 7 {
						f.flush(out) // a frame
					}
				}
				b.StopTimer()
			})
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/packet")
		})
	}
}

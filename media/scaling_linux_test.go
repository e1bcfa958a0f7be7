//go:build !race || long

package media

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/media/forward"
	"dragoman/media/internal/codec"
	"dragoman/media/internal/secure"
	"dragoman/media/port"
)

// timedSpreader adds up the time in which a fan-out can use several cores.
type timedSpreader struct {
	*port.Port
	spent time.Duration
}

func (s *timedSpreader) Spread(out any, workers int, step func(any) bool) {
	began := time.Now()
	s.Port.Spread(out, workers, step)
	s.spent += time.Since(began)
}

// BenchmarkLoops measures the throughput on one and on two loops, without a load generator.
func BenchmarkLoops(b *testing.B) {
	for _, loops := range []int{1, 2} {
		b.Run(fmt.Sprint("publisher/", loops), func(b *testing.B) { benchmarkPublisher(b, loops) })
		b.Run(fmt.Sprint("relay/", loops), func(b *testing.B) { benchmarkRelay(b, loops) })
	}
}

const packetsPerFrame = 6

func benchmarkPublisher(b *testing.B, loops int) {
	const viewers = 1000
	f := newFanOutOn(b, viewers, loops)
	parallel := &timedSpreader{Port: f.port}
	f.layer.Spreader = parallel
	f.run(b, func(out *port.Batch) {
		b.ResetTimer()
		for range b.N {
			for range packetsPerFrame {
				f.push(out)
			}
			f.flush(out)
		}
		b.StopTimer()
	})
	b.ReportMetric(float64(b.N*packetsPerFrame*viewers)/b.Elapsed().Seconds(), "packets/s")
	b.ReportMetric(100-100*parallel.spent.Seconds()/b.Elapsed().Seconds(), "%serial")
}

// benchmarkRelay fills the sockets while the loops are blocked, and measures how long these then need for 100 tracks.
// The sockets need net.core.rmem_max of 4 MiB, or root.
func benchmarkRelay(b *testing.B, loops int) {
	const tracks, viewers = 100, 20
	defer func(was int) { processors = was }(processors)
	processors = loops
	engines, ends := connectedRelay(b.Context(), b)
	writers, ssrcs := make([]secure.Writer, tracks), make([]uint32, tracks)
	for i := range writers {
		id := bridge.NewPublicationID()
		watchErr := ends[1].Watch(id)
		ssrc, err := ends[1].Receive(id, bridge.Video, "")
		if err := errors.Join(watchErr, err); err != nil {
			b.Fatal(err)
		}
		ssrcs[i] = ssrc
		writers[i].Init(ends[0].flow.link, ssrc)
		addViewers(b, engines[1].port, engines[1].pubs.track(id, bridge.Video), viewers)
	}
	p := forward.Packet{PT: codec.Formats[codec.VP8].PT, Body: keyFrameBody(), Marker: true}
	for frame := 0; b.Loop(); frame++ {
		b.StopTimer()
		for _, f := range ends[1].shards {
			f.recvMu.Lock()
		}
		for i := range tracks * packetsPerFrame {
			p.SSRC, p.Seq = ssrcs[i/packetsPerFrame], uint16(frame*packetsPerFrame+i%packetsPerFrame)
			if p.TS = 3000 * uint32(p.Seq); writers[i/packetsPerFrame].Write(&p) != nil {
				b.Fatal("cannot send to the relay")
			}
		}
		b.StartTimer()
		for _, f := range ends[1].shards {
			f.recvMu.Unlock()
		}
		awaitHandled(b, engines[1].port, (frame+1)*tracks*packetsPerFrame)
	}
	b.ReportMetric(float64(b.N*tracks*packetsPerFrame*viewers)/b.Elapsed().Seconds(), "packets/s")
}

// awaitHandled waits until the loops have read and forwarded n packets.
func awaitHandled(b *testing.B, p *port.Port, n int) {
	for range time.Tick(time.Millisecond) {
		handled := 0
		for _, u := range p.Usage() {
			if handled += int(u.Packets); u.Dropped > 0 {
				b.Fatal("the socket buffer is too small")
			}
		}
		if handled >= n {
			return
		}
	}
}

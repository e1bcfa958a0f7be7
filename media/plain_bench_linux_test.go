//go:build long

package media_test

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/zaf/g711"

	"dragoman/bridge"
	"dragoman/media"
)

// pcmaSpeech returns a second of frames that resemble a voice: harmonics of a varying pitch, in syllables.
func pcmaSpeech() (frames [][]byte) {
	var all []byte
	for i := range 8000 {
		at := float64(i) / 8000
		phase, s := 2*math.Pi*(140*at+3*math.Sin(2*math.Pi*at)), 0.0
		for h := 1.0; h < 12; h++ {
			s += math.Sin(h*phase) / h
		}
		all = append(all, g711.EncodeAlawFrame(int16(400*s*(1.2+math.Sin(8*math.Pi*at)))))
	}
	return slices.Collect(slices.Chunk(all, 160))
}

func cpuTime(b *testing.B) time.Duration {
	var u syscall.Rusage
	must(b, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkCalls runs 100 PCMA calls in one room, for one second per iteration. It reports the CPU time of the whole
// process, the phones included, and the time from a packet's departure at one phone to its audio's arrival at another.
func BenchmarkCalls(b *testing.B) {
	b.Run("speakers=4", func(b *testing.B) { benchmarkCalls(b, 4) })
	b.Run("speakers=100", func(b *testing.B) { benchmarkCalls(b, 100) })
}

func benchmarkCalls(b *testing.B, speakers int) {
	cfg := media.Default()
	cfg.UDP, cfg.TCP = "127.0.0.1:0", ""
	e, err := media.New(cfg)
	must(b, err)
	defer e.Close()
	phones := make([]*phone, 100)
	for i := range phones {
		phones[i] = dial(b, e, plainOptions())
	}
	for _, p := range phones {
		for _, o := range phones {
			if o != p {
				must(b, p.Send(o.id, bridge.SendOptions{}))
			}
		}
	}
	// The first phone changes its tone once a second, and the last one measures when it hears that.
	var changed atomic.Pointer[time.Time]
	var latencies []time.Duration
	var wg sync.WaitGroup
	wg.Go(func() {
		buf := make([]byte, 1500)
		for {
			n, err := phones[99].conn.Read(buf)
			if err != nil {
				return
			}
			if at := changed.Load(); at != nil && amplitudeOf(buf[:n], 2000) > 0.1 {
				latencies = append(latencies, time.Since(*at))
				changed.Store(nil)
			}
		}
	})
	speech, silence, low, high := pcmaSpeech(), pcmaTone(400, 0), pcmaTone(400, 0.25), pcmaTone(2000, 0.25)
	next := time.Now()
	second := func() {
		for frame := range 50 {
			next = next.Add(20 * time.Millisecond)
			time.Sleep(time.Until(next)) //nolint:forbidigo // the benchmark sends at the pace of a telephone
			if frame == 10 {
				changed.Store(new(time.Now()))
			}
			phones[0].send(8, map[bool][]byte{false: low, true: high}[frame >= 10 && frame < 20])
			for i, p := range phones[1:] {
				p.send(8, map[bool][]byte{false: silence, true: speech[(frame+i)%50]}[i+1 < speakers])
			}
		}
	}
	second()
	before := cpuTime(b)
	for b.Loop() {
		second()
	}
	b.ReportMetric(float64(cpuTime(b)-before)/float64(b.Elapsed()), "cores")
	must(b, phones[99].conn.Close())
	wg.Wait()
	if len(latencies) < b.N {
		b.Fatalf("%d of %d changes of tone were heard", len(latencies), b.N)
	}
	slices.Sort(latencies)
	b.ReportMetric(latencies[len(latencies)/2].Seconds()*1000, "median-ms")
	b.ReportMetric(latencies[len(latencies)-1].Seconds()*1000, "max-ms")
}

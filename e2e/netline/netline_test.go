package netline

import (
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

const ms = time.Millisecond

func runOnLine(t *testing.T, test func(t *testing.T, l *Line, first, second net.Conn)) {
	synctest.Test(t, func(t *testing.T) {
		first, firstDevice := net.Pipe()
		second, secondDevice := net.Pipe()
		l := start(firstDevice, secondDevice)
		defer l.stop()
		test(t, l, first, second)
	})
}

// sendFrames sends frames of 10 000 bits, and returns their arrival times.
func sendFrames(from, to net.Conn, count int, interval time.Duration) (arrivals []time.Duration) {
	began := time.Now()
	go func() {
		for range count {
			from.Write(make([]byte, 1250))
			time.Sleep(interval) // virtual time
		}
	}()
	to.SetReadDeadline(began.Add(time.Minute))
	for {
		_, err := to.Read(make([]byte, 1250))
		if err != nil {
			return arrivals
		}
		arrivals = append(arrivals, time.Since(began))
	}
}

func TestRateQueueAndDelay(t *testing.T) {
	runOnLine(t, func(t *testing.T, l *Line, first, second net.Conn) {
		l.Down.Set(Shape{Kbps: 1000, Queue: 20 * ms, Delay: 100 * ms})
		down := sendFrames(first, second, 5, 0)
		up := sendFrames(second, first, 2, 0)
		if !slices.Equal(down, []time.Duration{110 * ms, 120 * ms, 130 * ms}) || !slices.Equal(up, []time.Duration{0, 0}) {
			t.Errorf("frames arrived after %v downstream and %v upstream", down, up)
		}
		if c := l.Down.Counters(); c.Bytes != 3750 || c.DroppedPercent() != 40 || c.MeanQueue() != 10*ms {
			t.Errorf("counters: %+v", c)
		}
	})
}

func TestLossAndCut(t *testing.T) {
	runOnLine(t, func(t *testing.T, l *Line, first, second net.Conn) {
		for _, step := range []struct {
			shape       Shape
			least, most int
		}{{Shape{Loss: 0.1}, 870, 930}, {Shape{Cut: true}, 0, 0}, {Shape{}, 1000, 1000}} {
			l.Set(step.shape)
			before := l.Up.Counters()
			arrived := len(sendFrames(second, first, 1000, 0))
			lost := l.Up.Counters().Since(before).Lost
			if arrived < step.least || arrived > step.most || arrived+lost != 1000 {
				t.Errorf("%+v: %d frames arrived, and %d count as lost", step.shape, arrived, lost)
			}
		}
	})
}

func TestDelayGlides(t *testing.T) {
	runOnLine(t, func(t *testing.T, l *Line, first, second net.Conn) {
		l.Set(Shape{Delay: 30 * ms, Glide: 100 * ms})
		delays := sendFrames(first, second, 600, 50*ms)
		for i := 1; i < len(delays); i++ {
			delays[i] -= time.Duration(i) * 50 * ms
			if step := delays[i] - delays[i-1]; step.Abs() > 10*ms {
				t.Fatalf("the delay jumps by %s", step)
			}
		}
		if low, high := slices.Min(delays), slices.Max(delays); low < 30*ms || high > 130*ms || high-low < 80*ms {
			t.Errorf("the delay ranges from %s to %s", low, high)
		}
	})
}

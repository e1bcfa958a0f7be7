package transport

import (
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestReaderRunsOnlyWhilePacketsArrive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		local, remote := net.Pipe()
		defer local.Close()
		var running, handled atomic.Int32
		r := newRecordReader(local, func([]byte) { handled.Add(1) }, func(f func()) {
			running.Add(1)
			go func() {
				defer running.Add(-1)
				f()
			}()
		})
		defer r.stop()
		for round := range int32(3) {
			for range 4 {
				r.wake()
				time.Sleep(readerLinger - time.Millisecond) // synctest
				_, err := remote.Write([]byte{23})
				must(t, err)
				if n := running.Load(); n != 1 {
					t.Fatalf("%d readers run while packets arrive", n)
				}
			}
			time.Sleep(2 * readerLinger) // synctest
			if running.Load() != 0 || handled.Load() != 4*(round+1) {
				t.Fatalf("round %d: %d readers still run, and %d packets were handled", round, running.Load(), handled.Load())
			}
		}
		for range 2 { // keepalive packets are not announced, and must not accumulate
			must(t, remote.SetWriteDeadline(time.Now().Add(drainInterval)))
			_, err := remote.Write(nil)
			must(t, err)
			time.Sleep(2 * readerLinger) // synctest
		}
	})
}

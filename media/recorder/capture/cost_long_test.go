//go:build long && !race && unix

package capture

import (
	"fmt"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/media/recorder/capture/capturetest"
)

func processCPU(t *testing.T) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		t.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// Ten participants send 600 kbit/s of video each, and audio without levels, all of which the mixer has to decode. The
// CPU time is only logged; it includes the simulated publishers.
func TestCostOfTenParticipants(t *testing.T) {
	const length = time.Minute
	audio := capturetest.Audio(t, 440)
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, createFile)
		for i := range 10 {
			p := r.publish(fmt.Sprint(i), bridge.Camera, live, live)
			p.Send(p.FakeVP8())
			p.Send(clipStream("opus", audio))
		}
		time.Sleep(45 * time.Second) // virtual time; until all buffers have their final size
		synctest.Wait()              // the files are flushed at this instant
		heap, cpu := liveHeap(), processCPU(t)
		time.Sleep(length) // virtual time
		synctest.Wait()
		cores, after := (processCPU(t)-cpu).Seconds()/length.Seconds(), liveHeap()
		t.Logf("%.3f of a core; the heap has %d KiB, then %d KiB", cores, heap>>10, after>>10)
		if x := r.finish(); after > heap+1<<20 || len(x.Files) != 10 || r.Stats().Dropped != 0 {
			t.Errorf("%d files, %+v", len(x.Files), r.Stats())
		}
	})
}

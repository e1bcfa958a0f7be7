//go:build long && !race

package media

import (
	"fmt"
	"math"
	"testing"
	"time"
)

// simCameraRate is the bitrate of a camera of 640x360 in Chromium, in bit/s.
const simCameraRate = 850_000

// startMeeting adds cameras, a bystander and the viewer, and lets them settle.
func (c *simCase) startMeeting(cameras int) {
	for range cameras {
		c.addCamera(c.sender)
	}
	c.addViewer(simLine{})
	c.watch(c.cameras...)
	c.warmUp(10 * time.Second)
}

func TestDownloadsKeepTheirShare(t *testing.T) {
	limit := simScore{downloads: 66, others: 80, queue: 300, audioLost: 4, standstill: 3, spread: 3}
	simulateCase(t, simLine{rate: 10e6, roundTrip: 40 * time.Millisecond}, simCameraRate, limit, func(c *simCase) {
		c.startMeeting(3)
		c.link.startDownloads(2, math.MaxInt)
		c.measure(35)
	})
}

func TestVaryingDelayDoesNotSlowVideo(t *testing.T) {
	for name, change := range map[string]func(*simLink){
		"gliding":        func(l *simLink) { l.glide = 100 * time.Millisecond },
		"a longer route": func(l *simLink) { l.roundTrip = 400 * time.Millisecond },
		"a busy client":  func(l *simLink) { l.glide, l.stall = 250*time.Millisecond, 400*time.Millisecond },
	} {
		t.Run(name, func(t *testing.T) {
			limit := simScore{others: 80, queue: 10, spread: 3}
			simulateCase(t, simLine{rate: 20e6, roundTrip: 60 * time.Millisecond}, simCameraRate, limit, func(c *simCase) {
				c.startMeeting(1)
				change(c.link)
				c.measure(40)
			})
		})
	}
}

// The line carries half of the video. No viewer can empty its queue alone.
func TestViewersShareOneLine(t *testing.T) {
	for _, test := range []struct {
		viewers, cameras int
		queue            time.Duration
		afterDownload    bool
	}{
		{2, 1, 300 * time.Millisecond, false},
		{2, 2, 300 * time.Millisecond, false},
		{2, 2, 2000 * time.Millisecond, false},
		{2, 2, 500 * time.Millisecond, true},
		{6, 6, 500 * time.Millisecond, true},
		{20, 1, 300 * time.Millisecond, false},
		{20, 20, 300 * time.Millisecond, false},
		{20, 5, 2000 * time.Millisecond, false},
	} {
		t.Run(fmt.Sprintf("%d viewers of %d, %s, download %t", test.viewers, test.cameras, test.queue, test.afterDownload), func(t *testing.T) {
			const audioRate = 60_000
			line := simLine{rate: float64(test.viewers) * (simCameraRate/2 + audioRate), queue: test.queue, roundTrip: 40 * time.Millisecond}
			limit := simScore{queue: 150, audioLost: 4, standstill: 10, spread: 3}
			if test.viewers > 2 {
				limit.spread = 4.5 // layers are a factor of 3 apart, and one viewer may keep the highest
			}
			simulateCase(t, line, simCameraRate, limit, func(c *simCase) {
				for i := range test.viewers {
					if i < test.cameras {
						c.addCamera(c.sender)
					}
					c.watch(c.cameras[i%test.cameras])
					c.run(140 * time.Millisecond)
				}
				if test.afterDownload {
					c.link.startDownloads(1, math.MaxInt)
					c.run(25 * time.Second)
					c.link.stopDownloads()
				}
				c.warmUp(10 * time.Second)
				c.measure(45)
			})
		})
	}
}

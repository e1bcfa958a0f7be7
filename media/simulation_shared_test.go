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
func (c *simCase) startMeeting(cameras int) *simViewer {
	for range cameras {
		c.addCamera(c.sender)
	}
	c.addViewer(simLine{})
	v := c.watch(c.cameras...)
	c.warmUp(10 * time.Second)
	return v
}

func TestDownloadsDoNotStopVideo(t *testing.T) {
	for name, test := range map[string]struct {
		cameras, downloads int
		ignoresREMB, again bool
		standstill         float64
	}{
		"two downloads":  {1, 2, false, false, 0},
		"one download":   {1, 1, false, false, 0},
		"three cameras":  {3, 2, false, false, 3}, // the loss in TCP's slow start takes over a second to repair
		"a fixed sender": {1, 2, true, false, 0},
		"a second time":  {1, 2, false, true, 0},
	} {
		t.Run(name, func(t *testing.T) {
			simulateCase(t, 1, simLine{rate: 10e6, roundTrip: 40 * time.Millisecond}, simCameraRate, func(c *simCase) {
				v := c.startMeeting(test.cameras)
				c.cameras[0].ignoresREMB = test.ignoresREMB
				if test.again {
					c.link.startDownloads(1, 20e6)
					c.warmUp(30 * time.Second)
				}
				c.link.startDownloads(test.downloads, math.MaxInt)
				c.measure(35)
				score := c.score()
				c.expect(score.standstill <= test.standstill, "no standstill")
				c.expect(score.others >= 80, "80 % of the bitrate for the others")
				c.expect(score.downloads >= 66, "two thirds of the line for the downloads")
				c.link.stopDownloads()
				c.run(5 * time.Second)
				c.run(2 * time.Second)
				c.expect(8*v.bytes/2 > test.cameras*simCameraRate, "full quality 5 s after the downloads")
			})
		})
	}
}

func TestVaryingDelayDoesNotSlowVideo(t *testing.T) {
	for name, change := range map[string]func(*simLink){
		"gliding":        func(l *simLink) { l.glide = 100 * time.Millisecond },
		"a longer route": func(l *simLink) { l.roundTrip = 400 * time.Millisecond },
		"a busy client":  func(l *simLink) { l.glide, l.stall = 250*time.Millisecond, 400*time.Millisecond },
	} {
		t.Run(name, func(t *testing.T) {
			simulateCase(t, 1, simLine{rate: 20e6, roundTrip: 60 * time.Millisecond}, simCameraRate, func(c *simCase) {
				c.startMeeting(1)
				change(c.link)
				c.measure(40)
				c.expect(c.score().standstill == 0, "no standstill")
				c.expect(c.score().others >= 90, "90 % of the bitrate for the others")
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
			simulateCase(t, 1, line, simCameraRate, func(c *simCase) {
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
				c.expect(c.score().queue < 150, "a mean queue under 150 ms")
				spread := 3.0
				if test.viewers > 2 && (c.sender.simulcast || test.afterDownload) {
					spread = 4 // layers are a factor of 3 apart, and a download leaves unequal shares
				}
				c.expect(c.score().spread < spread, fmt.Sprint("shares within a factor of ", spread))
			})
		})
	}
}

//go:build long && !race

package media

import (
	"math"
	"testing"
	"time"
)

// The cases of RFC 8867, section 5. Unlike there, a sender starts at its full bitrate, as it does for a late joiner.
func TestRFC8867(t *testing.T) {
	usual := simScore{use: 40, queue: 80, audioLost: 1, standstill: 11}
	withTCP := simScore{use: 20, downloads: 45, queue: 300, audioLost: 4, standstill: 8}
	inDeepQueue := simScore{use: 12, downloads: 45, queue: 1000, audioLost: 5, standstill: 35}
	for _, test := range []struct {
		name  string
		rate  float64
		run   func(*simCase)
		limit simScore
	}{
		{"5.1", 1e6, (*simCase).varyCapacity, usual},
		{"5.2", 4e6, (*simCase).varySharedCapacity, usual},
		{"5.3", 2e6, (*simCase).congestFeedback, usual},
		{"5.4", 3.5e6, (*simCase).addCompetingCalls, usual},
		{"5.5", 4e6, (*simCase).varyRoundTrips, usual},
		{"5.6", 2e6, (*simCase).competeWithLongFlow, withTCP},
		{"5.6 deep", 2e6, (*simCase).competeInDeepQueue, inDeepQueue},
		{"5.7", 2e6, (*simCase).competeWithShortFlows, usual},
		{"5.8", 3.5e6, (*simCase).pauseOneCall, usual},
	} {
		t.Run(test.name, func(t *testing.T) {
			test.limit.spread = 3
			seeds := *caseSeeds
			if test.name == "5.8" { // its spread is near the limit, and varies much between seeds
				seeds *= 4
			}
			simulateSeeds(t, seeds, simLine{rate: test.rate, roundTrip: 100 * time.Millisecond, jitter: 30 * time.Millisecond}, 1.5e6, test.limit, test.run)
		})
	}
}

func (c *simCase) varyCapacity() {
	c.addCall()
	for _, c.link.rate = range []float64{1e6, 1e6, 2.5e6, 0.6e6, 1e6} {
		c.measure(20)
	}
}

func (c *simCase) varySharedCapacity() {
	c.addCall()
	c.addCall()
	for _, c.link.rate = range []float64{4e6, 2e6, 3.5e6, 1e6, 2e6} {
		c.measure(25)
	}
}

func (c *simCase) congestFeedback() {
	back := c.addLink(c.link.simLine)
	c.addCall().uplink = back
	c.addViewerOn(back, c.addCamera(c.sender)).uplink = c.link
	for _, phase := range []struct {
		seconds       int
		forward, back float64
	}{{20, 2e6, 2e6}, {15, 1e6, 2e6}, {5, 1e6, 0.8e6}, {20, 0.5e6, 0.8e6}, {10, 2e6, 0.8e6}, {30, 2e6, 2e6}} {
		c.link.rate, back.rate = phase.forward, phase.back
		c.measure(phase.seconds)
	}
}

func (c *simCase) addCompetingCalls() {
	for _, seconds := range []int{20, 20, 80} {
		c.addCall()
		c.measure(seconds)
	}
}

func (c *simCase) varyRoundTrips() {
	c.link.roundTrip = 20 * time.Millisecond
	for _, oneWay := range []time.Duration{10, 25, 50, 100, 150} {
		c.addCall().detour = oneWay*time.Millisecond - c.link.roundTrip/2
		c.measure(10)
	}
	c.measure(250)
}

func (c *simCase) competeWithLongFlow() {
	c.link.startDownloads(1, math.MaxInt)
	c.run(5 * time.Second)
	c.addCall()
	c.measure(115)
}

func (c *simCase) competeInDeepQueue() {
	c.link.queue = time.Second
	c.competeWithLongFlow()
}

// competeWithShortFlows has ten sources, each of which loads 30 to 50 kB every 10 s on average.
func (c *simCase) competeWithShortFlows() {
	c.addCall()
	c.addCall()
	for range 295 {
		for range 10 {
			if c.random.IntN(10) == 0 {
				c.link.startDownloads(1, 30_000+c.random.IntN(20_000))
			}
		}
		c.measure(1)
	}
}

func (c *simCase) pauseOneCall() {
	paused := c.addCall()
	c.addCall()
	c.addCall()
	c.measure(40)
	wish := &paused.connections[0].lines[1].send.wish
	wish.NoMore = true
	c.measure(20)
	wish.NoMore = false
	clear(c.received)
	c.measure(60)
}

//go:build long && !race

package media

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

var caseSeeds = flag.Uint64("seeds", 8, "the number of seeds of each simCase")

// simCase measures calls that share one line.
type simCase struct {
	*simulation
	link   *simLink
	sender simSender

	seconds  int
	sums     simScore           // of each second
	samples  int                // seconds of all viewers
	received map[*simViewer]int // bytes since a viewer last joined or left
}

// simScore is the result of a simCase. Apart from queue and spread, all values are percentages.
type simScore struct {
	use        float64 // the calls' part of the line
	downloads  float64 // TCP's part
	queue      float64 // mean, in ms
	audioLost  float64
	standstill float64 // time in gaps of more than a second
	others     float64 // the senders' part of their full bitrate, which a bystander receives
	spread     float64 // the highest bitrate of a viewer, divided by the lowest
}

func (s simScore) String() string {
	return fmt.Sprintf("use %3.0f, TCP %2.0f, queue %3.0f ms, audio lost %4.1f, standstill %4.1f, others %3.0f, spread %.1f",
		s.use, s.downloads, s.queue, s.audioLost, s.standstill, s.others, s.spread)
}

// simulateCase runs a case with senders of top bit/s, with one encoding and with simulcast. The mean score of several seeds must
// reach the use, downloads and others of limit, and stay within its remaining values.
func simulateCase(t *testing.T, line simLine, top float64, limit simScore, run func(c *simCase)) {
	simulateSeeds(t, *caseSeeds, line, top, limit, run)
}

func simulateSeeds(t *testing.T, seeds uint64, line simLine, top float64, limit simScore, run func(c *simCase)) {
	for _, name := range []string{"single", "simulcast"} {
		var mean simScore
		for seed := range seeds {
			simulate(t, func(s *simulation) {
				s.random = rand.New(rand.NewPCG(seed, 2))
				c := &simCase{simulation: s, link: s.addLink(line), sender: browserSender(top, name == "simulcast"), received: map[*simViewer]int{}}
				run(c)
				mean.add(c.score(), 1/float64(seeds))
			})
		}
		t.Log(t.Name(), name, mean)
		isUsed := mean.use >= limit.use && mean.downloads >= limit.downloads && mean.others >= limit.others
		isSmooth := mean.queue <= limit.queue && mean.audioLost <= limit.audioLost && mean.standstill <= limit.standstill
		if !isUsed || !isSmooth || mean.spread > limit.spread {
			t.Error("the limits are", limit)
		}
	}
}

func (s *simScore) add(o simScore, weight float64) {
	s.use += weight * o.use
	s.downloads += weight * o.downloads
	s.queue += weight * o.queue
	s.audioLost += weight * o.audioLost
	s.standstill += weight * o.standstill
	s.others += weight * o.others
	s.spread += weight * o.spread
}

// addCall adds a sender, and its viewer on the line.
func (c *simCase) addCall() *simViewer { return c.watch(c.addCamera(c.sender)) }

func (c *simCase) watch(cameras ...*simCamera) *simViewer {
	clear(c.received)
	return c.addViewerOn(c.link, cameras...)
}

// warmUp advances the time without a score.
func (c *simCase) warmUp(d time.Duration) {
	c.run(d)
	for _, v := range c.viewers {
		for _, connection := range v.connections {
			connection.shownAt = c.engine.now()
			connection.standstill = 0
		}
	}
}

// measure advances the time, and adds it to the score.
func (c *simCase) measure(seconds int) {
	for range seconds {
		c.link.downloaded = 0
		c.run(time.Second)
		c.seconds++
		c.sums.downloads += 100 * 8 * float64(c.link.downloaded) / c.link.rate
		c.sums.queue += float64(max(c.link.free-c.engine.now(), 0)) / 1e6
		for _, camera := range c.cameras {
			c.sums.others += 100 * camera.bitrate / camera.top / float64(len(c.cameras))
		}
		for _, v := range c.viewers {
			if v.simLink == c.link {
				c.addSample(v)
			}
		}
	}
}

func (c *simCase) addSample(v *simViewer) {
	c.samples++
	c.received[v] += v.bytes
	c.sums.use += 100 * 8 * float64(v.bytes) / v.rate
	c.sums.audioLost += 100 * float64(v.audioLost) / float64(max(v.audioLost+len(v.audioDelays), 1))
	for _, connection := range v.connections {
		if connection.lines[1].send.wish.NoMore {
			connection.shownAt = c.engine.now()
			connection.standstill = 0
		}
		standstill := connection.countStandstill()
		c.sums.standstill += 100 * standstill.Seconds() / float64(len(v.connections))
	}
}

// countStandstill returns the standstill since the last call, including one that has not ended.
func (c *simConnection) countStandstill() time.Duration {
	running := c.standstillAt(c.engine.now())
	total := c.standstill + running
	c.standstill = -running
	return total
}

func (c *simCase) score() simScore {
	seconds, samples := float64(c.seconds), float64(c.samples)
	bytes := slices.Sorted(maps.Values(c.received))
	return simScore{
		use: c.sums.use / seconds, downloads: c.sums.downloads / seconds, queue: c.sums.queue / seconds, others: c.sums.others / seconds,
		audioLost: c.sums.audioLost / samples, standstill: c.sums.standstill / samples, spread: float64(bytes[len(bytes)-1]) / float64(bytes[0]),
	}
}

//go:build long && !race

package media

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"
)

// drawLine returns a line of 0.7 to 22 Mbit/s. Each impairment has a probability of a third.
func drawLine(random *rand.Rand) simLine {
	sometimes := func(most int) time.Duration {
		if random.IntN(3) > 0 {
			return 0
		}
		return time.Duration(random.IntN(most)) * time.Millisecond
	}
	return simLine{
		rate:      700e3 * math.Pow(32, random.Float64()),
		queue:     time.Duration(60*math.Pow(16, random.Float64())) * time.Millisecond,
		roundTrip: time.Duration(10+random.IntN(190)) * time.Millisecond,
		glide:     sometimes(150), stall: sometimes(500), burst: sometimes(150),
	}
}

// Tune the estimator only with the first set of seeds.
func TestSeededLines(t *testing.T) {
	const lines = 30
	for name, first := range map[string]uint64{"tuning": 0, "validation": 1000} {
		t.Run(name, func(t *testing.T) {
			standstill := 0.0
			for seed := first; seed < first+lines; seed++ {
				t.Run(fmt.Sprint(seed), func(t *testing.T) { standstill += simulateSeed(t, seed) / lines })
			}
			t.Logf("mean standstill: %.1f %%", standstill)
			if standstill > 6 {
				t.Error("want a mean standstill of at most 6 %")
			}
		})
	}
}

// simulateSeed returns the mean standstill of both kinds of sender.
func simulateSeed(t *testing.T, seed uint64) (standstill float64) {
	random := rand.New(rand.NewPCG(seed, 1))
	line := drawLine(random)
	cameras, downloads := 1+random.IntN(2), random.IntN(3)
	t.Logf("%d cameras, %d downloads, %+v", cameras, downloads, line)
	simulateCase(t, seed, line, simCameraRate, func(c *simCase) {
		c.startMeeting(cameras)
		c.link.startDownloads(downloads, math.MaxInt)
		c.measure(40)
		standstill += c.score().standstill / 2
	})
	return standstill
}

package load

import "math"

const (
	noise     = 0.01 // a change of the load that proves nothing
	saturated = 0.95 // from this load, a sample understates the demand
	// A joiner's media starts in any of its first startSamples.
	startSamples = rampSamples - 1
	// earlySamples is the age at which most joiners send media, and earlyDiscount the part of their assumed cost that
	// their measurement can then disprove. If their media is only late, the load still stays below 1.2.
	earlySamples  = 2
	earlyDiscount = 0.15
)

// cost is the measured use of one resource during a burst of joins. All values are fractions of the capacity.
type cost struct {
	before  float64 // the load before the burst
	average float64 // of a participant before the burst
	rise    float64 // of the load since then, without handshakes
	likely  float64 // of a joiner, by that rise; too low before media flows
	atMost  float64 // of a joiner, by the joiners whose media must flow; infinite if there are none
}

// correct returns the cost of a joiner: an assumed value, unless the measurement contradicts it.
func (k cost) correct(assumed float64) float64 { return max(k.likely, min(assumed, k.atMost)) }

// sampleAt returns the sample of an age; the newest has age 0. The time before the node's start counts as idle.
// The lock is held.
func (c *Controller) sampleAt(age int) sample {
	if age >= len(c.samples) {
		return sample{calm: true}
	}
	return c.samples[len(c.samples)-1-age]
}

// measureBurst updates the costs after a new sample. The lock is held.
func (c *Controller) measureBurst() {
	c.samples[len(c.samples)-1].calm = c.unsettled() <= 0 && len(c.queue) == 0
	c.burstAge = 0
	for c.burstAge < burstSamples && !c.sampleAt(c.burstAge).calm {
		c.burstAge++
	}
	l := c.limits()
	c.cpu = c.measureCost(l.cpuLoad, fraction(handshakeSeconds, l.Cores))
	c.bandwidth = c.measureCost(l.bandwidthLoad, 0)
}

// joinersAt returns the number of participants that the burst had added at the sample of an age. The lock is held.
func (c *Controller) joinersAt(age int) float64 {
	if age >= c.burstAge {
		return 0
	}
	return float64(max(c.sampleAt(age).participants-c.sampleAt(c.burstAge).participants, 0))
}

// groupSizeAt returns how many of the burst's joiners shared an average joiner's meeting at the sample of an age. A
// participant's cost may grow in proportion to that number. The lock is held.
func (c *Controller) groupSizeAt(age int) float64 {
	before := c.sampleAt(c.burstAge).rooms
	var total, pairs int
	for room, n := range c.sampleAt(age).rooms {
		group := max(n-before[room], 0)
		total += group
		pairs += group * min(group, maxGroup)
	}
	return fraction(float64(pairs), float64(total))
}

// measureCost compares the load with that before the burst. One join a second causes the load handshake. The lock is held.
func (c *Controller) measureCost(load func(sample) float64, handshake float64) cost {
	start := sum(last(c.samples[:len(c.samples)-c.burstAge], rateSamples))
	k := cost{
		before:  min(load(start), load(c.sampleAt(c.burstAge))), // the mean lags if a meeting has just ended
		average: fraction(load(start), float64(start.participants)),
		atMost:  math.Inf(1),
	}
	riseAt := func(age int) float64 {
		joinRate := max(c.joinersAt(age)-c.joinersAt(age+1), c.joinersAt(age+1)-c.joinersAt(age+2), 0)
		joinRate += float64(c.sampleAt(age).joining)
		return max(load(c.sampleAt(age))-k.before-handshake*joinRate-noise, 0)
	}
	k.rise = riseAt(0)

	var sending float64
	for age := range startSamples {
		sending += c.joinersAt(age) / startSamples
	}

	// Earlier samples count too, because the newest joiners blur the cost of those before them.
	var atLeast float64
	for age := range rampSamples + 1 {
		if handshake == 0 || c.joinersAt(age+1) > 0 { // the first sample includes the connections of later joiners
			atLeast = max(atLeast, fraction(riseAt(age), c.joinersAt(age)))
		}
		s, settled := c.sampleAt(age), c.joinersAt(age+startSamples)
		if settled > 0 && !s.overloaded && load(s) < saturated {
			growth := max(fraction(c.groupSizeAt(0), c.groupSizeAt(age+startSamples)), 1)
			k.atMost = min(k.atMost, max((load(s)-k.before)*growth, noise)/settled)
		}
	}
	k.likely = max(fraction(k.rise, sending), min(atLeast, k.atMost))
	return k
}

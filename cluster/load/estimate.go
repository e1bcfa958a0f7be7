package load

import "dragoman/bridge"

// The estimate adds the participants whose media may not flow yet to the load. Without it, a group that joins together
// would be admitted before any of it is measured.

const (
	// The range of the cores that a joiner is expected to use. The measured average is too low on an empty node, and
	// too high during other work, such as a backup.
	minJoinerCores, maxJoinerCores = 0.005, 0.02
	// With fewer participants than fewSettled, the average is mostly the cost of an idle node, and the maximum is halved.
	fewSettled = 10
	// maxGroup is the number of a meeting's joiners that count for the CPU. Further ones are likely to only listen.
	maxGroup = 30
	// minBurst is the CPU load that joiners must add for the estimate to apply. Less fits above Limits.Full.
	minBurst = 0.1
)

// joiners counts the recent joiners of each meeting.
type joiners struct {
	byRoom map[bridge.RoomID]int
	total  int
	capped int // with at most maxGroup for each meeting
}

// add changes a meeting's count by n, which may be negative.
func (j *joiners) add(room bridge.RoomID, n int) {
	if j.byRoom == nil {
		j.byRoom = map[bridge.RoomID]int{}
	}
	was := j.byRoom[room]
	j.total += n
	j.capped += min(was+n, maxGroup) - min(was, maxGroup)
	j.byRoom[room] = was + n
	if was+n == 0 {
		delete(j.byRoom, room)
	}
}

// largestGroup returns the meeting with the most joiners.
func (j *joiners) largestGroup() (largest bridge.RoomID) {
	most := 0
	for room, n := range j.byRoom {
		if n > most || n == most && room < largest {
			largest, most = room, n
		}
	}
	return largest
}

// recountJoiners derives the recent joiners from the growth of each meeting during rampSamples. The lock is held.
func (c *Controller) recountJoiners() {
	var before sample
	if n := len(c.samples); n > rampSamples {
		before = c.samples[n-1-rampSamples]
	}
	now := c.samples[len(c.samples)-1]
	c.recent, c.settled = joiners{}, min(before.participants, now.participants)
	for room, n := range now.rooms {
		c.recent.add(room, max(n-before.rooms[room], 0))
	}
	c.replacing = c.recent.total - (now.participants - c.settled)
	for room, n := range c.joining.byRoom {
		c.recent.add(room, n)
	}
}

// estimate returns the load that is expected when the media of all participants flows. The joiners of the meeting
// own do not count for the CPU, so that a class or a webinar never waits for itself. The lock is held.
func (c *Controller) estimate(own bridge.RoomID) Status {
	l, s := c.limits(), Status{Key: "load.bandwidth_mbit"}
	added := c.recent.total - c.replacing
	if added > 0 {
		s.Bandwidth = c.loadPerParticipant(l.bandwidthLoad) * float64(c.settled+added)
	}
	if l.Cores > 0 {
		average := c.loadPerParticipant(l.cpuLoad)
		each := min(max(average, minJoinerCores/l.Cores), maxJoinerCores/l.Cores)
		if c.settled < fewSettled {
			each = min(each, maxJoinerCores/2/l.Cores)
		}
		others := min(c.recent.cappedWithout(own), added)
		if each*float64(others+c.waiting.cappedWithout(own)) >= minBurst {
			s.CPU = average*float64(c.settled) + each*float64(others)
		}
	}
	if s.CPU > s.Bandwidth {
		s.Key = "load.cores"
	}
	s.Load = max(s.CPU, s.Bandwidth)
	s.Level = l.level(s.Load, Open)
	if c.overloaded > 0 && s.Level == Open { // it may end with the handshakes, so new meetings wait at first
		s.Level, s.Key = Busy, "load.cores"
	}
	return s
}

func (j *joiners) cappedWithout(room bridge.RoomID) int {
	return j.capped - min(j.byRoom[room], maxGroup)
}

// loadPerParticipant returns the highest average since the recent joiners started to arrive, because they lower it
// until their media flows. The lock is held.
func (c *Controller) loadPerParticipant(load func(sample) float64) (highest float64) {
	for end := max(len(c.samples)-rampSamples, 1); end <= len(c.samples); end++ {
		total := sum(last(c.samples[:end], rateSamples))
		highest = max(highest, fraction(load(total), float64(total.participants)))
	}
	return highest
}

// supportsEstimate reports whether the measured load is near the level that an estimate predicts, and has risen half
// of the way there from the load before. The lock is held.
func (c *Controller) supportsEstimate(level Level, before float64) bool {
	const near = 2.0 / 3
	now := c.meanLoad(last(c.samples, rateSamples))
	return c.limits().level(min(now/near, now+max(now-before, 0)), Open) >= level
}

// meanLoad returns the higher of the CPU and the bandwidth load during some samples.
func (c *Controller) meanLoad(samples []sample) float64 {
	l, total := c.limits(), sum(samples)
	return max(l.cpuLoad(total), l.bandwidthLoad(total))
}

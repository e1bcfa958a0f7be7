//go:build !race

package media

import (
	"math"
	"slices"
	"time"
)

// The measures of a meeting; SCORECARD.md defines them.
const (
	audioLost = iota
	audioLate
	bystanderRate
	bystanderKeys
	screenLag
	speakerStill
	camerasStill
	viewerRate
	recoveryTime
	measureCount
)

var measureNames = [measureCount]string{"lost%", "late%", "bystander%", "keys/min", "screen-lag", "speaker-still%", "still%", "bitrate%", "recovery"}

// badness returns 1 if a higher value of a measure is worse, and otherwise -1.
func badness(measure int) float64 {
	if measure == bystanderRate || measure == viewerRate {
		return -1
	}
	return 1
}

// meetingScore has NaN for a measure that does not apply.
type meetingScore [measureCount]float64

// scoredTile records what the receiver gets of one publisher. Its arrays are indexed by the time since the join.
type scoredTile struct {
	meeting *scoredMeeting
	camera  *simCamera
	frames  []shownFrame
	bytes   [planEnd + 2][3]int // decoded, by layer
	delays  [(planEnd + 2) * everySecond]time.Duration
	sent    [planEnd + 1]float64 // the publisher's part of its full bitrate
	keys    [planEnd + 2]int     // its key frames so far
}

type shownFrame struct{ at, stamp int64 }

func (t *scoredTile) attach(c *simConnection, layer int) {
	start := t.meeting.start
	t.keys[0] = t.camera.keyCount
	c.onFrame = func(at, stamp int64, bytes int) {
		t.frames = append(t.frames, shownFrame{at, stamp})
		t.bytes[(at-start)/1e9][layer] += bytes
	}
	c.onAudio = func(at, stamp int64) {
		if i := (stamp - start) / int64(tick); i >= 0 && t.delays[i] == 0 {
			t.delays[i] = time.Duration(at - stamp)
		}
	}
}

func (t *scoredTile) samplePublisher(second int) {
	t.sent[second] = t.camera.bitrate / t.camera.top
	t.keys[second+1] = t.camera.keyCount
}

// standstill returns the fraction of a period that is in gaps of over a second. A frame that is 2 s old does not count.
func (t *scoredTile) standstill(from, to int64) float64 {
	last, total := t.meeting.start, int64(0)
	for _, f := range append(t.frames, shownFrame{math.MaxInt64, math.MaxInt64}) {
		if f.at-f.stamp > 2e9 {
			continue
		}
		if f.at-last > 1e9 {
			total += max(min(f.at, to)-max(last, from), 0)
		}
		last = f.at
	}
	return float64(total) / float64(to-from)
}

// lag returns the mean seconds from a change of the screen to a frame that includes it. Each counts for at most 10 s.
func (t *scoredTile) lag(from, to int64) float64 {
	var lags []float64
	frames := append(t.frames, shownFrame{t.meeting.engine.now(), math.MaxInt64})
	for _, at := range t.camera.content.changes {
		for frames[0].stamp < at {
			frames = frames[1:]
		}
		if at >= from && at < to {
			lags = append(lags, min(float64(frames[0].at-at)/1e9, 10))
		}
	}
	return meanOf(lags)
}

// meanOf returns NaN for an empty list.
func meanOf(values []float64) (sum float64) {
	for _, v := range values {
		sum += v
	}
	return sum / float64(len(values))
}

func (m *scoredMeeting) score(from, to int) (s meetingScore) {
	begin, end := m.start+int64(from)*1e9, m.start+int64(to)*1e9
	var still, sent, keys []float64
	s[screenLag] = math.NaN()
	for _, t := range m.tiles {
		keys = append(keys, float64(t.keys[to]-t.keys[from])*60/float64(to-from))
		if t.camera.screen {
			s[screenLag] = t.lag(begin, end)
		} else {
			still = append(still, 100*t.standstill(begin, end))
		}
		if !t.camera.screen || m.plan.screen != "resting" {
			sent = append(sent, 100*meanOf(t.sent[from:to]))
		}
	}
	s[audioLost], s[audioLate] = m.scoreAudio(from, to)
	s[bystanderRate], s[bystanderKeys] = meanOf(sent), meanOf(keys)
	s[speakerStill], s[camerasStill] = still[0], meanOf(still)
	s[viewerRate] = 100 * decodedRate(m.tiles, from, to) / min(m.plan.line.rate, m.plan.demand())
	s[recoveryTime] = m.scoreRecovery(to)
	return s
}

func (m *scoredMeeting) scoreAudio(from, to int) (lost, late float64) {
	delays := m.tiles[0].delays[from*everySecond+1 : to*everySecond]
	for _, d := range delays {
		if d == 0 || d > 1500*time.Millisecond {
			lost++
		} else if d > m.plan.line.roundTrip/2+250*time.Millisecond {
			late++
		}
	}
	return 100 * lost / float64(len(delays)), 100 * late / float64(len(delays))
}

func decodedRate(tiles []*scoredTile, from, to int) float64 {
	bytes := 0
	for _, t := range tiles {
		for _, layers := range t.bytes[from:to] {
			bytes += slices.Max(layers[:])
		}
	}
	return 8 * float64(bytes) / float64(to-from)
}

// scoreRecovery returns the seconds from the end of a disturbance until the video has 80 % of the cameras' full bitrate, or half
// of the line.
func (m *scoredMeeting) scoreRecovery(to int) float64 {
	p := m.plan
	if to < planEnd || p.disturbance == "none" && p.flaw != "narrows" {
		return math.NaN()
	}
	goal := min(0.8*float64(p.cameras)*p.cameraRate, (p.line.rate-120e3)/2)
	second := planCalmAt
	for second < to-2 && min(decodedRate(m.tiles, second, second+2), decodedRate(m.tiles, second+2, second+4)) < goal {
		second++
	}
	return float64(second - planCalmAt)
}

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
	speakerLag
	speakerStill
	camerasStill
	viewerRate
	recoveryTime
	heldMemory
	measureCount
)

var measureNames = [measureCount]string{
	"lost%", "late%", "bystander%", "keys/min", "screen-lag", "speaker-lag%", "speaker-still%", "still%", "bitrate%", "recovery", "MiB",
}

// maxVoiceLag is how far a picture may be behind its voice before that counts as lag.
const maxVoiceLag = 300 * time.Millisecond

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
	frames  []simFrame          // see show
	bytes   [planEnd + 2][3]int // decoded, by layer
	delays  [(planEnd + 2) * everySecond]time.Duration
	sent    [planEnd + 1]float64 // the publisher's part of its full bitrate
	keys    [planEnd + 2]int     // its key frames so far
}

func (t *scoredTile) attach(c *simConnection, layer int) {
	start := t.meeting.start
	t.keys[0] = t.camera.keyCount
	c.onFrame = func(f simFrame) {
		t.bytes[(f.at-start)/1e9][layer] += f.bytes
		t.show(f)
	}
	c.onAudio = func(at, stamp int64) {
		if i := (stamp - start) / int64(tick); i >= 0 && t.delays[i] == 0 {
			t.delays[i] = time.Duration(at - stamp)
		}
	}
}

// show records a frame with the time of its display. A frame waits for the time of its timestamp, and for the earlier frames.
func (t *scoredTile) show(f simFrame) {
	f.at = max(f.at, f.claimed)
	if n := len(t.frames); n > 0 {
		f.at = max(f.at, t.frames[n-1].at)
	}
	t.frames = append(t.frames, f)
}

// audioDelay returns the delay of the audio that was sent at a time, or of the last audio before it that arrived.
func (t *scoredTile) audioDelay(sent int64) int64 {
	for i := min(int((sent-t.meeting.start)/int64(tick)), len(t.delays)-1); i >= 0; i-- {
		if t.delays[i] > 0 {
			return int64(t.delays[i])
		}
	}
	return 0
}

// voiceLag returns how much later than its audio a frame is shown.
func (t *scoredTile) voiceLag(f simFrame) int64 { return f.at - f.stamp - t.audioDelay(f.stamp) }

func (t *scoredTile) lastLag() int64 {
	if len(t.frames) == 0 {
		return 0
	}
	return t.voiceLag(t.frames[len(t.frames)-1])
}

// laggingPart returns the fraction of a period in which the video moves, but is over limit behind its audio.
func (t *scoredTile) laggingPart(from, to int64, limit time.Duration) float64 {
	var total, last int64
	for _, f := range t.frames {
		isMoving := f.at-last <= 1e9 && f.at-f.stamp <= 2e9 // as in standstill
		if isMoving && t.voiceLag(f) > int64(limit) {
			total += max(min(f.at, to)-max(last, from), 0)
		}
		last = f.at
	}
	return float64(total) / float64(to-from)
}

// syncDelays returns, for each second, by how much a browser delays the audio to match frames that all arrive after the time of their
// timestamps.
func (t *scoredTile) syncDelays() (delays [planEnd + 2]time.Duration) {
	const minFrames = 5                   // fewer are stills
	const maxStep = 80 * time.Millisecond // as in Chromium
	var bySecond [len(delays)][]int64
	for _, f := range t.frames {
		if second := int((f.at - t.meeting.start) / 1e9); second < len(delays) {
			bySecond[second] = append(bySecond[second], f.at-f.claimed-t.audioDelay(f.claimed))
		}
	}
	var delay time.Duration
	for second, lags := range bySecond {
		delays[second] = delay
		if len(lags) >= minFrames {
			delay = min(time.Duration(max(slices.Min(lags), 0)), delay+maxStep)
		}
	}
	return delays
}

func (t *scoredTile) samplePublisher(second int) {
	t.sent[second] = t.camera.bitrate / t.camera.top
	t.keys[second+1] = t.camera.keyCount
}

// standstill returns the fraction of a period that is in gaps of over a second. A frame that is 2 s old does not count.
func (t *scoredTile) standstill(from, to int64) float64 {
	last, total := t.meeting.start, int64(0)
	for _, f := range append(t.frames, simFrame{at: math.MaxInt64, stamp: math.MaxInt64}) {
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
	frames := append(t.frames, simFrame{at: t.meeting.engine.now(), stamp: math.MaxInt64})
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
	var still, sent, keys, memory []float64
	s[screenLag] = math.NaN()
	for _, t := range m.tiles {
		keys = append(keys, float64(t.keys[to]-t.keys[from])*60/float64(to-from))
		if t.camera.screen {
			s[screenLag] = t.lag(begin, end)
		} else {
			still = append(still, 100*t.standstill(begin, end))
			memory = append(memory, float64(t.camera.heldBytes())/(1<<20))
		}
		if !t.camera.screen || m.plan.screen != "resting" {
			sent = append(sent, 100*meanOf(t.sent[from:to]))
		}
	}
	s[audioLost], s[audioLate] = m.scoreAudio(from, to)
	s[bystanderRate], s[bystanderKeys] = meanOf(sent), meanOf(keys)
	s[speakerStill], s[camerasStill] = still[0], meanOf(still)
	s[speakerLag], s[heldMemory] = 100*m.tiles[0].laggingPart(begin, end, maxVoiceLag), meanOf(memory)
	s[viewerRate] = 100 * decodedRate(m.tiles, from, to) / min(m.plan.line.rate, m.plan.demand())
	s[recoveryTime] = m.scoreRecovery(to)
	return s
}

func (m *scoredMeeting) scoreAudio(from, to int) (lost, late float64) {
	delays := m.tiles[0].delays[from*everySecond+1 : to*everySecond]
	sync := m.tiles[0].syncDelays()
	for i, d := range delays {
		second := from + i/everySecond
		route := m.plan.line.roundTrip / 2
		if m.plan.flaw == "detour" && second >= planDisturbedAt && second < planCalmAt {
			route += planDetour
		}
		if d == 0 || d > 1500*time.Millisecond {
			lost++
		} else if d+sync[second] > route+250*time.Millisecond {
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
	if to < planEnd || p.disturbance == "none" && p.flaw != "narrows" && p.flaw != "detour" {
		return math.NaN()
	}
	goal := min(0.8*float64(p.cameras)*p.cameraRate, (p.line.rate-120e3)/2)
	second := planCalmAt
	for second < to-2 && min(decodedRate(m.tiles, second, second+2), decodedRate(m.tiles, second+2, second+4)) < goal {
		second++
	}
	return float64(second - planCalmAt)
}

//go:build long && !race

package browser

import (
	"fmt"
	"time"

	"dragoman/e2e/browser/playback"
	"dragoman/e2e/netline"
	"dragoman/e2e/testkit/measure"
)

// speakerResult describes the viewer of a speaker whose uplink carries only the low layers.
type speakerResult struct {
	viewer     playback.Result
	standstill float64 // percent of the time in gaps of over half a second
	keyFrames  float64
	busy       float64
}

const speakerColumns = "viewer: " + playback.Columns + "\tstandstill %\tkey frames\thost busy %"

func (r speakerResult) String() string {
	return fmt.Sprintf("%s\t%.1f\t%.0f\t%.0f", r.viewer, r.standstill, r.keyFrames, r.busy)
}

func (r speakerResult) checkLimits(run *measure.Run, _ lineRow) {
	run.AtMost("percent of standstill", r.standstill, 10)
	run.AtMost("key frames", r.keyFrames, 12)
}

func (m *lineMeeting) measureSpeaker() (r speakerResult) {
	const minGap = 500 * time.Millisecond
	m.line.Set(netline.Shape{Delay: m.wan.roundTrip / 2})
	m.join(m.sender)
	m.join(m.viewer)
	m.observe(playback.AdaptTime)
	keyFrames := m.evaluate(m.viewer, time.Second).Video[0].KeyFramesDecoded
	m.line.Up.Set(netline.Shape{Delay: m.wan.roundTrip / 2, Kbps: m.up, Queue: 400 * time.Millisecond, Loss: 0.03})
	busy := m.measureHostLoad()
	from := time.Now()
	m.observe(shortageTime)
	last := from
	for _, f := range append(m.viewer.frames, playback.Frame{At: time.Now().UnixMilli()}) {
		at := time.UnixMilli(f.At)
		if gap := at.Sub(last); gap > minGap {
			r.standstill += 100 * gap.Seconds() / shortageTime.Seconds()
		}
		if at.After(last) {
			last = at
		}
	}
	r.viewer, r.busy = m.evaluate(m.viewer, shortageTime), busy()
	r.keyFrames = r.viewer.Video[0].KeyFramesDecoded - keyFrames
	m.saveSDP()
	return r
}

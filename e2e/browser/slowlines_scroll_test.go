//go:build long && !race

package browser

import (
	"fmt"
	"time"

	"dragoman/e2e/browser/playback"
	"dragoman/e2e/netline"
	"dragoman/e2e/testkit/measure"
)

const (
	scrollCameras = 2
	maxScreenLag  = 500 * time.Millisecond
)

// scrollResult describes a viewer of cameras and of a scrolled screen.
type scrollResult struct {
	viewer          playback.Result
	lag, highestLag time.Duration // behind the bystander; lag is the median
	standstills     []float64     // the longest of each camera, in seconds
	line            netline.Counters
	busy            float64
}

const scrollColumns = "viewer: " + playback.Columns + "\tscreen: lag s\thighest s\tcameras: standstill s\tline: queue ms\tdropped %\thost busy %"

func (r scrollResult) String() string {
	return fmt.Sprintf("%s\t%.2f\t%.2f\t%.1f\t%d\t%.1f\t%.0f", r.viewer, r.lag.Seconds(), r.highestLag.Seconds(), r.standstills,
		r.line.MeanQueue().Milliseconds(), r.line.DroppedPercent(), r.busy)
}

func (r scrollResult) checkLimits(run *measure.Run, _ lineRow) {
	run.Under("seconds by which the screen is behind the bystander's", r.lag.Seconds(), maxScreenLag.Seconds())
	if len(r.standstills) != scrollCameras {
		run.T.Errorf("the viewer has decoded %d cameras, want %d", len(r.standstills), scrollCameras)
	}
	checkPlayedAudio(run, "viewer", r.viewer)
}

func (m *lineMeeting) measureScrolling() (r scrollResult) {
	m.shapeLine(0)
	for _, p := range []*linePage{m.sender, m.bystander, m.viewer} {
		p.run("playbackProbe.setSlidePeriod(100)")
		m.join(p)
	}
	for i := range scrollCameras {
		m.addPage(fmt.Sprint("Camera", i), "ahoy", m.origin, m.sender.laptop).join() // an Ahoy camera has one encoding
	}
	m.sender.run("window.lobby.share(playbackProbe.createSlides(1))")
	m.observe(playback.AdaptTime)
	counters := m.line.Down.Counters()
	busy := m.measureHostLoad()
	from := time.Now()
	to := from.Add(wanMeasureTime)
	m.observe(wanMeasureTime)
	lags := m.viewer.frames.LagsBehind(m.bystander.frames, from, to)
	if len(lags) == 0 {
		m.t.Fatal("the bystander's screen has not scrolled")
	}
	r.lag, r.highestLag = lags[len(lags)/2], lags[len(lags)-1]
	for _, camera := range m.viewer.frames.Cameras() {
		r.standstills = append(r.standstills, camera.LongestGap(from, to).Seconds())
	}
	r.viewer, r.line, r.busy = m.evaluate(m.viewer, wanMeasureTime), m.line.Down.Counters().Since(counters), busy()
	m.saveSDP()
	return r
}

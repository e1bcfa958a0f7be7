//go:build long && !race

package browser

import (
	"fmt"
	"slices"
	"time"

	"dragoman/e2e/browser/playback"
	"dragoman/e2e/testkit/measure"
)

// departureResult holds the width of the viewer's video before a departure, and in each second after it.
type departureResult struct {
	widths []float64
	busy   float64
}

const departureColumns = "width: before\tafter\thost busy %"

func (r departureResult) String() string {
	return fmt.Sprintf("%v\t%v\t%.0f", r.widths[0], r.widths[1:], r.busy)
}

func (r departureResult) checkLimits(run *measure.Run, _ lineRow) {
	run.AtLeast("video width", slices.Min(r.widths), playback.CameraWidth)
}

// measureDeparture makes the participant leave whose call carries a Spreed client's camera.
func (m *lineMeeting) measureDeparture() (r departureResult) {
	first := m.addPage("First", "k3k", m.origin, m.sender.laptop).join()
	m.join(m.sender)
	m.join(m.viewer)
	m.addPage("Last", "k3k", m.origin, m.sender.laptop).join()
	busy := m.measureHostLoad()
	m.observe(20 * time.Second)
	fmt.Fprintln(&m.trace, "the first participant leaves")
	first.run("window.lobby.leave()")
	for range 11 {
		r.widths = append(r.widths, m.evaluate(m.viewer, time.Second).Video[0].FrameWidth)
		m.observe(time.Second)
	}
	r.busy = busy()
	return r
}

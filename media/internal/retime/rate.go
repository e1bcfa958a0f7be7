package retime

import "math"

// Times in milliseconds.
const (
	// minDivergence is how far timestamps and content must move apart before the arrival times can show which is right.
	minDivergence = 150
	// maxRun bounds a run, so that a rate error below minDivergence/maxRun counts as clock drift.
	maxRun = 30_000
	// maxEvidence is the length of a run that overrules any earlier one. Before that, the backlog of a stall could
	// pass for a wrong rate: its pauses do not take their time either.
	maxEvidence = 3000
)

const (
	// minSteps is the shortest run that is evaluated.
	minSteps = 5
	// maxSpeed is the highest wrong rate, as a multiple of the right one. It covers 90 kHz in place of 8 kHz.
	maxSpeed = 12
	// maxRefinement is the relative change up to which a measured rate is the previous one, with more precision.
	maxRefinement = 0.05
)

// span is a part of a stream, measured by three clocks.
type span struct{ content, stamps, arrival float64 }

// rateMeter measures the rate of a sender's timestamps. It evaluates runs: packets whose timestamps advance
// in a constant ratio to their content. A pause ends a run, and a loss does not.
type rateMeter struct {
	millisecond float64
	onWrong     func(measured int)

	run      span
	steps    int  // of run
	hasPause bool // likewise; see isPause

	scale    float64 // content for each unit of the sender's timestamps; exactly 1 unless the rate is wrong
	evidence float64 // the content of the longest run that has shown scale
	// literal means that the timestamps match the arrival times and the content does not. Closing the gaps would then
	// only move the audio away from its time.
	literal bool
}

// isPause reports whether a step has a long gap that has also taken its time. DTX sends such steps at a constant ratio, and
// together with the backlog of a stall they would arrive at the pace of their content.
func (m *rateMeter) isPause(s span) bool {
	gap := s.stamps - s.content
	return gap >= minDivergence*m.millisecond && s.arrival-s.content > gap/2
}

// continuesRun reports whether a step has the ratio of the run, within a tolerance.
func (m *rateMeter) continuesRun(s span, tolerance float64) bool {
	r := m.run
	return r.stamps > 0 && r.stamps+s.stamps > 0 && math.Abs(s.stamps*r.content/r.stamps-s.content) < tolerance
}

// startRun replaces the run by a step, unless no clock rate can explain that step.
func (m *rateMeter) startRun(s span) {
	m.run, m.steps, m.hasPause = s, 1, m.isPause(s)
	if s.stamps > maxSpeed*s.content {
		m.run = span{}
	}
}

func (m *rateMeter) extendRun(s span) {
	r := m.run
	if r.content >= maxRun*m.millisecond {
		m.literal = m.literal && math.Abs(r.stamps-r.content) >= minDivergence*m.millisecond
		m.startRun(s)
		return
	}
	m.run, m.steps = span{r.content + s.content, r.stamps + s.stamps, r.arrival + s.arrival}, m.steps+1
	m.hasPause = m.hasPause || m.isPause(s)
	if m.steps >= minSteps {
		m.evaluateRun()
	}
}

// evaluateRun decides by the arrival times whether the timestamps or the content of the run are right.
func (m *rateMeter) evaluateRun() {
	r, least := m.run, minDivergence*m.millisecond
	divergence, paceError := math.Abs(r.stamps-r.content), math.Abs(r.arrival-r.content)
	switch {
	case divergence < least && m.scale == 1:
		m.evidence = max(m.evidence, r.content)
	case divergence < least:
		if math.Abs(r.stamps*m.scale-r.content) >= least && paceError < r.content/4 {
			m.scale, m.evidence = 1, r.content
		}
	case paceError < min(divergence/3, r.content/4):
		if !m.hasPause && r.content >= min(m.evidence, maxEvidence*m.millisecond) {
			m.acceptWrongRate()
		}
	case math.Abs(r.arrival-r.stamps) < divergence/3 && r.stamps < 1.5*r.content: // more is silence suppression
		m.scale, m.literal = 1, true
	}
}

func (m *rateMeter) acceptWrongRate() {
	isNew := m.scale == 1
	m.scale, m.evidence, m.literal = m.run.content/m.run.stamps, m.run.content, false
	if isNew && m.onWrong != nil {
		m.onWrong(int(math.Round(1000 * m.millisecond / m.scale)))
	}
}

package replay

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
	"dragoman/dialects/transcript/quirks"
)

const (
	// clockLead is how much earlier than recorded a client acts while a clock is running, so that a last-second vote counts.
	clockLead = 5 * time.Second
	// dialLead replaces clockLead for a dial. The client's first message may follow at its recorded time, so the recorded
	// pause before that message is subtracted. The sum must stay below firstMessageTime.
	dialLead = 3 * time.Second
	// firstMessageTime is how long the server keeps a silent connection.
	firstMessageTime = 5 * time.Second
	// maxResumePause bounds the recorded pause before a client resumes. A proxy hides when the server has noticed the loss.
	maxResumePause = 2000 // ms
	// maxGrace is longer than any dialect keeps a participant whose connection is lost.
	maxGrace = 60_000 // ms
)

// A clock is a period that has expired in the recording: of a poll, a timer, breakout rooms, the room's time limit, or a
// lost connection. A replay keeps the pauses within it.
type clock struct {
	step     int       // index of the step that starts it
	from, to float64   // recorded times
	lost     string    // the name of the participant whose connection is lost, or ""
	missed   bool      // a client has acted after the expiry, but before it in the recording
	started  time.Time // in this run
}

func milliseconds(ms float64) time.Duration { return time.Duration(ms * float64(time.Millisecond)) }

// until returns the time that remains in this run until a recorded time.
func (c *clock) until(recorded float64) time.Duration {
	if c.started.IsZero() {
		return 0
	}
	return time.Until(c.started.Add(milliseconds(recorded - c.from)))
}

// stop discards a clock that is running at a recorded time, and reports whether it was. c may be nil.
func (c *clock) stop(recorded float64) bool {
	if c == nil || recorded >= c.to {
		return false
	}
	c.to = c.from
	return true
}

// ClockTime returns an upper bound of the time for which the replay of a meeting waits for clocks.
func ClockTime(s *transcript.Script) (sum time.Duration) {
	if s.Dialect == transcript.Meeting {
		for _, c := range findClocks(s) {
			sum += milliseconds(c.to - c.from)
		}
	}
	return sum
}

func findClocks(script *transcript.Script) (all []*clock) {
	rules, running := map[string]*quirks.Dialect{}, map[string]*clock{}
	start := func(i int, d time.Duration) *clock {
		from := script.Steps[i].T
		all = append(all, &clock{step: i, from: from, to: from + d.Seconds()*1000})
		return all[len(all)-1]
	}
	for i := range script.Steps {
		switch s := &script.Steps[i]; {
		case s.Do == "dial":
			if len(rules) == 0 {
				start(i, timeLimit(script.Room))
			}
			rules[s.Who] = quirks.Of(s.Dialect)
		case s.Do == "close" && s.Abrupt:
			start(i, milliseconds(absence(script, i))).lost = transcript.ParticipantOf(s.Who)
		case s.Dir == ">" && rules[s.Who] != nil:
			name, d := rules[s.Who].Clock(s.Msg.V)
			if name == "" || wasRefused(rules[s.Who], script.Steps[i:]) {
				continue
			}
			own := name + " of " + transcript.ParticipantOf(s.Who) // each breakout room has its own clocks
			if d > 0 {
				running[name] = start(i, d)
				running[own] = running[name]
			} else if !running[own].stop(s.T) {
				running[name].stop(s.T)
			}
		}
	}
	return slices.DeleteFunc(all, func(c *clock) bool { return c.to == c.from || c.to > script.Steps[len(script.Steps)-1].T })
}

// wasRefused reports whether the recorded response to the first step is an error.
func wasRefused(rules *quirks.Dialect, steps []transcript.Step) bool {
	i := findResponse(rules, steps)
	return i >= 0 && quirks.Refuses(steps[i].Msg.V)
}

// findResponse returns the index of the response to the first step, or -1.
func findResponse(rules *quirks.Dialect, steps []transcript.Step) int {
	for i := 1; i < len(steps) && steps[i].T-steps[0].T < transientTime; i++ {
		if isResponse(rules, &steps[0], &steps[i]) {
			return i
		}
	}
	return -1
}

// isResponse reports whether a step ends the wait for a response. k3k's requests have no ID, so the next message of their
// namespace counts, or the client's next request in it.
func isResponse(rules *quirks.Dialect, request, s *transcript.Step) bool {
	namespace, result := lkview.Text(request.Msg.V, "namespace"), fmt.Sprint("result ", lkview.Number(request.Msg.V, "id"))
	related := namespace != "" && lkview.Text(s.Msg.V, "namespace") == namespace || rules.Frame(s.Msg.V).Kind == result
	return s.Who == request.Who && related
}

func timeLimit(room *transcript.Room) time.Duration {
	var settings struct{ Limit transcript.Duration }
	if room != nil {
		_ = json.Unmarshal(room.Settings, &settings) // creating the room reports invalid settings
	}
	return time.Duration(settings.Limit)
}

// absence returns the recorded time from a lost connection until the server has removed its participant, or until the
// client may resume. A move also removes a participant from some lists, so the last removal counts.
func absence(script *transcript.Script, at int) (length float64) {
	lost, names, known := &script.Steps[at], transcript.Vars{}, map[string]bool{}
	name := transcript.ParticipantOf(lost.Who)
	for i := 0; i < len(script.Steps) && script.Steps[i].T-lost.T < maxGrace; i++ {
		s := &script.Steps[i]
		switch state, _ := s.Msg.V.(map[string]any); {
		case s.Do == "let":
			names[s.As] = s.Like
		case s.Resumes == lost.Who:
			return min(max(0, s.T-lost.T), maxResumePause)
		case resolve(state["name"], names) != name:
		case i < at:
			known[subjectOf(state)] = resolve(state["id"], names) != name // a later session would have the same ID
		case state["gone"] == true && (length == 0 || known[subjectOf(state)]):
			length = s.T - lost.T
		}
	}
	return length
}

// followClocks delays an action until it is due on the running clocks, and starts its own clock.
func (t *trial) followClocks(ctx context.Context, s *transcript.Step) {
	_, own := t.quirksOf(s.Who).Clock(s.Msg.V)
	for _, c := range t.meeting.clocks {
		wait := c.until(min(s.T, c.to))
		outlasts := s.Abrupt || s.Resumes != "" || own >= milliseconds(c.to-s.T) // clocks must expire in the recorded order
		if !outlasts {
			wait -= t.leadOf(s)
		}
		if wait > 0 && s.Do != "wait" {
			t.pause(ctx, wait)
		}
		if c.step == t.at {
			c.started = time.Now()
		}
		t.noteMissedClock(c, s)
	}
}

// leadOf returns how much earlier than recorded the current step may be played.
func (t *trial) leadOf(s *transcript.Step) time.Duration {
	if s.Do != "dial" {
		return clockLead
	}
	for _, next := range t.script.Steps[t.at:] {
		pause := milliseconds(next.T - s.T)
		if pause > firstMessageTime {
			break // the dialect needs no first message
		}
		if next.Who == s.Who && next.Dir == ">" {
			return max(0, dialLead-pause)
		}
	}
	return dialLead
}

func (t *trial) noteMissedClock(c *clock, s *transcript.Step) {
	if c.missed || s.T >= c.to || c.until(c.to) >= 0 {
		return
	}
	if c.missed = true; c.lost == "" && t.report.Same() {
		t.report.Hints = append(t.report.Hints, fmt.Sprintf("the replay was slower than the meeting: the clock of line %d expired before line %d; "+
			"check the load of this host and of the server", t.script.Steps[c.step].Line, s.Line))
	}
}

// hasMissedGhost reports whether a step concerns a participant with a lost connection, whom the server has removed earlier
// in this run than in the recording.
func (t *trial) hasMissedGhost(e *trialConn, s *transcript.Step) bool {
	pattern := resolve(s.Msg.V, t.vars)
	name := cmp.Or(participantIn(e, pattern), e.facts.NameOf(lkview.Text(pattern, "From")))
	if lkview.Flag(pattern, "gone") && e.facts.Has(lkview.Text(pattern, "state"), lkview.Text(pattern, "id")) {
		return false
	}
	return time.Since(t.stepStart) > shortTimeout && slices.ContainsFunc(t.meeting.clocks, func(c *clock) bool {
		concerned := c.lost != "" && (name == c.lost || name == "" && subjectOf(s.Msg.V) != "")
		return concerned && c.missed && c.to-c.from > maxResumePause && s.T <= c.to
	})
}

// pause handles events for a time. The clients accept calls meanwhile.
func (t *trial) pause(ctx context.Context, d time.Duration) {
	t.meeting.pausing = true
	t.receiveUntil(ctx, d, func() bool {
		t.answerCalls(ctx)
		return false
	})
	t.meeting.pausing = false
}

// untilExpiry returns the time that remains on the clocks which may cause a step's message. m may be nil.
func (m *meeting) untilExpiry(s *transcript.Step) (longest time.Duration) {
	if m != nil {
		for _, c := range m.clocks {
			longest = max(longest, c.until(min(s.T, c.to)))
		}
	}
	return longest
}

// expiresBetween reports whether a clock has expired between two steps.
func (m *meeting) expiresBetween(a, b *transcript.Step) bool {
	return slices.ContainsFunc(m.clocks, func(c *clock) bool { return c.lost == "" && a.T < c.to && c.to <= b.T })
}

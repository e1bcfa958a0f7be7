package replay

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
	"dragoman/dialects/transcript/quirks"
)

// A chatLine is a message that a client has sent in this run.
type chatLine struct {
	step    int    // index
	sender  string // the participant's name
	private bool
}

func (m *meeting) hasSaid(who, text string) bool {
	return slices.ContainsFunc(m.said[text], func(l chatLine) bool { return l.sender == transcript.ParticipantOf(who) })
}

// awaitChat waits for the first effect of a chat message on a data channel, which the client's next request could overtake.
func (t *trial) awaitChat(ctx context.Context, s *transcript.Step) {
	if before := t.meeting.chats; t.textOf(s) != "" {
		t.receiveUntil(ctx, shortTimeout, func() bool { return t.meeting.chats > before })
	}
}

// isOfUser reports whether a message is a client's chat or state, which cannot stand for a reworded notice.
func (t *trial) isOfUser(who string, x *receivedFrame) bool {
	if text := t.quirksOf(who).Chat(x.value); text != "" {
		return t.meeting.said[text] != nil || t.trialConns[who].facts.IsStored(text)
	}
	return t.meeting.isClient(x.value)
}

// checkChat reports a chat message that its receiver could not read at this point of the recording. It runs on arrival,
// because a later step may expect the same message from the history. It returns true if a message needs no other report.
func (t *trial) checkChat(e *trialConn, x *receivedFrame) bool {
	text := e.quirks.Chat(x.value)
	if text == "" {
		t.checkState(e, x)
		t.checkWaiting(e, x)
		return false
	}
	t.meeting.chats++
	lines := t.meeting.said[text]
	if lines == nil {
		return t.checkNotice(e, x, transcript.NoticeKind(text))
	}
	name := transcript.ParticipantOf(e.who)
	e.received[text]++
	expects := func(s *transcript.Step) bool { return t.expectsText(s, text) }
	tolerated := func(l chatLine) bool { return l.private || !t.isSecretVote(text) && t.mayHaveRaced(l, name, text) } // see leakedText
	if t.meeting.hasSaid(e.who, text) || t.isDue(lines[0].step, name, expects) || slices.ContainsFunc(lines, tolerated) {
		return false
	}
	t.reportLeak(e, x)
	return true
}

// isRepeatedLine reports whether users have sent a text again, so late that the client's recording may have ended before it.
func (t *trial) isRepeatedLine(e *trialConn, x *receivedFrame) bool {
	if t.meeting == nil {
		return false
	}
	text := e.quirks.Chat(x.value)
	lines := t.meeting.said[text]
	if len(lines) < 2 || e.received[text] > len(lines) {
		return false
	}
	undelivered := 0
	for i := range t.script.Steps {
		switch s := &t.script.Steps[i]; {
		case slices.ContainsFunc(lines, func(l chatLine) bool { return l.step == i }):
			undelivered++
		case s.Who != e.who:
		case s.Do == "dial":
			undelivered = 0
		case t.expectsText(s, text):
			undelivered = max(0, undelivered-1)
		}
	}
	return undelivered > 0
}

// checkNotice is checkChat for a notice, a caption, or the chat of an earlier run.
func (t *trial) checkNotice(e *trialConn, x *receivedFrame, kind string) bool {
	votes := func(s transcript.Step) bool { return s.Who == e.who && strings.HasPrefix(t.textOf(&s), "/vote") }
	if kind == "command.vote.counted" && !slices.ContainsFunc(t.script.Steps, votes) {
		t.reportLeak(e, x)
		return true
	}
	counts := t.Strict && transcript.IsCheckedNotice(kind)
	return !counts && t.leakedText(e, x) == ""
}

func (t *trial) reportLeak(e *trialConn, x *receivedFrame) {
	text := e.quirks.Chat(x.value)
	t.addFinding(&transcript.Step{Who: e.who, Line: t.line()}, Finding{
		Kind: transcript.Additional, Problem: Leak, Frame: x.name(), Got: x.String(), text: text, frames: []*receivedFrame{x},
	})
	for _, l := range t.meeting.said[text] {
		if s := &t.script.Steps[l.step]; s.T == 0 {
			t.report.addHint(fmt.Sprintf("%s was not in the room of the sender of line %d; if %[1]s may read that message, add a step that expects it", e.who, s.Line))
		}
	}
}

// checkState reports a participant that a waiting client gets to see, and the counts of a poll that has no live results.
func (t *trial) checkState(e *trialConn, x *receivedFrame) {
	isParticipant := func(s *transcript.Step) bool { return lkview.Text(s.Msg.V, "state") == "participant" }
	switch {
	case quirks.RevealsVotes(x.value):
		t.reportLeak(e, x)
	case x.StartsWaiting() && len(e.states) == 0:
		e.waitsSince = t.at
	case e.waitsSince > 0 && x.Kind == "participant":
		if !t.isDue(e.waitsSince, transcript.ParticipantOf(e.who), isParticipant) {
			t.reportLeak(e, x)
		}
		e.waitsSince = 0
	}
}

// isPromotion reports whether an unexpected state makes a participant a moderator who is none anywhere in the recording.
func (t *trial) isPromotion(e *trialConn, x *receivedFrame) bool {
	was := e.states[x.State]
	if was == nil || !quirks.Moderates(x.value) || !e.leaving.IsZero() && x.At.After(e.leaving) {
		return false
	}
	return !slices.ContainsFunc(t.script.Steps, func(s transcript.Step) bool {
		return quirks.Moderates(s.Msg.V) && lkview.Text(resolve(s.Msg.V, t.vars), "name") == lkview.Text(x.value, "name")
	})
}

// mayAdmit reports whether a step may let a participant read further chat.
func (t *trial) mayAdmit(s *transcript.Step, name string) bool {
	return s.Do == "dial" && transcript.ParticipantOf(s.Who) == name || s.Dir == ">" && t.quirksOf(s.Who).MayAdmit(s.Msg.V)
}

func (t *trial) expectsText(s *transcript.Step, text string) bool {
	template := t.quirksOf(s.Who).Chat(s.Msg.V)
	return s.Dir == "<" && template != "" && resolve(template, t.vars) == text
}

// isDue reports whether a participant gets a message in the recording, after the step from, without a further admission.
func (t *trial) isDue(from int, name string, expects func(*transcript.Step) bool) bool {
	blocked, admittedUntil := false, 0.0 // the effects of an admission may follow the next one
	for i := from; i < len(t.script.Steps); i++ {
		switch s := &t.script.Steps[i]; {
		case transcript.ParticipantOf(s.Who) == name && expects(s):
			return !blocked || s.T < admittedUntil
		case !t.mayAdmit(s, name):
		case i < t.at, i == t.at && !t.meeting.admitting:
			admittedUntil = s.T + transientTime
		default:
			blocked = true
		}
	}
	return false
}

func (t *trial) isSecretVote(text string) bool {
	return strings.HasPrefix(text, "/vote") && !slices.ContainsFunc(t.script.Steps, func(s transcript.Step) bool { return t.expectsText(&s, text) })
}

// mayHaveRaced reports whether a participant was in the sender's room when the line was sent, or was about to arrive. A
// join or a leave then decides whether it gets the line.
func (t *trial) mayHaveRaced(l chatLine, name, text string) bool {
	steps, sent := t.script.Steps, &t.script.Steps[l.step]
	pair := encounter{names: [2]string{l.sender, name}}
	delivered := sent.Channel == "" // no ping confirms that the server has read a data channel
	for i, at := 0, t.recordedTime(l.step); i < len(steps) && (i <= l.step || steps[i].T-at < raceTime); i++ {
		if i > l.step && delivered && t.mayAdmit(&steps[i], name) {
			break
		}
		delivered = delivered || i > l.step && t.expectsText(&steps[i], text)
		if pair.apply(&steps[i], t.vars); i >= l.step && pair.sees != [2]string{} {
			return true
		}
	}
	return false
}

// recordedTime returns the time of a step, or for a manually added one that of the latest recorded step before it.
func (t *trial) recordedTime(index int) float64 {
	for index > 0 && t.script.Steps[index].T == 0 {
		index--
	}
	return t.script.Steps[index].T
}

// An encounter tracks whether either of two participants has the other in its list. Some dialects list only senders of media.
type encounter struct {
	names [2]string
	sees  [2]string // the other's subjectOf, or ""
}

func (p *encounter) apply(s *transcript.Step, vars transcript.Vars) {
	side := slices.Index(p.names[:], transcript.ParticipantOf(s.Who))
	state, _ := s.Msg.V.(map[string]any)
	switch {
	case side < 0:
	case s.Do == "dial", state["type"] == "waiting", state["gone"] == true && subjectOf(state) == p.sees[side]:
		p.sees[side] = ""
	case state["state"] == "participant" && state["gone"] == nil && resolve(state["name"], vars) == p.names[1-side]:
		p.sees[side] = subjectOf(state)
	}
}

// leakedText returns the private chat message that an unexpected frame quotes, or "". The frame's type may be unknown.
func (t *trial) leakedText(e *trialConn, x *receivedFrame) string {
	const distinctive = 12 // shorter texts occur by chance
	if t.meeting == nil || e.contents[t.contentKey(e, x)] && e.quirks.Chat(x.value) != "" {
		return ""
	}
	frame := transcript.Stringify(x.value)
	for text, lines := range t.meeting.said {
		quoted := len(text) >= distinctive && strings.Contains(frame, text) || e.quirks.Chat(x.value) == text
		isReminder := t.meeting.hasSaid(e.who, text) && transcript.NoticeKind(e.quirks.Chat(x.value)) != "" // that it may not have arrived
		if quoted && !isReminder && !slices.ContainsFunc(lines, func(l chatLine) bool { return !l.private }) {
			return text
		}
	}
	return ""
}

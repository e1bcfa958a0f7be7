package replay

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
)

// describe returns a client's name with its dialect.
func (m *meeting) describe(who string) string { return fmt.Sprintf("%s (%s)", who, m.dialects[who]) }

// explain completes the finding of a meeting.
func (t *trial) explain(s *transcript.Step, f *Finding) {
	if f.Dialect = t.meeting.dialects[s.Who]; f.Counts() {
		f.Cause = t.findCause(s, f)
		t.explainSettings(s, f)
		f.setting = lkview.Text(s.Msg.V, "state") == "room"
	}
	e := t.trialConns[s.Who]
	t.refusedJoin = f.Problem == Refused && (e == nil || len(e.states) == 0)
	if t.refusedJoin && t.meeting.temporary && strings.Contains(f.Got, "open_rooms") {
		t.report.Hints = append(t.report.Hints, `--create-room uses a temporary room: add "`+t.roomPrefix()+`*" to dialects.livekit.open_rooms`)
	}
}

// findCause describes the step that has most likely caused a message or media at a client, or returns "". It completes f.about.
func (t *trial) findCause(s *transcript.Step, f *Finding) string {
	e := t.trialConns[s.Who]
	if e == nil || s.Dir == ">" || s.Do == "dial" {
		return ""
	}
	effect := resolve(s.Msg.V, t.vars)
	text, about := cmp.Or(f.text, e.quirks.Chat(effect)), cmp.Or(transcript.ParticipantOf(f.about), participantIn(e, effect))
	f.about = about
	matches := func(step *transcript.Step) bool { return t.isDeliberate(step) && t.concerns(step, about) }
	switch {
	case text != "":
		matches = func(step *transcript.Step) bool { return t.textOf(step) == text }
	case e.quirks.Frame(effect).IsResponse() || f.Problem == Refused:
		matches = func(step *transcript.Step) bool { return step.Who == s.Who && step.Dir == ">" }
	}
	played := t.script.Steps[:min(t.at, len(t.script.Steps))]
	for _, fits := range []func(*transcript.Step) bool{matches, t.isDeliberate} {
		for i := range slices.Backward(played) {
			if fits(&played[i]) {
				return fmt.Sprintf("%s in line %d", t.describeAction(&played[i]), played[i].Line)
			}
		}
	}
	return ""
}

// participantIn returns the name of the participant that a state belongs to, or "".
func participantIn(e *trialConn, state any) string {
	m, _ := state.(map[string]any)
	return cmp.Or(lkview.Text(m, "name"), e.facts.NameOf(lkview.Text(m, "id")), e.facts.NameOf(lkview.Text(m["is"], "owner")))
}

// textOf returns the chat message that a step sends, or "".
func (t *trial) textOf(s *transcript.Step) (text string) {
	if s.Dir == ">" {
		text, _ = t.quirksOf(s.Who).Says(t.preview(s))
	}
	return text
}

// isDeliberate reports whether a step is a user's action other than chat.
func (t *trial) isDeliberate(s *transcript.Step) bool {
	if s.Dir == ">" {
		return !t.quirksOf(s.Who).IsRoutine(s.Msg.V) && t.textOf(s) == ""
	}
	return s.Publish != "" || s.Do == "dial" || s.Do == "http" || s.Do == "close" && !t.hasLeft(s.Who)
}

// hasLeft reports whether a LiveKit client has sent or received leave. Its close then has no effect.
func (t *trial) hasLeft(who string) bool {
	e := t.trialConns[who]
	return e != nil && e.view != nil && e.view.Left
}

// concerns reports whether a step is the action of a participant, or has the participant as its target.
func (t *trial) concerns(s *transcript.Step, name string) bool {
	e := t.trialConns[s.Who]
	if e == nil || name == "" {
		return false
	}
	found := transcript.ParticipantOf(s.Who) == name
	transcript.ForEachObject(s.Msg.V, func(m map[string]any) {
		id, _ := resolve(m, t.vars).(string)
		found = found || e.facts.NameOf(id) == name
	})
	return found
}

func (t *trial) describeAction(s *transcript.Step) string {
	who, d := t.meeting.describe(s.Who), t.quirksOf(s.Who)
	switch text, private := d.Says(t.preview(s)); {
	case s.Do == "http":
		return "a client sent " + stepTitle(s)
	case s.Do == "dial":
		return who + " connected"
	case s.Do == "close":
		return who + " disconnected"
	case s.Do == "media":
		return who + " published " + s.Publish
	case text != "" && private:
		return fmt.Sprintf("%s sent the private message %q", who, transcript.Shorten(text))
	case text != "":
		return fmt.Sprintf("%s sent the chat message %q", who, transcript.Shorten(text))
	}
	return who + " sent " + cmp.Or(d.Action(s.Msg.V), "a message")
}

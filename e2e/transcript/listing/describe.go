package listing

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

// describe returns the entry of the next step.
func (l *Listing) describe(s *transcript.Step) entry {
	c := l.connOf(s)
	e := entry{step: s, client: c.client}
	switch transcript.StepKind(s) {
	case "send":
		e.role = request
		e.text, e.routine = l.describeRequest(c, s)
	case "hear":
		e.role = event
		e.text, e.routine = l.describeEvent(c, s)
	case "dial", "http":
		e.role, e.text = request, l.describeHTTP(s)
		e.routine = s.Do == "http" && cmp.Or(s.Method, http.MethodGet) == http.MethodGet && statusOf(s) < http.StatusBadRequest
	case "close":
		e.role, e.text = request, "disconnected"+when(s.Abrupt, " without a close frame")+describeClose(s)
	case "closed":
		e.role, e.text = event, "was disconnected by the server"+describeClose(s)
	case "media":
		l.describeMedia(c, &e)
	case "nothing":
		e.role, e.text = check, "received nothing for "+cmp.Or(time.Duration(s.For), time.Second).String()
	default:
		e.role = action
		e.text, e.routine = l.describeControl(c, s)
	}
	if !l.isRecorded && e.role != action { // the author has chosen each frame
		e.routine = false
	}
	return e
}

// when returns text if a condition holds, and otherwise "".
func when(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}

func statusOf(s *transcript.Step) int {
	if s.Expect == nil {
		return 0
	}
	return s.Expect.Status
}

func (l *Listing) describeHTTP(s *transcript.Step) string {
	path, status := shorten(l.names.expand(s.Path)), statusOf(s)
	switch {
	case s.Do == "http":
		return when(s.Who == "", "a client ") + "requested " + cmp.Or(s.Method, http.MethodGet) + " " + path + when(status != 0, fmt.Sprint(": status ", status))
	case status >= http.StatusMultipleChoices:
		return fmt.Sprintf("was refused a connection to %s: status %d", path, status)
	}
	return when(s.Resumes != "", "re") + "connected" + when(path != "", " to "+path) + when(s.Transport != "", " over TCP")
}

func describeClose(s *transcript.Step) string {
	return when(s.Code != 0, fmt.Sprint(", code ", s.Code)) + when(s.Reason.Set, ", reason "+formatValue(s.Reason.V))
}

func (l *Listing) describeMedia(c *conn, e *entry) {
	s := e.step
	var parts []string
	add := func(verb, object string) {
		if object != "" {
			parts = append(parts, verb+" "+object)
		}
	}
	add("published", s.Publish)
	add("closed the peer connection", s.Hangs)
	if e.role = action; len(parts) == 0 {
		e.role = check
	}
	if len(s.Hears) > 0 && slices.Equal(s.Hears, s.Sees) {
		add("heard and saw", joinNames(s.Hears))
	} else {
		add("heard", joinNames(s.Hears))
		add("saw", strings.ReplaceAll(joinNames(s.Sees), transcript.ScreenSuffix, "'s screen"))
	}
	add("did not hear", joinNames(s.Silent))
	add("received packets of", when(s.Receives != "", l.names.expand(s.Receives)))
	e.text = cmp.Or(strings.Join(parts, "; "), "checked its media")
	if e.role == check {
		all := fmt.Sprint(s.Hears, s.Sees, s.Silent, s.Receives)
		e.routine, c.media = all == c.media, all
	}
}

// maxNames is the number of names that a sentence lists.
const maxNames = 5

// joinNames returns "Anna, Ben and Carla".
func joinNames(names []string) string {
	switch n := len(names); {
	case n > maxNames:
		return fmt.Sprintf("%s and %d others", strings.Join(names[:maxNames-1], ", "), n-maxNames+1)
	case n > 1:
		return strings.Join(names[:n-1], ", ") + " and " + names[n-1]
	}
	return strings.Join(names, "")
}

// describeControl describes the steps that control the replay.
func (l *Listing) describeControl(c *conn, s *transcript.Step) (text string, routine bool) {
	switch s.Do {
	case "wait":
		return "pause of " + time.Duration(s.For).String(), l.isRecorded // the times show it
	case "stall":
		return "stopped reading", false
	case "node":
		return describeNode(s), false
	case "incomplete":
		return "the transcript is incomplete, and cannot be replayed", false
	case "ignore":
		if !s.Msg.Set {
			return "ignores all further frames", true
		}
		return "ignores " + summarize(c.quirks, c.quirks.Frame(s.Msg.V).Name, l.names.resolve(s.Msg.V)), true
	case "answer":
		return "responds automatically to " + summarize(c.quirks, c.quirks.Frame(s.To.V).Name, l.names.resolve(s.To.V)), true
	case "fresh":
		return fmt.Sprintf("variable %s is a new value like %s", s.As, quote(s.Like)), true
	case "let":
		return fmt.Sprintf("variable %s is %s", s.As, quote(s.Like)), true
	case "secret", "token":
		return fmt.Sprintf("variable %s is a %s", s.As, s.Do), true
	}
	return s.Do, false
}

func describeNode(s *transcript.Step) string {
	parts := []string{
		when(len(s.Cut) > 0, "partition at "+joinNames(s.Cut)), when(s.Heal, "end of the partition"),
		when(s.Stop != "", "stop of "+s.Stop), when(s.Drain != "", "drain of "+s.Drain),
	}
	return "cluster: " + strings.Join(slices.DeleteFunc(parts, func(p string) bool { return p == "" }), ", ")
}

func (l *Listing) describeRequest(c *conn, s *transcript.Step) (text string, routine bool) {
	suffix := when(s.Channel != "", " on a data channel") + when(s.Repeat > 1, fmt.Sprintf(" (%d times)", s.Repeat))
	if !s.Msg.Set {
		return "sent " + l.describeRaw(s) + suffix, false
	}
	msg := l.names.resolve(s.Msg.V)
	if said, private := c.quirks.Says(msg); said != "" {
		return "sent " + describeChat(said, private) + when(private, l.findRecipient(s.Msg.V)) + suffix, false
	}
	m, _ := msg.(map[string]any)
	routine = !c.view.Send(l.values.resolve(s.Msg.V)) || c.quirks.IsRoutine(msg) || c.quirks.Answers(m)
	return "sent " + summarize(c.quirks, cmp.Or(c.quirks.Action(msg), c.quirks.Frame(msg).Name), msg) + suffix, routine
}

func describeChat(text string, private bool) string {
	if private {
		return "the private message " + quote(text)
	}
	return "the chat message " + quote(text)
}

// findRecipient returns " to NAME" if a request refers to exactly one participant by a variable, and otherwise "".
func (l *Listing) findRecipient(request any) string {
	var found []string
	transcript.ForEachObject(request, func(m map[string]any) {
		variable, _ := m["$ref"].(string)
		if name, ok := l.names[variable]; ok && slices.ContainsFunc(l.clients, func(c *client) bool { return c.name == name }) {
			found = append(found, name)
		}
	})
	if found = slices.Compact(found); len(found) != 1 {
		return ""
	}
	return " to " + found[0]
}

func (l *Listing) describeRaw(s *transcript.Step) string {
	if s.Text.Set {
		return "the text " + formatValue(l.names.resolve(s.Text.V))
	}
	return fmt.Sprintf("a binary frame of %d bytes", len(s.Binary))
}

// isNoise reports whether a server's message only maintains the connection or its media.
func isNoise(d *quirks.Dialect, msg any) bool {
	hasSDP := false
	transcript.ForEachObject(msg, func(m map[string]any) { hasSDP = hasSDP || m["$sdp"] != nil })
	return hasSDP || slices.ContainsFunc(d.Ground(), func(pattern any) bool {
		return len(transcript.MatchDryRun(pattern, msg, transcript.Vars{}, time.Time{})) == 0
	})
}

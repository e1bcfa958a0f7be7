package listing

import (
	"cmp"
	"slices"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
	"dragoman/dialects/transcript/quirks"
)

func (l *Listing) describeEvent(c *conn, s *transcript.Step) (text string, routine bool) {
	patterns := expectedMessages(s)
	if len(patterns) == 0 {
		return "received " + l.describeRaw(s), false
	}
	if len(patterns) == 1 {
		return l.describeMessage(c, patterns[0])
	}
	names := make([]string, len(patterns))
	for i, p := range patterns {
		names[i] = cmp.Or(shorten(c.quirks.Frame(l.names.resolve(p)).Name), "a frame")
	}
	return "received " + joinNames(names) + " in any order", false
}

func (l *Listing) describeMessage(c *conn, pattern any) (text string, routine bool) {
	msg := l.names.resolve(pattern)
	frame := c.quirks.Frame(msg)
	if m, _ := pattern.(map[string]any); l.isMeeting() {
		text, routine = describeFact(c, variableOf(m["id"]), msg)
		if text != "" {
			return text, routine
		}
	}
	if quirks.Refuses(msg) {
		return "received an error: " + summarize(c.quirks, frame.Name, msg), false
	}
	routine = frame.IsResponse() || c.quirks.Self(msg) != "" || isNoise(c.quirks, msg)
	text = "received " + summarize(c.quirks, frame.Name, msg)
	if !l.isRecorded || l.isMeeting() || !slices.Contains(quirks.Names(), l.script.Dialect) {
		return text, routine
	}
	facts, passes := l.describeFacts(c, pattern)
	if len(facts) > 0 {
		return strings.Join(facts[:min(len(facts), maxNames)], "; ") + when(len(facts) > maxNames, " …"), false
	}
	return text, routine || !passes && !c.quirks.HangsUp(msg)
}

// describeFacts describes a frame of a single dialect as the transcript of a meeting would have it.
// passes reports whether such a transcript would have the frame itself.
func (l *Listing) describeFacts(c *conn, pattern any) (texts []string, passes bool) {
	for _, fact := range c.view.Receive(l.values.resolve(pattern)) { // the view must tell one participant's IDs apart
		text, routine := describeFact(c, lkview.Text(fact, "id"), l.names.resolve(fact))
		if text != "" && !routine {
			texts = append(texts, text)
		}
		passes = passes || text == ""
	}
	return texts, passes
}

// describeFact describes a state or a chat message of a quirks.View. For another message it returns "".
func describeFact(c *conn, id string, msg any) (text string, routine bool) {
	m, _ := msg.(map[string]any)
	switch {
	case lkview.Text(m, "state") != "":
		return describeState(c, id, m)
	case quirks.ExpectedNotice(m) != "":
		return "received the notice " + quirks.ExpectedNotice(m), false
	case lkview.Text(m["chat"], "text") != "":
		return describeLine(m), false
	}
	return "", false
}

// describeLine describes a chat message of a quirks.View.
func describeLine(m map[string]any) string {
	line, _ := m["chat"].(map[string]any)
	from := lkview.Text(line, "from")
	return "received " + describeChat(lkview.Text(line, "text"), line["private"] == true) + when(from != "" && !strings.Contains(from, "${"), " from "+shorten(from))
}

// describeState describes how a message of a quirks.View changes an entity.
func describeState(c *conn, id string, m map[string]any) (text string, routine bool) {
	kind, name := lkview.Text(m, "state"), shorten(nameOfState(m))
	key := [2]string{kind, id}
	before, isKnown := c.states[key]
	subject := nameEntity(kind, name)
	if m["gone"] == true {
		delete(c.states, key)
		if kind == participantState {
			return "saw " + subject + " leave", false
		}
		return "no longer saw " + subject, isPart(kind)
	}
	fields := slices.DeleteFunc(flatten(c.quirks, m["is"]), field.isEnvelope)
	c.states[key] = fields
	if !isKnown {
		return describeEntity(c, kind, subject, m, fields)
	}
	changes := formatFields(changedFields(before, fields))
	return "saw a change of " + subject + when(changes != "", ": "+changes), changes == "" || kind == "call"
}

// describeEntity describes the first message about an entity.
func describeEntity(c *conn, kind, subject string, m map[string]any, fields []field) (text string, routine bool) {
	if kind == participantState {
		return "saw " + subject + when(quirks.Moderates(m), " as a moderator"), c.client != nil && subject == transcript.ParticipantOf(c.client.name)
	}
	details := formatFields(slices.DeleteFunc(slices.Clone(fields), func(f field) bool {
		return f.isEmpty || f.value == "false" || f.key == "id" || f.key == "name" || f.path == ""
	}))
	return "saw " + subject + when(details != "", ": "+details), isPart(kind) || kind == "room"
}

// isPart reports whether entities of a kind come and go with their participants' media, which the checks show.
func isPart(kind string) bool { return kind == "call" || kind == "stream" || kind == "publisher" }

func nameEntity(kind, name string) string {
	switch {
	case kind == participantState:
		return cmp.Or(name, "a participant")
	case name == "" || kind == "room":
		return "the " + kind
	case kind == "knock":
		return name + " in the waiting room"
	case kind == "elsewhere":
		return name + " in another room"
	case strings.HasSuffix(name, "'s "+kind):
		return name
	}
	return name + " (" + kind + ")"
}

// nameOfState returns the name of the entity that a message of a quirks.View is about, or "".
func nameOfState(m map[string]any) string {
	if kind := quirks.ExpectedNotice(m); kind != "" {
		return "the notice " + kind
	}
	if id := lkview.Text(m, "id"); id != "" && !strings.Contains(id, "${") {
		return id
	}
	return lkview.Text(m, "name")
}

// changedFields returns the fields that are new or have another value, and then the removed ones.
func changedFields(before, after []field) (changed []field) {
	left := make(map[string]string, len(before))
	for _, f := range before {
		left[f.path] = f.value
	}
	for _, f := range after {
		if value, ok := left[f.path]; value != f.value && (ok || !f.isEmpty) {
			changed = append(changed, f)
		}
		delete(left, f.path)
	}
	for _, f := range before {
		if _, ok := left[f.path]; ok && !f.isEmpty {
			changed = append(changed, field{key: f.key, value: "(removed)"})
		}
	}
	return changed
}

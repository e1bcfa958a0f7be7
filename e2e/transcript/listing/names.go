package listing

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
)

const participantState = "participant"

// An idIndex collects what the frames reveal about the variables that hold IDs.
type idIndex struct {
	clients map[string]*client // the client to which the server has assigned the ID; nil if there are several
	names   map[string]string  // the first name of a participant
	parts   map[string]part
}

// A part is an entity that belongs to a participant, such as a stream.
type part struct{ owner, kind string }

// findNames gives each ID of a participant the same name, in all dialects.
func (l *Listing) findNames() {
	for i := range l.script.Steps {
		if s := &l.script.Steps[i]; s.Like != "" {
			l.names[s.As] = s.Like
		}
	}
	ids := idIndex{map[string]*client{}, map[string]string{}, map[string]part{}}
	for i := range l.script.Steps {
		s := &l.script.Steps[i]
		for _, pattern := range expectedMessages(s) {
			ids.addFrame(l.conns[s.Who], l.resolve(pattern), l.isMeeting())
		}
	}
	if l.isRecorded && !l.isMeeting() {
		l.nameClients(ids)
	}
	ids.storeNames(l.names)
	for _, c := range l.conns {
		c.reset()
	}
}

func expectedMessages(s *transcript.Step) (all []any) {
	if s.Dir == "<" && s.Msg.Set {
		return []any{s.Msg.V}
	}
	for _, v := range s.AnyOrder {
		all = append(all, v.V)
	}
	return all
}

func (ids idIndex) addFrame(c *conn, msg any, isMeeting bool) {
	own, _ := c.quirks.Roster(msg)
	for _, id := range own {
		if earlier, ok := ids.clients[id]; !ok {
			ids.clients[id] = c.client
		} else if earlier != c.client {
			ids.clients[id] = nil
		}
	}
	states := []any{msg}
	if !isMeeting {
		states = c.view.Receive(msg)
	}
	for _, state := range states {
		ids.addState(state)
	}
}

func (ids idIndex) addState(state any) {
	kind, id, name := lkview.Text(state, "state"), lkview.Text(state, "id"), lkview.Text(state, "name")
	if id == "" {
		return
	}
	is := state.(map[string]any)["is"]
	switch owner := lkview.Text(is, "owner"); {
	case owner != "":
		ids.parts[id] = part{owner, kind}
	case name != "" && name != id:
		ids.names[id] = cmp.Or(ids.names[id], name)
	}
	if kind != participantState {
		return
	}
	transcript.ForEachObject(is, func(m map[string]any) { // LiveKit's participant and its tracks
		if sid := lkview.Text(m, "sid"); sid != "" {
			ids.parts[sid] = part{id, strings.ToLower(lkview.Text(m, "source"))}
		}
	})
}

func (ids idIndex) storeNames(names map[string]string) {
	nameOf := func(id string) string {
		if c := ids.clients[id]; c != nil {
			return c.name
		}
		return cmp.Or(ids.names[id], id)
	}
	store := func(id, name string) {
		if variable, ok := strings.CutPrefix(id, "${"); ok && name != id {
			names[strings.TrimSuffix(variable, "}")] = name
		}
	}
	for id, p := range ids.parts {
		store(id, strings.TrimSuffix(nameOf(p.owner)+"'s "+p.kind, "'s "))
	}
	for _, id := range slices.Concat(slices.Collect(maps.Keys(ids.names)), slices.Collect(maps.Keys(ids.clients))) {
		store(id, nameOf(id))
	}
}

// nameClients replaces the letters that a recording gives its clients with their display names. As in a meeting, a
// name that several clients have gets a number.
func (l *Listing) nameClients(ids idIndex) {
	chosen, uses := map[*client]string{}, map[string]int{}
	for _, id := range slices.Sorted(maps.Keys(ids.clients)) {
		name := cmp.Or(ids.names[id], id) // a LiveKit identity is a name
		if c := ids.clients[id]; c != nil && chosen[c] == "" && !strings.Contains(name, "${") {
			chosen[c] = name
		}
	}
	for _, c := range l.clients {
		if name := chosen[c]; name != "" && l.conns[name] == nil {
			uses[name]++
			c.name = name + when(uses[name] > 1, "#"+strconv.Itoa(uses[name]))
		}
	}
}

// placeholder matches ${x}, and the escape for a literal ${.
var placeholder = regexp.MustCompile(`\$\$\{|\$\{[^}]*\}`)

// expand replaces the variables of a string that have names. An encoding is not applied.
func (l *Listing) expand(text string) string {
	if !strings.Contains(text, "${") {
		return text
	}
	return placeholder.ReplaceAllStringFunc(text, func(p string) string {
		if p == "$${" {
			return "${"
		}
		return l.lookUp(p[2 : len(p)-1])
	})
}

// lookUp returns the name for a variable, or else its placeholder.
func (l *Listing) lookUp(variable string) string {
	encoding, inner, _ := strings.Cut(variable, ":")
	name, ok := l.names[variable]
	if !ok && (encoding == "path" || encoding == "k3k_room") {
		name, ok = l.names[inner]
	}
	if !ok {
		return "${" + variable + "}"
	}
	return name
}

// resolve returns a copy of a pattern in which variables are strings.
func (l *Listing) resolve(pattern any) any {
	switch v := pattern.(type) {
	case string:
		return l.expand(v)
	case []any:
		out := make([]any, len(v))
		for i := range v {
			out[i] = l.resolve(v[i])
		}
		return out
	case map[string]any:
		return l.resolveObject(v)
	}
	return pattern
}

func (l *Listing) resolveObject(m map[string]any) any {
	if variable := variableOf(m); variable != "" && m["$sdp"] == nil {
		return l.lookUp(variable)
	}
	if inner, ok := m["$unordered"]; ok {
		return l.resolve(inner)
	}
	out := make(map[string]any, len(m))
	for key, v := range m {
		if key != "$rest" {
			out[l.expand(key)] = l.resolve(v)
		}
	}
	return out
}

// variableOf returns the variable that a matcher captures or refers to. For another value it returns the value's text.
func variableOf(pattern any) string {
	return cmp.Or(lkview.Text(pattern, "$ref"), lkview.Text(pattern, "$cap"), transcript.KeyOf(pattern))
}

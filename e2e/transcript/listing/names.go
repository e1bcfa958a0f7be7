package listing

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
)

const participantState = "participant"

// An idIndex collects what the frames reveal about the variables that hold IDs.
type idIndex struct {
	clients map[string]*client   // the first client to which the server has assigned the ID
	own     map[*client][]string // a client that resumes has the ID of an earlier one
	names   map[string]string    // the first name of a participant
	parts   map[string]part
}

// A part is an entity that belongs to a participant, such as a stream.
type part struct{ owner, kind string }

// findNames gives each ID of a participant the same name, in all dialects.
func (l *Listing) findNames() {
	for i := range l.script.Steps {
		if s := &l.script.Steps[i]; s.Like != "" {
			l.values[s.As] = s.Like
		}
	}
	ids := idIndex{map[string]*client{}, map[*client][]string{}, map[string]string{}, map[string]part{}}
	for i := range l.script.Steps {
		s := &l.script.Steps[i]
		c := l.connOf(s)
		for _, pattern := range expectedMessages(s) {
			ids.addFrame(c, l.values.resolve(pattern), l.isMeeting())
		}
	}
	if l.isRecorded && !l.isMeeting() {
		l.nameClients(ids)
	}
	if !l.isRecorded {
		ids.dropReused()
	}
	l.names = maps.Clone(l.values)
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
		ids.clients[id], ids.own[c.client] = cmp.Or(ids.clients[id], c.client), append(ids.own[c.client], id)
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

// dropReused removes the variables that hold the IDs of several clients in turn, as in some handwritten files.
func (ids idIndex) dropReused() {
	for c, own := range ids.own {
		for _, id := range own {
			if ids.clients[id] != c {
				delete(ids.clients, id)
				delete(ids.names, id)
			}
		}
	}
}

func (ids idIndex) storeNames(names variableTable) {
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
	uses := map[string]int{}
	for _, c := range l.clients {
		for _, id := range ids.own[c] {
			name := cmp.Or(ids.names[id], id) // a LiveKit identity is a name
			if l.conns[name] == nil && !strings.Contains(name, "${") {
				uses[name]++
				c.name = name + when(uses[name] > 1, "#"+strconv.Itoa(uses[name]))
				break
			}
		}
	}
}

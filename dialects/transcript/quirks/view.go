package quirks

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"
)

// The kinds of state that several dialects have.
const (
	participantState = "participant"
	roomState        = "room"
)

// serverName is the name of the participant from whom a server's notices seem to come.
const serverName = "Server"

// A View reduces the frames of one client of a meeting to messages that do not depend on timing. Whether a client
// learns of a participant from its join response or from an event is a race, and so is the number of updates. The
// recorder and the replay therefore compare these messages:
//
//	{"state":"participant","id":…,"name":…,"is":{…}}    an entity in the dialect's own form, whenever it has changed
//	{"state":"participant","id":…,"name":…,"gone":true} its removal
//	{"chat":{"from":…,"text":…,"private":false}}        a chat message, from an event or from the history
//
// Other frames pass without their lists of entities and their fields of class Passing. A View is not safe for
// concurrent use.
type View struct {
	dialect   *Dialect
	states    map[subject]map[string]any // the last message about each entity
	chats     map[string]bool            // IDs of the messages received
	unchecked map[string]bool            // IDs of the requests whose responses are dropped
	stored    map[string]bool            // texts from the history
	lastEvent any
	token     string            // of an asn session
	members   map[string]string // the user of each NkMEDIA session
	listeners nkmediaListeners
}

type subject struct{ kind, id string }

// NewView returns the view of a new connection. d must be from ForMeeting.
func (d *Dialect) NewView() *View {
	return &View{
		dialect: d, states: map[subject]map[string]any{}, chats: map[string]bool{}, stored: map[string]bool{},
		unchecked: map[string]bool{}, members: map[string]string{}, listeners: nkmediaListeners{},
	}
}

// Send applies a client's message, and reports whether a transcript needs it.
func (v *View) Send(msg any) bool {
	m, _ := msg.(map[string]any)
	rules, action := &v.dialect.meeting, v.dialect.Action(msg)
	automatic := listed(rules.automatic, action)
	v.listeners.noteRequest(m)
	if id := v.requestID(m); id != "" && action != "" {
		v.unchecked[id] = automatic || listed(rules.unchecked, action) || listed(rules.polls, action)
	}
	text, _ := v.dialect.Says(msg)
	return !automatic || text != ""
}

// Receive applies a server's message, which it may modify, and returns the messages that describe the change. A
// message from a data channel has the form {"channel":…}.
func (v *View) Receive(msg any) []any {
	m, ok := msg.(map[string]any)
	if !ok || v.dialect.meeting.reduce == nil {
		return nil
	}
	return v.dialect.meeting.reduce(v, m)
}

// KeepAlive returns the request without which the server ends an idle session, or nil.
func (v *View) KeepAlive() any {
	if v.token == "" {
		return nil
	}
	return v.dialect.meeting.keepAlive(v.token)
}

// Has reports whether the client knows an entity that has not been removed.
func (v *View) Has(kind, id string) bool { return v.states[subject{kind, id}]["is"] != nil }

// NameOf returns the name of the participant with an ID, or "".
func (v *View) NameOf(id string) string { return at(v.states[subject{participantState, id}], "name") }

func (v *View) requestID(m map[string]any) string {
	if find := v.dialect.meeting.requestID; find != nil {
		return find(m)
	}
	return ""
}

// pass returns a frame itself, unless it is an unchecked response or repeats the last event.
func (v *View) pass(m map[string]any) []any {
	stable := v.stabilize(nil, m)
	switch response := v.dialect.Frame(m).IsResponse(); {
	case response && v.unchecked[v.requestID(m)], !response && reflect.DeepEqual(stable, v.lastEvent):
		return nil
	case !response:
		v.lastEvent = stable
	}
	return []any{stable}
}

// stabilize returns a copy of a value without the parts that depend on the time or on the site.
func (v *View) stabilize(path []string, value any) any {
	switch value := value.(type) {
	case []any:
		out := make([]any, len(value))
		for i, item := range value {
			out[i] = v.stabilize(path, item)
		}
		return out
	case map[string]any:
		out := make(map[string]any, len(value))
		for key, item := range value {
			if below := append(slices.Clip(path), key); v.dialect.Member(below...) != Passing {
				out[key] = v.stabilize(below, item)
			}
		}
		return out
	case string:
		if _, err := time.Parse(time.RFC3339, value); err == nil {
			return "(time)"
		}
		if scheme, _, ok := strings.Cut(value, ":"); ok && listed("http https img data", scheme) {
			return "(URL)"
		}
	}
	return value
}

// put sets the state of an entity.
func (v *View) put(kind, id, name string, state any) []any {
	return v.change(subject{kind, id}, name, "is", v.stabilize(nil, state))
}

// update merges fields into a participant's state. A client ignores the update of an unknown participant.
func (v *View) update(id, name string, fields map[string]any) []any {
	state := maps.Clone(child(v.states[subject{participantState, id}], "is"))
	if state == nil {
		return nil
	}
	maps.Copy(state, fields)
	return v.put(participantState, id, name, state)
}

// remove removes an entity.
func (v *View) remove(kind, id string) []any {
	last := v.states[subject{kind, id}]
	if last == nil {
		return nil
	}
	return v.change(subject{kind, id}, at(last, "name"), "gone", true)
}

func (v *View) change(of subject, name, key string, value any) []any {
	msg := map[string]any{"state": of.kind, "id": of.id, "name": name, key: value}
	if name == serverName || reflect.DeepEqual(v.states[of], msg) {
		return nil
	}
	v.states[of] = msg
	return []any{msg}
}

// chat returns the message for a line of chat. id may be empty.
func (v *View) chat(id, from, text string, private bool) []any {
	v.chats[id] = true
	if text = strings.TrimSpace(text); text == "" {
		return nil
	}
	return []any{map[string]any{"chat": map[string]any{"from": from, "text": text, "private": private}}}
}

// history returns the messages for the stored lines of chat that the client has not received yet.
func (v *View) history(list any, idKey string, line func(m map[string]any) []any) []any {
	return each(list, func(m map[string]any) []any {
		if v.chats[at(m, idKey)] {
			return nil
		}
		lines := line(m)
		for _, l := range lines {
			v.stored[v.dialect.Chat(l)] = true
		}
		return lines
	})
}

// IsStored reports whether a text has come from the chat's history, which has no notices.
func (v *View) IsStored(text string) bool { return v.stored[text] }

// child returns the object at a path, or nil.
func child(m map[string]any, path ...string) map[string]any {
	for _, key := range path {
		m, _ = m[key].(map[string]any)
	}
	return m
}

// take removes a field from an object, and returns its value.
func take(m map[string]any, key string) any {
	value := m[key]
	delete(m, key)
	return value
}

// each concatenates the results for the objects of a list.
func each(list any, reduce func(m map[string]any) []any) (all []any) {
	items, _ := list.([]any)
	for _, item := range items {
		if m, ok := item.(map[string]any); ok {
			all = append(all, reduce(m)...)
		}
	}
	return all
}

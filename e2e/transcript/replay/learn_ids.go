package replay

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

// findIDs returns the changed values that are IDs: a client sends the value later, or the server sends it in
// several places, each time with the same replacement.
func (l *Lesson) findIDs(moved []changedValue) (ids []changedValue) {
	seen := map[string]bool{}
	for _, p := range moved {
		key := transcript.KeyOf(p.was)
		if key == "" || seen[key] || !p.mayBeID() {
			continue
		}
		seen[key] = true
		places, same := 0, true
		for _, o := range moved {
			if transcript.KeyOf(o.was) == key {
				places++
				same = same && transcript.Equal(o.now, p.now)
			}
		}
		if same && (l.clientSends(p) || places > 1 && (transcript.LooksRandom(transcript.Stringify(p.was)) || isIDKey(p.key))) {
			ids = append(ids, p)
		}
	}
	return ids
}

// mayBeID excludes absent values, outcomes and timestamps.
func (p changedValue) mayBeID() bool {
	_, timestamp := transcript.ParseTimestamp(p.now)
	return transcript.KeyOf(p.now) != "" && !quirks.IsOutcome(p.key) && (!timestamp || transcript.LooksRandom(transcript.Stringify(p.was)))
}

// isIDKey reports whether a JSON key usually holds an ID.
func isIDKey(key string) bool {
	k := strings.ToLower(key)
	return strings.HasSuffix(k, "id") || slices.Contains([]string{"to", "from", "target", "source", "peer", "member", "user", "ref", "session", "room"}, k)
}

// clientSends reports whether a client sends a value after the server has sent it.
func (l *Lesson) clientSends(p changedValue) bool {
	for i := range l.Script.Steps {
		s := &l.Script.Steps[i]
		if s.Line <= p.line || transcript.StepKind(s) != "send" && transcript.StepKind(s) != "http" {
			continue
		}
		found := false
		n := idReplacer{p: p, made: func() any { found = true; return p.was }}
		n.value("", s.Msg.V)
		n.value("", s.Body.V)
		if found || transcript.LooksRandom(transcript.Stringify(p.was)) && strings.Contains(s.Path, transcript.Stringify(p.was)) {
			return true
		}
	}
	return false
}

// captureID captures a value where it is first received and refers to the variable afterwards.
func (l *Lesson) captureID(p changedValue, name string) {
	kept := false
	for i := range l.Script.Steps {
		s := &l.Script.Steps[i]
		if s.Line < p.line {
			continue
		}
		n := idReplacer{p: p, made: func() any { return transcript.MatcherOf("$ref", name) }}
		heard := n
		heard.made = func() any {
			if kept {
				return transcript.MatcherOf("$ref", name)
			}
			kept = true
			return transcript.MatcherOf("$cap", name)
		}
		if transcript.StepKind(s) == "hear" {
			n = heard
		}
		s.Msg.V = n.value("", s.Msg.V)
		s.Body.V = n.value("", s.Body.V)
		for j := range s.AnyOrder {
			s.AnyOrder[j].V = n.value("", s.AnyOrder[j].V)
		}
		if s.Expect != nil {
			s.Expect.Body.V = heard.value("", s.Expect.Body.V)
		}
		if was := transcript.Stringify(p.was); transcript.LooksRandom(was) {
			s.Path = strings.ReplaceAll(s.Path, was, "${"+name+"}")
			for k, v := range s.Query {
				s.Query[k] = strings.ReplaceAll(v, was, "${"+name+"}")
			}
		}
	}
}

// idReplacer replaces one value in messages wherever it is likely to be the ID.
type idReplacer struct {
	p    changedValue
	made func() any
}

func (n idReplacer) value(key string, v any) any {
	switch v := v.(type) {
	case []any:
		for i := range v {
			v[i] = n.value(key, v[i])
		}
	case map[string]any:
		if _, ok := transcript.AsMatcher(v); ok && v["$json"] == nil && v["$unordered"] == nil {
			return v
		}
		for _, k := range slices.Sorted(maps.Keys(v)) {
			below := k
			if strings.HasPrefix(k, "$") {
				below = key
			}
			v[k] = n.value(below, v[k])
		}
	case string, json.Number:
		if transcript.Equal(v, n.p.was) && (transcript.LooksRandom(transcript.Stringify(v)) || key == n.p.key || isIDKey(key)) {
			return n.made()
		}
	}
	return v
}

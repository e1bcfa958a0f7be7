package transcript

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"dragoman/dialects/transcript/quirks"
)

// Freshen returns a copy of the script in which the room names, user names and IDs chosen by clients are unique to
// each run, as in recorded scripts. Handwritten transcripts can then be played concurrently and repeatedly on one
// server. Do not use it on transcripts that test the names themselves.
func (s *Script) Freshen() (*Script, error) {
	out, err := Clone(s)
	if err != nil {
		return nil, err
	}
	f := &freshener{quirks: quirks.Of(s.Dialect), names: map[string]string{}}
	steps := out.Steps
	out.Steps = nil
	for i, original := range s.Steps {
		s := &steps[i]
		sent := StepKind(s) == "send" || StepKind(s) == "http"
		s.Msg.V = f.value(nil, s.Msg.V, sent)
		s.Body.V = f.value(nil, s.Body.V, true)
		for j := range s.AnyOrder {
			s.AnyOrder[j].V = f.value(nil, s.AnyOrder[j].V, false)
		}
		if s.Expect != nil {
			s.Expect.Body.V = f.value(nil, s.Expect.Body.V, false)
		}
		for _, one := range append(f.before, *s) {
			one.Line, one.T = cmp.Or(original.Line, s.Line), s.T
			out.Steps = append(out.Steps, one)
		}
		f.before = nil
	}
	return out, nil
}

type freshener struct {
	quirks *quirks.Dialect
	names  map[string]string // original value → variable name
	before []Step
}

func (f *freshener) value(path []string, v any, sent bool) any {
	switch v := v.(type) {
	case []any:
		for i := range v {
			v[i] = f.value(path, v[i], sent)
		}
	case map[string]any:
		for _, k := range slices.Sorted(maps.Keys(v)) {
			below := append(path[:len(path):len(path)], k)
			if strings.HasPrefix(k, "$") && k != "$rest" {
				if k != "$json" && k != "$unordered" {
					continue // the argument of other matchers is not a name
				}
				below = path
			}
			v[k] = f.value(below, v[k], sent)
		}
	case string:
		return f.text(path, v, sent)
	}
	return v
}

func (f *freshener) text(path []string, s string, sent bool) string {
	sort := f.quirks.Member(path...)
	if s == "" || strings.Contains(s, "${") || sort != quirks.Chosen && sort != quirks.Given {
		return s
	}
	if name, ok := f.names[s]; ok {
		return "${" + name + "}"
	}
	if kind, room, ok := strings.Cut(s, ":"); ok && f.names[room] != "" {
		return kind + ":${" + f.names[room] + "}"
	}
	if !sent || sort != quirks.Chosen {
		return s
	}
	f.names[s] = fmt.Sprint("made", len(f.names)+1)
	f.before = append(f.before, Step{Do: "fresh", As: f.names[s], Like: s})
	return "${" + f.names[s] + "}"
}

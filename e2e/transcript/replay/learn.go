package replay

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"dragoman/dialects/transcript"
)

// Lesson is the result of Learn.
type Lesson struct {
	Script *transcript.Script
	Runs   int // number of times the script was played
	IDs    int // values that turned out to be IDs
	Free   int // values that vary between runs and now match anything
	Orders int // frames that arrive in no fixed order
	Unsure int // steps removed because their frame does not always arrive
}

// maxRunsFactor limits Learn to this multiple of the requested number of stable runs.
const maxRunsFactor = 6

// Learn plays a script against the server it was recorded from, until runs consecutive runs find no new
// difference. Variation between runs is not part of the protocol: varying IDs are captured, and other varying
// values and frame orders are no longer checked. The remainder is the server's stable behaviour, which the
// resulting script requires, including the order of frames.
func Learn(ctx context.Context, s *transcript.Script, runs int, play func(context.Context, *transcript.Script, Options) *Report) (*Lesson, error) {
	s, err := transcript.Clone(s)
	if err != nil {
		return nil, err
	}
	l := &Lesson{Script: s}
	for same := 0; same < runs; {
		if l.Runs == runs*maxRunsFactor {
			return nil, fmt.Errorf("the server's responses are still changing after %d runs", l.Runs)
		}
		r := play(ctx, l.Script, Options{keep: true})
		l.Runs++
		if r.Err != nil {
			return nil, r.Err
		}
		if !l.applyReport(r) {
			if err := r.Failure(); err != nil && len(r.Untried) > 0 {
				return nil, fmt.Errorf("%d steps cannot be played on this server: %w", len(r.Untried), err)
			}
			same++
			continue
		}
		same = 0
		if l.Script, err = transcript.Clone(l.Script); err != nil {
			return nil, err
		}
	}
	l.Script.Learned = l.Runs
	return l, nil
}

// changedValue is a value that differed from the script in one run.
type changedValue struct {
	line     int
	key      string
	was, now any
}

// applyReport relaxes the script according to one run and reports whether it changed anything.
func (l *Lesson) applyReport(r *Report) bool {
	var moved []changedValue
	l.replaceChanged(r, func(p changedValue) any {
		moved = append(moved, p)
		return p.was
	})
	if ids := l.findIDs(moved); len(ids) > 0 {
		for _, p := range ids {
			l.IDs++
			l.captureID(p, fmt.Sprint("learned", l.IDs))
		}
		return true // the next run sends the right IDs, so its differences are independent of them
	}
	free := l.Free
	l.replaceChanged(r, func(p changedValue) any {
		l.Free++
		if pattern := transcript.TimePattern(p.now, time.Now()); pattern != nil {
			return pattern
		}
		return transcript.MatcherOf("$any", true)
	})
	return l.relaxFrames(r) || l.Free > free
}

// relaxFrames marks reordered frames as free, extends the timeout of late frames and removes the steps of missing
// frames. It reports whether there were any.
func (l *Lesson) relaxFrames(r *Report) bool {
	steps, found := l.Script.Steps, false
	var gone []int
	for i := range r.Findings {
		f := &r.Findings[i]
		at := slices.IndexFunc(steps, func(s transcript.Step) bool { return s.Line == f.Line })
		if at < 0 {
			continue
		}
		switch s := &steps[at]; {
		case f.Kind == transcript.Reordered && !s.Free:
			s.Free, found = true, true
			l.Orders++
		case f.Kind == transcript.Late:
			s.Within, found = max(2*s.Within, transcript.Duration(2*tryTimeout)), true
		case f.Kind == transcript.Absent && transcript.StepKind(s) == "hear" && len(f.Differences) == 0:
			gone = append(gone, f.Line)
		}
	}
	if found || len(gone) == 0 {
		return found
	}
	l.Unsure += len(gone)
	l.Script.Steps = slices.DeleteFunc(steps, func(s transcript.Step) bool { return slices.Contains(gone, s.Line) })
	return true
}

// replaceChanged compares all received messages with the script and replaces each differing value with the result
// of differ.
func (l *Lesson) replaceChanged(r *Report, differ func(changedValue) any) {
	for i := range l.Script.Steps {
		s := &l.Script.Steps[i]
		heard := r.heard[s.Line]
		w := &patternWalker{vars: r.vars, differ: func(key string, was, now any) any { return differ(changedValue{s.Line, key, was, now}) }}
		for j, v := range heard {
			switch {
			case transcript.StepKind(s) == "http" && s.Expect != nil && s.Expect.Body.Set:
				s.Expect.Body.V = w.value("", s.Expect.Body.V, v)
			case transcript.StepKind(s) == "http" && s.Expect != nil && s.Expect.Text.Set:
				s.Expect.Text.V = w.value("", s.Expect.Text.V, v)
			case s.AnyOrder != nil && j < len(s.AnyOrder):
				s.AnyOrder[j].V = w.value("", s.AnyOrder[j].V, v)
			case s.Text.Set:
				s.Text.V = w.value("", s.Text.V, v)
			case s.Msg.Set:
				s.Msg.V = w.value("", s.Msg.V, v)
			}
		}
	}
}

// findIDs returns the changed values that are IDs: a client sends the value later, or the server sends it in
// several places, each time with the same replacement.
func (l *Lesson) findIDs(moved []changedValue) (ids []changedValue) {
	seen := map[string]bool{}
	for _, p := range moved {
		key := transcript.KeyOf(p.was)
		if key == "" || seen[key] || transcript.Stringify(p.was) == "" {
			continue
		}
		if _, ok := transcript.ParseTimestamp(p.now); ok && !transcript.LooksRandom(transcript.Stringify(p.was)) {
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

// patternWalker traverses a pattern and the received value side by side.
type patternWalker struct {
	vars   transcript.Vars
	differ func(key string, was, now any) any
}

func (w *patternWalker) fits(want, got any) bool {
	return !hasMajorDiff(transcript.MatchDryRun(want, got, w.vars, time.Now()))
}

func (w *patternWalker) value(key string, want, got any) any {
	if w.fits(want, got) {
		return want
	}
	if p, ok := transcript.AsMatcher(want); ok {
		return w.relaxMatcher(key, p, got)
	}
	switch want := want.(type) {
	case map[string]any:
		have, ok := got.(map[string]any)
		if !ok {
			break
		}
		out := maps.Clone(want)
		for k := range want {
			if x, ok := have[k]; ok {
				out[k] = w.value(k, want[k], x)
			} else if k != "$rest" && !strings.Contains(k, "${") {
				out[k] = w.differ(k, want[k], nil)
				if !transcript.Equal(out[k], want[k]) {
					out[k] = transcript.MatcherOf("$maybe", want[k])
				}
			}
		}
		return out
	case []any:
		return w.list(key, want, got)
	}
	return w.differ(key, want, got)
}

func (w *patternWalker) list(key string, want []any, got any) any {
	have, ok := got.([]any)
	if !ok || len(have) != len(want) {
		return w.differ(key, want, got)
	}
	if heap := transcript.MatcherOf("$unordered", want); w.fits(heap, have) {
		if made := w.differ(key, want, got); transcript.Equal(made, want) {
			return want
		}
		return heap
	}
	out := slices.Clone(want)
	for i := range want {
		out[i] = w.value(key, want[i], have[i])
	}
	return out
}

// relaxMatcher loosens a matcher that does not match.
func (w *patternWalker) relaxMatcher(key string, p map[string]any, got any) any {
	text, _ := got.(string)
	if inner, ok := p["$json"]; ok {
		if v, err := transcript.DecodeJSON([]byte(text)); err == nil {
			return transcript.MatcherOf("$json", w.value(key, inner, v))
		}
	}
	wish, ok := p["$sdp"].(map[string]any)
	meaning, err := transcript.Meaning(text)
	if !ok || err != nil {
		return w.differ(key, p, got)
	}
	out, loose := maps.Clone(p), maps.Clone(wish)
	for k, v := range wish {
		if !w.fits(v, meaning[k]) && !transcript.Equal(w.differ(key, v, meaning[k]), v) {
			delete(loose, k)
		}
	}
	out["$sdp"] = loose
	return out
}

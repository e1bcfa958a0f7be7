package transcript

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gorilla/websocket"
)

// draws is how many ids may be drawn until one sorts as it should.
const draws = 100

// firsts is how many may be drawn for the first one, by which others sort.
const firsts = 10

// drawn returns the connection on which an id sorts as a step wants, nil if there is none any more.
// Nothing was said on it yet.
func (t *trial) drawn(ctx context.Context, e *ear, s *Step) *ear {
	if e.spoke {
		return e
	}
	first := t.measure(s.Msg.V)
	if first == "" && !ranks(s.Msg.V) {
		return e
	}
	for n := range draws {
		t.listen(ctx, s.Within.or(patience), func() bool { return len(e.waiting) > 0 || e.over })
		i := t.search(e, s, 0)
		if len(e.waiting) == 0 || i >= 0 && (n >= firsts || !outermost(captured(s.Msg.V, e.waiting[i], s, first))) {
			break
		}
		if e = t.another(ctx, e); e == nil {
			break
		}
	}
	return e
}

// measure returns the name of an id in a pattern by which later ones are to sort; empty: there is none.
func (t *trial) measure(pattern any) string {
	var name string
	each(pattern, func(m map[string]any) {
		if id, ok := m["$cap"].(string); ok && m["$above"] == nil && m["$below"] == nil {
			for i := range t.script.Steps[t.at:] {
				each(t.script.Steps[t.at+i].Msg.V, func(later map[string]any) {
					for _, by := range []string{"$above", "$below"} {
						if ids, ok := later[by].([]any); ok && slices.Contains(ids, any(id)) {
							name = id
						}
					}
				})
			}
		}
	})
	return name
}

// each calls f with all objects of a pattern.
func each(v any, f func(m map[string]any)) {
	switch v := v.(type) {
	case map[string]any:
		f(v)
		for _, x := range v {
			each(x, f)
		}
	case []any:
		for _, x := range v {
			each(x, f)
		}
	}
}

// captured returns the text of a frame that a pattern remembers under a name.
func captured(pattern any, x *sound, s *Step, name string) string {
	got, _ := x.said(s)
	var find func(pattern, got any) string
	find = func(pattern, got any) string {
		p, ok := pattern.(map[string]any)
		if !ok || name == "" {
			return ""
		}
		if p["$cap"] == name {
			text, _ := got.(string)
			return text
		}
		g, _ := got.(map[string]any)
		for key, sub := range p {
			if text := find(sub, g[key]); text != "" {
				return text
			}
		}
		return ""
	}
	return find(pattern, got)
}

// outermost reports whether few ids sort above or below one: a next one might never be drawn.
func outermost(id string) bool { return id != "" && (id < "B" || id > "t") }

// hear waits for the frame that a step wants. What comes instead is compared with it.
func (t *trial) hear(ctx context.Context, e *ear, s *Step) {
	if e = t.drawn(ctx, e, s); e == nil {
		return
	}
	kind := t.habits.Frame(resolve(s.pattern(), t.vars)).Kind
	within := s.Within.or(patience)
	if t.rare[kind] {
		within = min(within, second)
	}
	begin, seen, near := time.Now(), 0, -1
	for ctx.Err() == nil {
		if i := t.search(e, s, seen); i >= 0 {
			t.got(e, s, i)
			return
		}
		if t.merged(e, s) {
			t.find(s, Finding{Kind: Absent, Frame: t.called(s), Want: show(s.pattern()), Got: "the next one makes up for it", Minor: true})
			return
		}
		if seen != len(e.waiting) || near < 0 {
			near = t.likely(e, s)
		}
		seen = len(e.waiting)
		wait := within - time.Since(begin)
		if near >= 0 { // the right one may still come
			wait = min(wait, second-time.Since(begin))
		}
		if wait <= 0 || e.over {
			break
		}
		t.listen(ctx, wait, func() bool { return len(e.waiting) != seen || e.over })
	}
	if near >= 0 {
		t.got(e, s, near)
		return
	}
	t.rare[kind] = true
	t.lacks(e, s, within)
}

// lacks reports a frame that did not come. It may still do so.
func (t *trial) lacks(e *ear, s *Step, within time.Duration) {
	got := fmt.Sprintf("nothing within %s", within)
	if e.over {
		code, reason := e.c.closeCode()
		got = fmt.Sprintf("the connection was closed, code %d %q", code, reason)
	}
	e.owed = append(e.owed, owed{s, len(t.report.Findings), time.Now()})
	t.find(s, Finding{Kind: Absent, Frame: t.called(s), Want: show(s.pattern()), Got: got})
}

// ranks reports whether a pattern wants an id to sort above or below others.
func ranks(v any) bool {
	m, ok := v.(map[string]any)
	if !ok {
		return false
	}
	if m["$above"] != nil || m["$below"] != nil {
		return true
	}
	for _, x := range m {
		if ranks(x) {
			return true
		}
	}
	return false
}

// merged reports whether a state that a step wants was skipped: a later one is here already.
func (t *trial) merged(e *ear, s *Step) bool {
	state := t.habits.Frame(resolve(s.pattern(), t.vars)).State
	if state == "" || len(e.waiting) == 0 {
		return false
	}
	steps := t.script.Steps[min(t.at+1, len(t.script.Steps)):]
	for i := range steps[:min(ahead, len(steps))] {
		later := &steps[i]
		if later.Who != e.who || later.kind() != "hear" || !later.Msg.Set {
			continue
		}
		if t.habits.Frame(resolve(later.Msg.V, t.vars)).State == state && t.search(e, later, 0) >= 0 {
			return true
		}
	}
	return false
}

// called is the name of the frame that a step wants.
func (t *trial) called(s *Step) string {
	f := t.habits.Frame(resolve(s.pattern(), t.vars))
	return (&sound{Frame: f, frame: frame{kind: frameKind(s)}}).name()
}

func frameKind(s *Step) int {
	if s.Binary != nil {
		return websocket.BinaryMessage
	}
	return websocket.TextMessage
}

// got gives a frame to the step that wants it, and says how it differs.
func (t *trial) got(e *ear, s *Step, i int) {
	x := e.waiting[i]
	e.waiting = slices.Delete(e.waiting, i, i+1)
	diffs := t.compare(s, x)
	if v, ok := x.said(s); ok && s.Binary == nil {
		diffs = adopt(s.pattern(), v, t.vars, x.at)
		t.report.keep(s, v)
	}
	x.line = s.Line
	if len(diffs) > 0 {
		kind, minor := sum(diffs)
		t.find(s, Finding{Kind: kind, Frame: x.name(), Differences: diffs, Minor: minor})
	}
	if !s.Free {
		t.order(e, s, x)
	}
}

// order looks whether a frame has come before one that it should have followed.
func (t *trial) order(e *ear, s *Step, x *sound) {
	before, minor := e.lines[x.Line], false
	if before == nil || before.n < x.n {
		// Frames that do not belong together have an order only if somebody has made sure of it.
		before, minor = e.last, s.T > 0 && t.script.Learned == 0 && !t.Strict
	}
	if before != nil && before.n > x.n {
		t.find(s, Finding{
			Kind: Reordered, Frame: x.name(), Minor: minor, Want: fmt.Sprintf("after %s of line %d", before.name(), before.line), Got: "before it",
		})
	}
	if l := e.lines[x.Line]; l == nil || l.n < x.n {
		e.lines[x.Line] = x
	}
	if e.last == nil || e.last.n < x.n {
		e.last = x
	}
}

// silence wants nothing to come.
func (t *trial) silence(ctx context.Context, e *ear, s *Step) {
	before := e.count
	t.listen(ctx, s.For.or(quiet), func() bool { return e.over })
	if e.over {
		code, reason := e.c.closeCode()
		t.find(s, Finding{Kind: Changed, Frame: "close", Want: "nothing", Got: fmt.Sprintf("the server closes, code %d %q", code, reason)})
	}
	e.waiting = slices.DeleteFunc(e.waiting, func(x *sound) bool {
		if x.n > before {
			t.find(s, Finding{Kind: Additional, Frame: x.name(), Want: "nothing", Got: x.String()})
		}
		return x.n > before
	})
}

// closed waits for the server to close the connection.
func (t *trial) closed(ctx context.Context, e *ear, s *Step) {
	t.listen(ctx, s.Within.or(patience), func() bool { return e.over })
	if !e.over {
		t.find(s, Finding{Kind: Absent, Frame: "close", Want: "the server closes the connection", Got: "it is open"})
		return
	}
	t.rest(e)
	t.settled(s, t.checkClose(e.c, s))
}

package transcript

import (
	"time"

	"github.com/gorilla/websocket"

	"dragoman/e2e/transcript/habits"
)

// maxWaiting bounds the frames of a connection that no step has asked for. The oldest
// are listed and forgotten.
const maxWaiting = 1000

// ear is what is heard on one connection while a script is tried.
type ear struct {
	who     string
	c       *conn
	over    bool // reading has ended
	count   int
	waiting []*sound // heard, and not asked for yet
	last    *sound   // of those that a step has got, the one that came last
	lines   map[string]*sound
	owed    []owed
	deaf    []any  // patterns of what does not matter
	replies []Step // what is answered to what
	dialled *Step
	spoke   bool // the client has said something
	noPongs bool // the server does not answer pings
}

// sound is one frame that was heard.
type sound struct {
	frame
	habits.Frame
	n     int // it was the nth of its connection
	line  int // of the step that has got it
	value any // decoded
	bad   error
	idle  bool // it matters only if a step asks for it
}

// owed is a step that nothing came for in time.
type owed struct {
	step    *Step
	finding int // in the report
	since   time.Time
}

// name returns what to call a frame.
func (x *sound) name() string {
	switch {
	case x.Name != "":
		return x.Name
	case x.kind == websocket.BinaryMessage:
		return "a binary frame"
	}
	return "a frame"
}

// pattern returns what a step wants to hear, as messages are compared.
func (s *Step) pattern() any {
	switch {
	case s.Text.Set:
		return s.Text.V
	case s.Binary != nil:
		return string(s.Binary)
	}
	return s.Msg.V
}

// said returns what is compared with the pattern of a step; ok is false if the frame is of
// another sort altogether.
func (x *sound) said(s *Step) (v any, ok bool) {
	switch {
	case s.Text.Set:
		return string(x.data), x.kind == websocket.TextMessage
	case s.Binary != nil:
		return string(x.data), x.kind == websocket.BinaryMessage
	}
	return x.value, x.bad == nil
}

// compare returns how a frame differs from what a step wants. Nothing is remembered.
func (t *trial) compare(s *Step, x *sound) []Difference {
	v, ok := x.said(s)
	switch {
	case !ok:
		return []Difference{{Path: "$", Want: show(s.pattern()), Got: x.String(), Kind: Changed}}
	case s.Binary != nil:
		if v != s.pattern() {
			return []Difference{{Path: "$", Want: frame{kind: websocket.BinaryMessage, data: s.Binary}.String(), Got: x.String(), Kind: Changed}}
		}
		return nil
	}
	return suits(s.pattern(), v, t.vars, x.at)
}

// major reports whether differences are more than members that nobody has asked for.
func major(diffs []Difference) bool {
	_, minor := sum(diffs)
	return len(diffs) > 0 && !minor
}

// search returns the first frame, of those from a place on, that a step wants.
func (t *trial) search(e *ear, s *Step, from int) int {
	spare := -1
	for i := max(from, 0); i < len(e.waiting); i++ {
		switch diffs := t.compare(s, e.waiting[i]); {
		case len(diffs) == 0:
			return i
		case spare < 0 && !major(diffs):
			spare = i // it has more members, and will do if there is none without
		}
	}
	return spare
}

// likely returns the frame that was probably meant where nothing is as wanted: of the same
// kind, with the fewest differences, and not what a later step waits for.
func (t *trial) likely(e *ear, s *Step) int {
	best, fewest := -1, maxDiffs+1
	want := t.habits.Frame(resolve(s.pattern(), t.vars)).Kind
	for i, x := range e.waiting {
		if _, ok := x.said(s); !ok || x.Kind != want {
			continue
		}
		if n := len(t.compare(s, x)); n < fewest && !t.wanted(e, x) {
			best, fewest = i, n
		}
	}
	return best
}

// ahead is how many of the steps to come are looked at for a frame.
const ahead = 100

// wanted reports whether a later step wants a frame.
func (t *trial) wanted(e *ear, x *sound) bool {
	steps := t.script.Steps[min(t.at+1, len(t.script.Steps)):]
	for i := range steps[:min(ahead, len(steps))] {
		s := &steps[i]
		if s.Who != e.who || s.kind() != "hear" {
			continue
		}
		for _, one := range s.each() {
			if !major(t.compare(&one, x)) {
				return true
			}
		}
	}
	return false
}

// each returns a step for every frame that is wanted in any order, or the step.
func (s *Step) each() []Step {
	if s.AnyOrder == nil {
		return []Step{*s}
	}
	all := make([]Step, len(s.AnyOrder))
	for i, v := range s.AnyOrder {
		all[i] = *s
		all[i].AnyOrder, all[i].Msg, all[i].Free = nil, v, true
	}
	return all
}

// resolve puts into a pattern what is remembered, as far as it is.
func resolve(v any, known vars) any {
	if p, ok := special(v); ok {
		if name, ok := p["$ref"]; ok && len(p) == 1 {
			if value, err := known.get(plain(name)); err == nil {
				return value
			}
		}
		return v
	}
	switch v := v.(type) {
	case string:
		if text, err := known.text(v); err == nil {
			return text
		}
	case map[string]any:
		out := make(map[string]any, len(v))
		for k, x := range v {
			out[k] = resolve(x, known)
		}
		return out
	}
	return v
}

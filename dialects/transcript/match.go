package transcript

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"
)

// Kind classifies how a server differs from a script.
type Kind string

// The kinds of differences.
const (
	Changed    Kind = "changed"
	Absent     Kind = "missing"
	Additional Kind = "additional"
	Reordered  Kind = "reordered" // arrived before a frame that it should have followed
	Late       Kind = "late"      // arrived after its step had timed out
)

// Difference is one position at which a value does not match its pattern.
type Difference struct {
	Path string `json:"path"` // like $.members[1].name
	Want string `json:"want"` // as JSON, or in words
	Got  string `json:"got"`
	Kind Kind   `json:"kind,omitempty"` // Changed, Absent or Additional
}

// NoValue represents a missing value.
type NoValue struct{}

// matching compares one value with one pattern. Values captured by $cap stay captured even if the value as a whole
// does not match.
type matching struct {
	vars    Vars
	now     time.Time
	diffs   []Difference
	tries   int      // remaining attempts for $unordered; bounds the running time
	undoLog []change // undo log of captures
	lenient bool     // undefined variables match anything
}

// change is the previous value of a variable.
type change struct {
	name  string
	value any
	had   bool
}

func (m *matching) set(name string, v any) {
	old, had := m.vars[name]
	m.undoLog = append(m.undoLog, change{name, old, had})
	m.vars[name] = v
}

// undo reverts captures until the undo log has length to.
func (m *matching) undo(to int) {
	for i := len(m.undoLog) - 1; i >= to; i-- {
		if c := m.undoLog[i]; c.had {
			m.vars[c.name] = c.value
		} else {
			delete(m.vars, c.name)
		}
	}
	m.undoLog = m.undoLog[:to]
}

// MaxDiffs is the maximum number of differences that one comparison returns.
const MaxDiffs = 20

const (
	maxTries = 20_000
	maxShown = 300 // bytes of a value in a difference
)

// Match returns how got differs from the pattern want.
func Match(want, got any, v Vars, now time.Time) []Difference {
	m := &matching{vars: v, now: now, tries: maxTries}
	m.value("$", want, got)
	return m.diffs
}

// MatchDryRun compares without capturing. Undefined variables match anything.
func MatchDryRun(want, got any, v Vars, now time.Time) []Difference {
	m := &matching{vars: v, now: now, tries: maxTries, lenient: true}
	m.value("$", want, got)
	m.undo(0)
	return m.diffs
}

// MatchAndBind compares, and binds each undefined variable to the value in its position.
func MatchAndBind(want, got any, v Vars, now time.Time) []Difference {
	m := &matching{vars: v, now: now, tries: maxTries, lenient: true}
	m.value("$", want, got)
	return m.diffs
}

func (m *matching) differ(path, want string, got any) {
	kind := Changed
	if _, ok := got.(NoValue); ok {
		kind = Absent
	}
	m.add(Difference{Path: path, Want: want, Got: Show(got), Kind: kind})
}

func (m *matching) add(d Difference) {
	if len(m.diffs) < MaxDiffs {
		m.diffs = append(m.diffs, d)
	}
}

// reportUndefined records an error about an undefined variable, unless those match anything.
func (m *matching) reportUndefined(path string, err error, got any) {
	if !m.lenient {
		m.differ(path, err.Error(), got)
	}
}

// Show formats a value for a message.
func Show(v any) string {
	if _, ok := v.(NoValue); ok {
		return "nothing"
	}
	b, err := EncodeJSON(v)
	if err != nil {
		return err.Error()
	}
	return Shorten(string(b))
}

// Shorten truncates a text for a message.
func Shorten(s string) string {
	if len(s) <= maxShown {
		return s
	}
	return fmt.Sprintf("%s… (%d bytes)", s[:maxShown], len(s))
}

func (m *matching) value(path string, want, got any) {
	if p, ok := AsMatcher(want); ok {
		m.pattern(path, p, got)
		return
	}
	if _, ok := got.(NoValue); ok {
		m.differ(path, Show(want), got)
		return
	}
	switch want := want.(type) {
	case map[string]any:
		m.object(path, want, got)
	case []any:
		m.array(path, want, got)
	case string:
		text, err := m.vars.Expand(want)
		if err != nil {
			m.reportUndefined(path, err, got)
		} else if !matchesText(text, got) {
			m.differ(path, Show(text), got)
		}
	case json.Number:
		if n, ok := got.(json.Number); !ok || !sameNumber(want, n) {
			m.differ(path, Show(want), got)
		}
	default: // bool, nil
		if got != want {
			m.differ(path, Show(want), got)
		}
	}
}

// sameNumber compares by value, and integers exactly.
func sameNumber(a, b json.Number) bool {
	if a == b {
		return true
	}
	x, errX := a.Int64()
	y, errY := b.Int64()
	if errX == nil && errY == nil {
		return x == y
	}
	f, errF := a.Float64()
	g, errG := b.Float64()
	return errF == nil && errG == nil && f == g
}

func (m *matching) object(path string, want map[string]any, got any) {
	have, ok := got.(map[string]any)
	if !ok {
		m.differ(path, "an object", got)
		return
	}
	named := map[string]bool{}
	for _, k := range slices.Sorted(maps.Keys(want)) {
		if k == "$rest" {
			continue
		}
		name, err := m.vars.Expand(k) // a key may be an ID
		if err != nil {
			m.reportUndefined(path+"."+k, err, got)
			return
		}
		named[name] = true
		g, ok := have[name]
		if !ok {
			g = NoValue{}
		}
		m.value(path+"."+k, want[k], g)
	}
	if want["$rest"] == true {
		return
	}
	for _, k := range slices.Sorted(maps.Keys(have)) {
		if !named[k] {
			m.add(Difference{Path: path + "." + k, Want: "nothing", Got: Show(have[k]), Kind: Additional})
		}
	}
}

func (m *matching) array(path string, want []any, got any) {
	have, ok := got.([]any)
	if !ok {
		m.differ(path, "an array", got)
		return
	}
	for i := range max(len(want), len(have)) {
		at := path + "[" + strconv.Itoa(i) + "]"
		switch {
		case i >= len(have):
			m.differ(at, Show(want[i]), NoValue{})
		case i >= len(want):
			m.differ(at, "nothing", have[i])
		default:
			m.value(at, want[i], have[i])
		}
	}
}

// unordered pairs every wanted item with a distinct received item.
func (m *matching) unordered(path string, want []any, got any, rest bool) {
	have, ok := got.([]any)
	if !ok {
		m.differ(path, "an array", got)
		return
	}
	if len(have) < len(want) || len(have) > len(want) && !rest {
		m.differ(path, fmt.Sprintf("%d items in any order: %s", len(want), Show(want)), got)
		return
	}
	if m.pair(path, want, have, make([]bool, len(have))) {
		return
	}
	// No complete pairing exists. Report the items that match nothing, or else the whole array.
	alone := false
	for i, w := range want {
		could := func(g any) bool {
			before := len(m.undoLog)
			defer func() { m.undo(before) }()
			return m.fits(path, w, g)
		}
		if !slices.ContainsFunc(have, could) {
			alone = true
			m.differ(fmt.Sprintf("%s{%d}", path, i), Show(w), got)
		}
	}
	if !alone {
		m.differ(path, "in any order: "+Show(want), got)
	}
}

// fits reports whether a pattern matches. Captures are kept only if it does.
func (m *matching) fits(path string, want, got any) bool {
	if m.tries == 0 {
		return false
	}
	m.tries--
	diffs, before := m.diffs, len(m.undoLog)
	m.diffs = nil
	m.value(path, want, got)
	ok := len(m.diffs) == 0
	m.diffs = diffs
	if !ok {
		m.undo(before)
	}
	return ok
}

func (m *matching) pair(path string, want, have []any, used []bool) bool {
	if len(want) == 0 {
		return true
	}
	for i, g := range have {
		before := len(m.undoLog)
		if used[i] || !m.fits(path, want[0], g) {
			continue
		}
		used[i] = true
		if m.pair(path, want[1:], have, used) {
			return true
		}
		used[i] = false
		m.undo(before)
	}
	return false
}

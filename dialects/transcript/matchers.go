package transcript

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"
	"time"
)

// A matcher implements one $… key of a pattern.
type matcher struct {
	check func(arg any) error
	match func(m *matching, path string, arg, got any)
}

func matchers() map[string]matcher {
	return map[string]matcher{
		"$above":     {isArray, (*matching).above},
		"$any":       {isTrue, (*matching).any},
		"$absent":    {isTrue, (*matching).absent},
		"$maybe":     {checkPattern, (*matching).maybe},
		"$below":     {isArray, (*matching).below},
		"$cap":       {isText, (*matching).capture},
		"$ref":       {isText, (*matching).compare},
		"$re":        {isRegexp, (*matching).regexp},
		"$num":       {isRange, (*matching).number},
		"$time":      {isDuration, (*matching).time},
		"$json":      {checkPattern, (*matching).json},
		"$sdp":       {isObject, (*matching).sdp},
		"$notice":    {isText, (*matching).notice},
		"$votes":     {isNumber, (*matching).votes},
		"$unordered": {isArray, nil}, // handled in pattern, together with its $rest
	}
}

func matcherNames() []string { return slices.Sorted(maps.Keys(matchers())) }

func (m *matching) pattern(path string, p map[string]any, got any) {
	before := len(m.diffs)
	all := matchers()
	// $cap comes last, so that a value that does not match is not captured.
	for _, k := range slices.Sorted(maps.Keys(p)) {
		switch k {
		case "$cap", "$rest":
		case "$unordered":
			items, _ := p[k].([]any)
			m.unordered(path, items, got, p["$rest"] == true)
		default:
			all[k].match(m, path, p[k], got)
		}
	}
	if name, ok := p["$cap"]; ok && len(m.diffs) == before {
		m.capture(path, name, got)
	}
}

func (m *matching) any(path string, _, got any) {
	if _, ok := got.(NoValue); ok {
		m.differ(path, "anything", got)
	}
}

func (m *matching) absent(path string, _, got any) {
	if _, ok := got.(NoValue); !ok {
		m.differ(path, "nothing", got)
	}
}

// above requires a string that sorts after the named variables. Undefined variables are skipped.
func (m *matching) above(path string, arg, got any) { m.sorted(path, arg, got, 1, "above") }

func (m *matching) below(path string, arg, got any) { m.sorted(path, arg, got, -1, "below") }

func (m *matching) sorted(path string, arg, got any, want int, word string) {
	names, _ := arg.([]any)
	for _, name := range names {
		other, err := m.vars.Get(Stringify(name))
		if _, missing := got.(NoValue); missing || err == nil && strings.Compare(Stringify(got), Stringify(other)) != want {
			m.differ(path, fmt.Sprintf("a string that sorts %s %s, which is %s", word, Stringify(name), Show(other)), got)
			return
		}
	}
}

func (m *matching) maybe(path string, arg, got any) {
	if _, ok := got.(NoValue); !ok {
		m.value(path, arg, got)
	}
}

func (m *matching) capture(path string, arg, got any) {
	if _, ok := got.(NoValue); ok {
		m.differ(path, "any value, to capture as "+Stringify(arg), got)
		return
	}
	m.set(Stringify(arg), got)
}

func (m *matching) compare(path string, arg, got any) {
	want, err := m.vars.Get(Stringify(arg))
	if err != nil {
		if _, ok := got.(NoValue); m.lenient && !ok {
			m.set(Stringify(arg), got)
			return
		}
		m.differ(path, err.Error(), got)
		return
	}
	if !Equal(want, got) {
		m.differ(path, fmt.Sprintf("%s, which is %s", Stringify(arg), Show(want)), got)
	}
}

// Equal reports whether two JSON values are equal. Numbers are compared by value.
func Equal(a, b any) bool {
	switch a := a.(type) {
	case json.Number:
		n, ok := b.(json.Number)
		return ok && sameNumber(a, n)
	case []any:
		l, ok := b.([]any)
		return ok && slices.EqualFunc(a, l, Equal)
	case map[string]any:
		m, ok := b.(map[string]any)
		return ok && maps.EqualFunc(a, m, Equal)
	}
	return a == b
}

func (m *matching) regexp(path string, arg, got any) {
	expr, err := m.vars.Expand(Stringify(arg))
	if err != nil {
		m.reportUndefined(path, err, got)
		return
	}
	re, err := compile(expr)
	if err != nil {
		m.differ(path, err.Error(), got)
		return
	}
	var found []string
	switch got.(type) {
	case string, json.Number:
		found = re.FindStringSubmatch(Stringify(got))
	}
	if found == nil {
		m.differ(path, "a string matching "+expr, got)
		return
	}
	for i, name := range re.SubexpNames() {
		if name != "" {
			m.set(name, found[i])
		}
	}
}

func compile(expr string) (*regexp.Regexp, error) { return regexp.Compile(`\A(?:` + expr + `)\z`) }

func (m *matching) number(path string, arg, got any) {
	low, high, err := numRange(arg)
	n, ok := got.(json.Number)
	if f, parseErr := n.Float64(); err != nil || !ok || parseErr != nil || f < low || f > high {
		m.differ(path, "a number in "+Show(arg), got)
	}
}

func numRange(arg any) (low, high float64, err error) {
	ends, ok := arg.([]any)
	if !ok || len(ends) != 2 {
		return 0, 0, errors.New("$num wants [lowest, highest]")
	}
	low, high = math.Inf(-1), math.Inf(1)
	for i, end := range []*float64{&low, &high} {
		switch n := ends[i].(type) {
		case nil:
		case json.Number:
			if *end, err = n.Float64(); err != nil {
				return 0, 0, err
			}
		default:
			return 0, 0, errors.New("$num wants numbers")
		}
	}
	return low, high, nil
}

func (m *matching) time(path string, arg, got any) {
	near, err := time.ParseDuration(Stringify(arg))
	at, ok := ParseTimestamp(got)
	if err != nil || !ok || at.Sub(m.now).Abs() > near {
		m.differ(path, fmt.Sprintf("a time within %s of %s", Stringify(arg), m.now.Format(time.RFC3339Nano)), got)
	}
}

// ParseTimestamp reads an RFC 3339 time or a Unix time. The magnitude distinguishes seconds from milliseconds.
func ParseTimestamp(v any) (time.Time, bool) {
	if s, ok := v.(string); ok {
		at, err := time.Parse(time.RFC3339, s)
		return at, err == nil
	}
	n, ok := v.(json.Number)
	if !ok {
		return time.Time{}, false
	}
	f, err := n.Float64()
	if err != nil || math.Abs(f) > 1e15 {
		return time.Time{}, false
	}
	if math.Abs(f) < 1e11 {
		f *= 1000
	}
	return time.UnixMilli(int64(f)), true
}

func (m *matching) json(path string, arg, got any) {
	text, _ := got.(string) // "" is not JSON
	v, err := DecodeJSON([]byte(text))
	if err != nil {
		m.differ(path, "a string containing JSON", got)
		return
	}
	m.value(path+"($json)", arg, v)
}

func (m *matching) sdp(path string, arg, got any) {
	text, ok := got.(string)
	if !ok {
		m.differ(path, "SDP", got)
		return
	}
	meaning, err := Meaning(text)
	if err != nil {
		m.differ(path, "valid SDP ("+err.Error()+")", got)
		return
	}
	want, _ := arg.(map[string]any)
	want = maps.Clone(want)
	want["$rest"] = true
	m.object(path+"($sdp)", want, meaning)
}

// MatcherOf returns the matcher {name: arg}.
func MatcherOf(name string, arg any) map[string]any { return map[string]any{name: arg} }

// TimePattern returns a $time matcher if v is a timestamp within an hour of now, and nil otherwise.
func TimePattern(v any, now time.Time) any {
	if at, ok := ParseTimestamp(v); ok && at.Sub(now).Abs() < time.Hour {
		return MatcherOf("$time", "1m")
	}
	return nil
}

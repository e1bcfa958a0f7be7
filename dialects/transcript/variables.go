package transcript

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// Role is what a step does with a variable.
type Role int

// The roles of a variable.
const (
	Used     Role = iota // by $ref, by a placeholder, or as the offer that a $sdp answers
	Ranked               // by $above or $below, which skip an undefined variable
	Declared             // by "as"
	Captured             // by $cap
	Grouped              // captured by a named group of $re; it cannot be renamed
)

// Defines reports whether the variable gets a value.
func (r Role) Defines() bool { return r >= Declared }

// IsPredefined reports whether a replay sets a variable without a step.
func IsPredefined(name string) bool { return name == "server" || name == "spreed_room" }

var (
	numbered   = regexp.MustCompile(`^[a-z]+[0-9]+$`)
	expansion  = regexp.MustCompile(`\$\$\{|\$\{[^}]*\}`)
	namedGroup = regexp.MustCompile(`\(\?P?<(\w+)>`)

	credentialName = regexp.MustCompile(`pass|pin|secret|invit|token`)
)

// IsNumbered reports whether a variable has a name such as id3, which the recorder derives from a JSON key.
func IsNumbered(name string) bool { return numbered.MatchString(name) }

// StemOf returns the name of a numbered variable without the number.
func StemOf(name string) string { return strings.TrimRight(name, "0123456789") }

// IsCredential reports whether the value of a secret's variable grants access. A site's other cookies and headers may be
// ordinary words.
func IsCredential(variable, value string) bool {
	return LooksRandom(value) || credentialName.MatchString(variable)
}

// ForEachVariable calls f for each occurrence of a variable, without an encoding such as "path:".
func (s *Step) ForEachVariable(f func(name string, role Role)) {
	s.WithVariables(func(name string, role Role) string {
		f(name, role)
		return name
	})
}

// WithVariables returns a copy of the step in which each variable has the name that rename returns.
func (s *Step) WithVariables(rename func(name string, role Role) string) Step {
	out, r := *s, renamer(rename)
	out.Path, out.Receives = r.text(s.Path), r.text(s.Receives)
	out.Query, out.Headers, out.Subprotocols = mapValues(s.Query, r.text), mapValues(s.Headers, r.text), mapItems(s.Subprotocols, r.text)
	out.editPatterns(r.value)
	out.Body.V = r.value(s.Body.V)
	if !s.expectsPayload() {
		out.Msg.V, out.Text.V = r.value(s.Msg.V), r.value(s.Text.V)
	}
	if s.As != "" {
		out.As = r(s.As, Declared)
	}
	return out
}

// expectsPayload reports whether Msg and Text are patterns.
func (s *Step) expectsPayload() bool { return s.Dir == "<" || s.Do == "ignore" }

// editPatterns replaces the values that are compared with the server's. It does not modify what a copy of the step shares.
func (s *Step) editPatterns(edit func(pattern any) any) {
	editValue := func(v Value) Value { return Value{v.Set, edit(v.V)} }
	if s.expectsPayload() {
		s.Msg, s.Text = editValue(s.Msg), editValue(s.Text)
	}
	s.To, s.Reason, s.AnyOrder = editValue(s.To), editValue(s.Reason), mapItems(s.AnyOrder, editValue)
	if s.Expect != nil {
		e := *s.Expect
		e.Headers, e.Body, e.Text = mapValues(e.Headers, editValue), editValue(e.Body), editValue(e.Text)
		s.Expect = &e
	}
}

func mapItems[T any](items []T, f func(T) T) []T {
	out := slices.Clone(items)
	for i, item := range items {
		out[i] = f(item)
	}
	return out
}

// mapValues calls f in the order of the keys, which is the order of matching.
func mapValues[T any](m map[string]T, f func(T) T) map[string]T {
	out := maps.Clone(m)
	for _, key := range slices.Sorted(maps.Keys(m)) {
		out[key] = f(m[key])
	}
	return out
}

type renamer func(name string, role Role) string

func (r renamer) value(v any) any {
	switch v := v.(type) {
	case string:
		return r.text(v)
	case []any:
		return mapItems(v, r.value)
	case map[string]any:
		out := make(map[string]any, len(v))
		for _, key := range slices.Sorted(maps.Keys(v)) {
			out[r.text(key)] = r.member(key, v[key])
		}
		return out
	}
	return v
}

func (r renamer) member(key string, v any) any {
	text, isText := v.(string)
	switch {
	case key == "$cap" && isText:
		return r(text, Captured)
	case key == "$ref" && isText:
		return r.encoded(text)
	case key == "$re":
		for _, group := range namedGroup.FindAllStringSubmatch(text, -1) {
			r(group[1], Grouped)
		}
	case key == "$above", key == "$below":
		names, _ := v.([]any)
		return mapItems(names, func(name any) any { return r(Stringify(name), Ranked) })
	}
	v = r.value(v)
	if wish, _ := v.(map[string]any); key == "$sdp" && wish["of"] != nil {
		wish["of"] = r.encoded(Stringify(wish["of"]))
	}
	return v
}

func (r renamer) text(s string) string {
	if !strings.Contains(s, "${") {
		return s
	}
	return expansion.ReplaceAllStringFunc(s, func(found string) string {
		if found == "$${" {
			return found
		}
		return "${" + r.encoded(found[2:len(found)-1]) + "}"
	})
}

// encoded renames the variables in the argument of Vars.Get.
func (r renamer) encoded(name string) string {
	switch how, rest, ok := strings.Cut(name, ":"); {
	case name == "":
		return ""
	case !ok || !slices.Contains(Encodings(), how):
		return r(name, Used)
	case how == "base64" && !strings.HasPrefix(rest, "base64:"):
		return how + ":" + strings.Join(mapItems(strings.Split(rest, ":"), r.encoded), ":")
	default:
		return how + ":" + r.encoded(rest)
	}
}

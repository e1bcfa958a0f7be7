package listing

import (
	"cmp"
	"regexp"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
)

// A variableTable holds the texts that replace variables.
type variableTable map[string]string

// placeholder matches ${x}, and the escape for a literal ${.
var placeholder = regexp.MustCompile(`\$\$\{|\$\{[^}]*\}`)

// expand replaces the variables of a string that have names. An encoding is not applied.
func (t variableTable) expand(text string) string {
	if !strings.Contains(text, "${") {
		return text
	}
	return placeholder.ReplaceAllStringFunc(text, func(p string) string {
		if p == "$${" {
			return "${"
		}
		return t.lookUp(p[2 : len(p)-1])
	})
}

// lookUp returns the name for a variable, or else its placeholder.
func (t variableTable) lookUp(variable string) string {
	encoding, inner, _ := strings.Cut(variable, ":")
	name, ok := t[variable]
	if !ok && (encoding == "path" || encoding == "k3k_room") {
		name, ok = t[inner]
	}
	if !ok {
		return "${" + variable + "}"
	}
	return name
}

// resolve returns a copy of a pattern in which variables are strings.
func (t variableTable) resolve(pattern any) any {
	switch v := pattern.(type) {
	case string:
		return t.expand(v)
	case []any:
		out := make([]any, len(v))
		for i := range v {
			out[i] = t.resolve(v[i])
		}
		return out
	case map[string]any:
		return t.resolveObject(v)
	}
	return pattern
}

func (t variableTable) resolveObject(m map[string]any) any {
	if variable := variableOf(m); variable != "" && m["$sdp"] == nil {
		return t.lookUp(variable)
	}
	if inner, ok := m["$unordered"]; ok {
		return t.resolve(inner)
	}
	out := make(map[string]any, len(m))
	for key, v := range m {
		if key != "$rest" {
			out[t.expand(key)] = t.resolve(v)
		}
	}
	return out
}

// variableOf returns the variable that a matcher captures or refers to. For another value it returns the value's text.
func variableOf(pattern any) string {
	return cmp.Or(lkview.Text(pattern, "$ref"), lkview.Text(pattern, "$cap"), transcript.KeyOf(pattern))
}

package transcript

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"dragoman/dialects/transcript/quirks"
)

// maxFill is the maximum length in bytes of a $fill string.
const maxFill = 16 << 20

// DecodeJSON returns a JSON value whose numbers are json.Number.
func DecodeJSON(data []byte) (any, error) {
	var v any
	if err := decodeStrict(data, &v); err != nil {
		return nil, err
	}
	return v, nil
}

// EncodeJSON returns the JSON text of a value, without escapes for HTML.
func EncodeJSON(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}

// AsMatcher returns v if it is a matcher: a non-empty object whose keys all start with $, other than a lone $rest.
func AsMatcher(v any) (map[string]any, bool) {
	m, ok := v.(map[string]any)
	if !ok || len(m) == 0 {
		return nil, false
	}
	for k := range m {
		if !strings.HasPrefix(k, "$") || strings.HasPrefix(k, "${") { // "${" starts a placeholder
			return nil, false
		}
	}
	_, rest := m["$rest"]
	return m, !rest || len(m) > 1
}

// Vars holds a script's variables.
type Vars map[string]any

// Expand replaces every ${x} in a string.
func (v Vars) Expand(s string) (string, error) {
	var b strings.Builder
	for {
		at := strings.Index(s, "${")
		if at < 0 {
			b.WriteString(s)
			return b.String(), nil
		}
		if at > 0 && s[at-1] == '$' {
			b.WriteString(s[:at-1])
			b.WriteString("${")
			s = s[at+2:]
			continue
		}
		b.WriteString(s[:at])
		name, tail, ok := strings.Cut(s[at+2:], "}")
		if !ok {
			return "", fmt.Errorf("placeholder %q has no closing brace", s[at:])
		}
		value, err := v.Get(name)
		if err != nil {
			return "", err
		}
		b.WriteString(Stringify(value))
		s = tail
	}
}

// ErrUndefined is wrapped by the error for a variable that has no value.
var ErrUndefined = errors.New("undefined variable")

// Encodings lists the prefixes that Get accepts.
func Encodings() []string { return []string{"base64", "k3k_invite", "k3k_room", "path"} }

// Get returns a variable's value. A prefix selects an encoding: "path:room" escapes it as a path segment, and
// "base64:user:password" encodes both values joined by a colon, as logins do.
func (v Vars) Get(name string) (any, error) {
	if value, ok := v[name]; ok {
		return value, nil
	}
	how, rest, _ := strings.Cut(name, ":")
	switch how {
	case "path":
		value, err := v.Get(rest)
		return url.PathEscape(Stringify(value)), err
	case "k3k_room", "k3k_invite":
		value, err := v.Get(rest)
		return quirks.K3KID(strings.TrimPrefix(how, "k3k_"), Stringify(value)), err
	case "base64":
		text, err := v.joined(rest)
		return base64.StdEncoding.EncodeToString([]byte(text)), err
	}
	return nil, fmt.Errorf("%w %q", ErrUndefined, name)
}

// joined returns the values of colon-separated variables, joined by colons. An empty name gives an empty value.
func (v Vars) joined(names string) (string, error) {
	if strings.HasPrefix(names, "base64:") {
		value, err := v.Get(names)
		return Stringify(value), err
	}
	parts := strings.Split(names, ":")
	for i, name := range parts {
		if name == "" {
			continue
		}
		value, err := v.Get(name)
		if err != nil {
			return "", err
		}
		parts[i] = Stringify(value)
	}
	return strings.Join(parts, ":"), nil
}

// Stringify formats a value for insertion into a string.
func Stringify(v any) string {
	switch v := v.(type) {
	case string:
		return v
	case json.Number:
		return v.String()
	}
	b, err := EncodeJSON(v)
	if err != nil {
		return err.Error()
	}
	return string(b)
}

func fillSize(arg any) (int, error) {
	n, ok := arg.(json.Number)
	if !ok {
		return 0, errors.New("$fill wants a number of bytes")
	}
	size, err := n.Int64()
	if err != nil || size < 0 || size > maxFill {
		return 0, fmt.Errorf("$fill wants 0 to %d bytes", maxFill)
	}
	return int(size), nil
}

// Render expands the placeholders and $… keys of a message to send. makeSDP creates the value of each $sdp.
func (v Vars) Render(msg any, makeSDP func(Wish) (string, error)) (any, error) {
	return renderer{v, makeSDP}.render(msg)
}

type renderer struct {
	vars    Vars
	makeSDP func(Wish) (string, error)
}

// generate returns the value of a $… key. ok is false if the format does not define the key.
func (r renderer) generate(key string, arg any) (v any, ok bool, err error) {
	switch key {
	case "$ref":
		v, err = r.vars.Get(Stringify(arg))
		return v, true, err
	case "$fill":
		n, err := fillSize(arg)
		return strings.Repeat("x", n), true, err
	case "$json":
		if v, err = r.render(arg); err != nil {
			return nil, true, err
		}
		b, err := EncodeJSON(v)
		return string(b), true, err
	case "$sdp":
		w, err := wishOf(arg)
		if err == nil {
			v, err = r.makeSDP(w)
		}
		return v, true, err
	case "$form":
		v, err = r.render(arg)
		fields, _ := v.(map[string]any)
		form := url.Values{}
		for k, x := range fields {
			form.Set(k, Stringify(x))
		}
		return form.Encode(), true, err
	}
	return nil, false, nil
}

func (r renderer) render(v any) (any, error) {
	if m, ok := AsMatcher(v); ok && len(m) == 1 {
		for k, arg := range m {
			if made, ok, err := r.generate(k, arg); ok {
				return made, err
			}
		}
	}
	switch v := v.(type) {
	case string:
		return r.vars.Expand(v)
	case []any:
		out := make([]any, len(v))
		for i, x := range v {
			y, err := r.render(x)
			if err != nil {
				return nil, err
			}
			out[i] = y
		}
		return out, nil
	case map[string]any:
		out := make(map[string]any, len(v))
		for k, x := range v {
			y, err := r.render(x)
			if err != nil {
				return nil, err
			}
			name, err := r.vars.Expand(k)
			if err != nil {
				return nil, err
			}
			out[name] = y
		}
		return out, nil
	}
	return v, nil
}

// checkSent rejects matchers in a message to send. Objects with unknown $ keys are allowed, because they may
// belong to the protocol.
func checkSent(v any) error {
	if m, ok := AsMatcher(v); ok && len(m) == 1 {
		for k, arg := range m {
			if ours, err := checkMade(k, arg); ours {
				return err
			}
		}
	}
	switch v := v.(type) {
	case []any:
		for _, x := range v {
			if err := checkSent(x); err != nil {
				return err
			}
		}
	case map[string]any:
		for k, x := range v {
			if err := checkSent(x); err != nil {
				return fmt.Errorf("%s: %w", k, err)
			}
		}
	}
	return nil
}

// checkMade validates an object with a single $ key in a message to send. It reports whether the transcript format
// defines the key.
func checkMade(k string, arg any) (ours bool, err error) {
	switch {
	case k == "$fill":
		_, err = fillSize(arg)
	case k == "$sdp":
		_, err = wishOf(arg)
	case k == "$form":
		if _, ok := arg.(map[string]any); !ok {
			return true, errors.New("$form wants an object")
		}
		err = checkSent(arg)
	case k == "$json":
		err = checkSent(arg)
	case k == "$ref":
	case slices.Contains(matcherNames(), k):
		err = fmt.Errorf("%s cannot be sent", k)
	default:
		return false, nil
	}
	return true, err
}

// KeyOf returns a map key for a string or number, and "" for any other value. Long strings are hashed.
func KeyOf(v any) string {
	const long = 64
	switch v := v.(type) {
	case string:
		if len(v) > long {
			sum := sha256.Sum256([]byte(v))
			return string(sum[:])
		}
		return v
	case json.Number:
		return "#" + v.String()
	}
	return ""
}

// ForEachObject calls f for every object in a pattern.
func ForEachObject(v any, f func(m map[string]any)) {
	switch v := v.(type) {
	case map[string]any:
		f(v)
		for _, x := range v {
			ForEachObject(x, f)
		}
	case []any:
		for _, x := range v {
			ForEachObject(x, f)
		}
	}
}

package transcript

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strings"
)

// maxFill is the maximum length in bytes of a $fill string.
const maxFill = 16 << 20

// decode returns a JSON value whose numbers are json.Number.
func decode(data []byte) (any, error) {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	var v any
	if err := d.Decode(&v); err != nil {
		return nil, err
	}
	if _, err := d.Token(); err != io.EOF {
		return nil, errors.New("unexpected text after the JSON value")
	}
	return v, nil
}

// encode returns the JSON text of a value, without escapes for HTML.
func encode(v any) ([]byte, error) {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		return nil, err
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n")), nil
}

// asMatcher returns v if it is a matcher: a non-empty object whose keys all start with $, other than a lone $rest.
func asMatcher(v any) (map[string]any, bool) {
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

// vars holds a script's variables.
type vars map[string]any

// expand replaces every ${x} in a string.
func (v vars) expand(s string) (string, error) {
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
		value, err := v.get(name)
		if err != nil {
			return "", err
		}
		b.WriteString(plain(value))
		s = tail
	}
}

var errUnknown = errors.New("undefined variable")

// get returns a variable's value. A prefix selects an encoding: "path:room" escapes it as a path segment, and
// "base64:user:password" encodes both values joined by a colon, as logins do.
func (v vars) get(name string) (any, error) {
	if value, ok := v[name]; ok {
		return value, nil
	}
	how, rest, _ := strings.Cut(name, ":")
	switch how {
	case "path":
		value, err := v.get(rest)
		return url.PathEscape(plain(value)), err
	case "base64":
		text, err := v.joined(rest)
		return base64.StdEncoding.EncodeToString([]byte(text)), err
	}
	return nil, fmt.Errorf("%w %q", errUnknown, name)
}

// joined returns the values of colon-separated variables, joined by colons. An empty name gives an empty value.
func (v vars) joined(names string) (string, error) {
	if strings.HasPrefix(names, "base64:") {
		value, err := v.get(names)
		return plain(value), err
	}
	parts := strings.Split(names, ":")
	for i, name := range parts {
		if name == "" {
			continue
		}
		value, err := v.get(name)
		if err != nil {
			return "", err
		}
		parts[i] = plain(value)
	}
	return strings.Join(parts, ":"), nil
}

// plain formats a value for insertion into a string.
func plain(v any) string {
	switch v := v.(type) {
	case string:
		return v
	case json.Number:
		return v.String()
	}
	b, err := encode(v)
	if err != nil {
		return err.Error()
	}
	return string(b)
}

// A maker generates the value of a $… key in a sent message.
type maker func(p *player, who string, arg any) (any, error)

func makers() map[string]maker {
	return map[string]maker{
		"$ref": func(p *player, _ string, arg any) (any, error) {
			return p.vars.get(plain(arg))
		},
		"$fill": func(_ *player, _ string, arg any) (any, error) {
			n, err := fillSize(arg)
			return strings.Repeat("x", n), err
		},
		"$json": func(p *player, who string, arg any) (any, error) {
			v, err := p.render(who, arg)
			if err != nil {
				return nil, err
			}
			b, err := encode(v)
			return string(b), err
		},
		"$sdp": (*player).makeSDP,
		"$form": func(p *player, who string, arg any) (any, error) {
			v, err := p.render(who, arg)
			fields, _ := v.(map[string]any)
			form := url.Values{}
			for k, x := range fields {
				form.Set(k, plain(x))
			}
			return form.Encode(), err
		},
	}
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

// render expands the placeholders and $… keys of a message to send.
func (p *player) render(who string, v any) (any, error) {
	if m, ok := asMatcher(v); ok && len(m) == 1 {
		for k, arg := range m {
			if make, ok := makers()[k]; ok {
				return make(p, who, arg)
			}
		}
	}
	switch v := v.(type) {
	case string:
		return p.vars.expand(v)
	case []any:
		out := make([]any, len(v))
		for i, x := range v {
			y, err := p.render(who, x)
			if err != nil {
				return nil, err
			}
			out[i] = y
		}
		return out, nil
	case map[string]any:
		out := make(map[string]any, len(v))
		for k, x := range v {
			y, err := p.render(who, x)
			if err != nil {
				return nil, err
			}
			name, err := p.vars.expand(k)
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
	if m, ok := asMatcher(v); ok && len(m) == 1 {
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
	_, made := makers()[k]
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
	case made:
	case slices.Contains(matcherNames(), k):
		err = fmt.Errorf("%s cannot be sent", k)
	default:
		return false, nil
	}
	return true, err
}

package nkmedia

import (
	"bytes"
	"encoding/json"
	"math"
	"slices"
	"strconv"
	"strings"
)

// fieldKind is the type of a command's field (PROTOCOL.md 3.6).
type fieldKind uint8

const (
	isText   fieldKind = iota
	isNumber           // at least min
	isFlag
	isWord   // one of words
	isObject // has the fields in sub; any content if sub is nil
	isAny
)

// field is one field of a command.
type field struct {
	name  string
	also  string // an alternative name that clients use
	kind  fieldKind
	must  bool
	min   int64
	max   int64 // largest number, or maximum length in bytes; 0 means no limit, or maxText for text
	words []string
	sub   []field
}

// maxText is the default limit of a text field, in bytes: about the size of a frame.
const maxText = 1 << 20

// values holds the parsed fields of a command. A value is a string, an int64, a bool, nested values, or a
// json.RawMessage for free-form content.
type values map[string]any

func (v values) text(name string) string { s, _ := v[name].(string); return s }
func (v values) number(name string) int  { n, _ := v[name].(int64); return int(n) }
func (v values) flag(name string) bool   { b, _ := v[name].(bool); return b }
func (v values) in(name string) values   { o, _ := v[name].(values); return o }
func (v values) has(name string) bool    { _, ok := v[name]; return ok }
func (v values) raw(name string) json.RawMessage {
	r, _ := v[name].(json.RawMessage)
	return r
}

// fieldParser parses the fields of a command. A field of the wrong type is reported before a missing one.
type fieldParser struct {
	wrong, missing *fault
	room           bool // the client uses the room_* field names of other versions instead of conf_*
}

// parse parses the data of a command. If rooms is set, errors use the room_* field names instead of conf_*.
func parse(data json.RawMessage, table []field, rooms bool) (v values, room bool, err error) {
	p := fieldParser{room: rooms}
	switch {
	case len(data) == 0 || string(compact(data)) == "[]":
		data = json.RawMessage("{}")
	case data[0] != '{':
		return nil, rooms, refuse(syntaxError, "data")
	}
	v = p.object(data, table, "")
	if p.wrong != nil {
		return nil, p.room, p.wrong
	}
	if p.missing != nil {
		return nil, p.room, p.missing
	}
	return v, p.room, nil
}

func compact(data json.RawMessage) []byte {
	if len(data) > 16 {
		return nil
	}
	var b bytes.Buffer
	if json.Compact(&b, data) != nil {
		return nil
	}
	return b.Bytes()
}

// object parses an object. prefix is its path in error texts, with a trailing dot.
func (p *fieldParser) object(data json.RawMessage, table []field, prefix string) values {
	var all map[string]json.RawMessage
	if json.Unmarshal(data, &all) != nil {
		return nil // unreachable: the data is a valid JSON object
	}
	v := values{}
	for _, f := range table {
		name, raw := p.lookup(all, f)
		if raw == nil || string(raw) == "null" {
			if f.must && p.missing == nil {
				p.missing = refuse(missingField, prefix+name)
			}
			continue
		}
		x, ok := p.value(raw, f, prefix+name+".")
		if !ok && p.wrong == nil {
			p.wrong = refuse(syntaxError, prefix+name)
		}
		v[f.name] = x
	}
	return v
}

// lookup finds a field by any of its names.
func (p *fieldParser) lookup(all map[string]json.RawMessage, f field) (name string, raw json.RawMessage) {
	if raw, ok := all[f.name]; ok {
		return f.name, raw
	}
	if other := strings.Replace(f.name, "conf_", "room_", 1); other != f.name || f.name == "create_conf" {
		if f.name == "create_conf" {
			other = "create_room"
		}
		if raw, ok := all[other]; ok {
			p.room = true
			return other, raw
		}
		if p.room {
			return other, nil
		}
	}
	if f.also != "" && all[f.also] != nil {
		return f.also, all[f.also]
	}
	return f.name, nil
}

func (p *fieldParser) value(raw json.RawMessage, f field, prefix string) (any, bool) {
	switch f.kind {
	case isText, isWord:
		s, ok := asText(raw)
		most := f.max
		if most == 0 {
			most = maxText
		}
		return s, ok && int64(len(s)) <= most && (f.kind == isText || slices.Contains(f.words, s))
	case isNumber:
		n, ok := asNumber(raw)
		return n, ok && n >= f.min && (f.max == 0 || n <= f.max)
	case isFlag:
		return asFlag(raw)
	case isObject:
		if raw[0] != '{' {
			return nil, false
		}
		if f.sub != nil {
			return p.object(raw, f.sub, prefix), true
		}
	}
	return raw, f.max == 0 || int64(len(raw)) <= f.max
}

// asText accepts a string, an integer or a boolean, and returns it as text.
func asText(raw json.RawMessage) (s string, ok bool) {
	switch {
	case raw[0] == '"':
		return s, json.Unmarshal(raw, &s) == nil
	case string(raw) == "true" || string(raw) == "false":
		return string(raw), true
	}
	_, err := strconv.ParseInt(string(raw), 10, 64)
	return string(raw), err == nil
}

// asNumber accepts a 32-bit integer, as a JSON number or as a decimal string.
func asNumber(raw json.RawMessage) (int64, bool) {
	s := string(raw)
	if raw[0] == '"' && json.Unmarshal(raw, &s) != nil {
		return 0, false
	}
	n, err := strconv.ParseInt(s, 10, 64)
	return n, err == nil && n >= math.MinInt32 && n <= math.MaxInt32
}

// asFlag accepts a boolean, the strings "true" and "false" in any case, and the numbers 0 and 1.
func asFlag(raw json.RawMessage) (on, ok bool) {
	s := string(raw)
	if raw[0] == '"' {
		if json.Unmarshal(raw, &s) != nil {
			return false, false
		}
		s = strings.ToLower(s)
		if s != "true" && s != "false" {
			return false, false
		}
	}
	switch s {
	case "true", "1":
		return true, true
	case "false", "0":
		return false, true
	}
	return false, false
}

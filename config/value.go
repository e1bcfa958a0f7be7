package config

import (
	"encoding"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"dragoman/bridge"
	"dragoman/config/textfile"
)

// Size is a number of bytes, such as 64KiB.
type Size = bridge.Size

var (
	durationType = reflect.TypeFor[time.Duration]()
	roleType     = reflect.TypeFor[bridge.Role]()
	secretType   = reflect.TypeFor[bridge.Secret]()
	textType     = reflect.TypeFor[encoding.TextUnmarshaler]()
)

// isText reports whether t implements encoding.TextUnmarshaler.
func isText(t reflect.Type) bool { return reflect.PointerTo(t).Implements(textType) }

// assign stores a value from a file, a variable or a flag in a scalar or a list of scalars. A string is parsed as
// the target type; numbers and booleans are not converted to each other.
func assign(to reflect.Value, from any) error {
	if from == nil {
		to.SetZero()
		return nil
	}
	text, textual := from.(string)
	switch {
	case to.Kind() == reflect.Slice:
		return assignList(to, from)
	case isText(to.Type()):
		if !textual {
			text = fmt.Sprint(from)
		}
		return to.Addr().Interface().(encoding.TextUnmarshaler).UnmarshalText([]byte(text))
	case to.Type() == durationType:
		return assignDuration(to, text, from)
	case to.Type() == roleType:
		return assignRole(to, fmt.Sprint(from))
	}
	switch to.Kind() {
	case reflect.String:
		return assignString(to, from)
	case reflect.Bool:
		return assignBool(to, from)
	default:
		return assignNumber(to, from)
	}
}

func assignDuration(to reflect.Value, text string, from any) error {
	if from == 0 || text == "0" {
		to.SetInt(0)
		return nil
	}
	if days, ok := strings.CutSuffix(text, "d"); ok {
		if n, err := strconv.ParseUint(days, 10, 16); err == nil {
			text = strconv.FormatUint(24*n, 10) + "h"
		}
	}
	d, err := time.ParseDuration(text)
	if err != nil {
		return fmt.Errorf("%q is not a duration: write 10s, 5m or 1h30m", fmt.Sprint(from))
	}
	to.SetInt(int64(d))
	return nil
}

func assignRole(to reflect.Value, name string) error {
	names := bridge.RoleNames()
	if i := slices.Index(names, name); i >= 0 {
		to.SetUint(uint64(i))
		return nil
	}
	return fmt.Errorf("%q is not one of %s%s", name, strings.Join(names[1:], ", "), textfile.DidYouMean(name, names[1:]))
}

func assignString(to reflect.Value, from any) error {
	switch from.(type) {
	case string, int, int64, uint64, float64:
		to.SetString(fmt.Sprint(from))
		return nil
	}
	return fmt.Errorf("%v is not a string: put it in quotes", from)
}

func assignBool(to reflect.Value, from any) error {
	switch v := from.(type) {
	case bool:
		to.SetBool(v)
		return nil
	case string:
		if b, err := strconv.ParseBool(v); err == nil {
			to.SetBool(b)
			return nil
		}
	}
	return fmt.Errorf("%q is neither true nor false", fmt.Sprint(from))
}

func assignNumber(to reflect.Value, from any) error {
	if _, ok := from.(bool); ok {
		return fmt.Errorf("%v is not a number", from)
	}
	text := strings.TrimSpace(fmt.Sprint(from))
	switch to.Kind() {
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		n, err := strconv.ParseInt(text, 10, to.Type().Bits())
		if err != nil {
			return fmt.Errorf("%q is not a whole number", text)
		}
		to.SetInt(n)
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		n, err := strconv.ParseUint(text, 10, to.Type().Bits())
		if err != nil {
			return fmt.Errorf("%q is not a non-negative whole number", text)
		}
		to.SetUint(n)
	case reflect.Float32, reflect.Float64:
		f, err := strconv.ParseFloat(text, to.Type().Bits())
		if err != nil || math.IsNaN(f) || math.IsInf(f, 0) {
			return fmt.Errorf("%q is not a number", text)
		}
		to.SetFloat(f)
	default:
		return fmt.Errorf("values of type %s cannot be configured", to.Type())
	}
	return nil
}

func assignList(to reflect.Value, from any) error {
	var items []any
	switch v := from.(type) {
	case []any:
		items = v
	case []string:
		for _, s := range v {
			items = append(items, s)
		}
	case string: // from the environment or a flag
		for s := range strings.SplitSeq(v, ",") {
			if s = strings.TrimSpace(s); s != "" {
				items = append(items, s)
			}
		}
	default:
		return fmt.Errorf("%v is not a list", from)
	}
	list := reflect.MakeSlice(to.Type(), len(items), len(items))
	for i, item := range items {
		if err := assign(list.Index(i), item); err != nil {
			return err
		}
	}
	to.Set(list)
	return nil
}

// plainValue is the inverse of assign: it returns the value as it is written in YAML and JSON. Secrets become
// "redacted".
func plainValue(v reflect.Value) any {
	switch {
	case v.Type() == durationType:
		return shortDuration(time.Duration(v.Int()))
	case v.Type() == roleType:
		return bridge.RoleNames()[v.Uint()]
	case v.Kind() == reflect.Slice:
		list := make([]any, v.Len())
		for i := range list {
			list[i] = plainValue(v.Index(i))
		}
		return list
	case v.Kind() == reflect.Struct && !isText(v.Type()):
		m := map[string]any{}
		for _, f := range fieldsOf(v) {
			m[f.name] = redactedValue(f)
		}
		return m
	}
	if m, ok := v.Interface().(encoding.TextMarshaler); ok {
		text, err := m.MarshalText()
		if err != nil {
			return err.Error()
		}
		return string(text)
	}
	switch v.Kind() {
	case reflect.String:
		return v.String()
	case reflect.Bool:
		return v.Bool()
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return int(v.Int())
	}
	return v.Interface()
}

// redactedValue is plainValue for a field. It also redacts fields whose name, rather than type, marks them as
// secret, and the credentials in URLs.
func redactedValue(f field) any {
	v := plainValue(f.value)
	if hasSecretName(f.name) {
		if list, ok := v.([]any); ok {
			for i := range list {
				list[i] = redacted
			}
		} else if v != "" {
			return redacted
		}
	}
	return redactURLs(f.name, v)
}

// shortDuration formats 30m instead of 30m0s.
func shortDuration(d time.Duration) string {
	s := d.String()
	if strings.HasSuffix(s, "m0s") {
		s = strings.TrimSuffix(s, "0s")
	}
	if strings.HasSuffix(s, "h0m") {
		s = strings.TrimSuffix(s, "0m")
	}
	return s
}

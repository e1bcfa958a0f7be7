package config

import (
	"reflect"
	"strings"
	"unicode"
)

// field is one configurable field of a struct.
type field struct {
	name  string // in snake_case
	value reflect.Value
}

// fieldsOf lists the configurable fields of a struct: the exported ones whose types a file can represent. It skips
// functions, channels, interfaces, maps and pointers, which packages have in their Config structs for other
// purposes. The fields of an embedded struct count as the struct's own.
func fieldsOf(s reflect.Value) []field {
	var out []field
	for i := range s.NumField() {
		f := s.Type().Field(i)
		name := f.Tag.Get("yaml")
		if name == "" {
			name = f.Tag.Get("mapstructure")
		}
		if name == "-" || !f.IsExported() || !configurable(f.Type) {
			continue
		}
		if f.Anonymous {
			out = append(out, fieldsOf(s.Field(i))...)
			continue
		}
		if name == "" {
			name = snakeCase(f.Name)
		}
		out = append(out, field{name: name, value: s.Field(i)})
	}
	return out
}

func configurable(t reflect.Type) bool {
	if isText(t) {
		return true
	}
	switch t.Kind() {
	case reflect.Slice:
		return configurable(t.Elem())
	case reflect.Struct:
		for field := range t.Fields() {
			if field.IsExported() && configurable(field.Type) {
				return true
			}
		}
		return false
	case reflect.Func, reflect.Chan, reflect.Interface, reflect.Map, reflect.Pointer,
		reflect.Array, reflect.Complex64, reflect.Complex128, reflect.Uintptr, reflect.UnsafePointer:
		return false
	}
	return true
}

// isSection reports whether t is a struct with keys, as opposed to a single value.
func isSection(t reflect.Type) bool { return t.Kind() == reflect.Struct && !isText(t) }

// isSections reports whether t is a list of sections.
func isSections(t reflect.Type) bool { return t.Kind() == reflect.Slice && isSection(t.Elem()) }

// leaf is one key that has a value.
type leaf struct {
	path  string
	value reflect.Value
}

// leaves lists the keys below a struct, in field order. A list of sections is one leaf, and can be set only in a
// file. The list of dialects is omitted, because each dialect is a section under its name.
func leaves(s reflect.Value, under string) []leaf {
	var out []leaf
	for _, f := range fieldsOf(s) {
		path := join(under, f.name)
		switch {
		case f.value.Type() == dialectsType:
		case isSection(f.value.Type()):
			out = append(out, leaves(f.value, path)...)
		default:
			out = append(out, leaf{path, f.value})
		}
	}
	return out
}

var dialectsType = reflect.TypeFor[[]Dialect]()

func join(under, name string) string {
	if under == "" {
		return name
	}
	return under + "." + name
}

var (
	toUnderscores = strings.NewReplacer(".", "_", "-", "_")
	toDashes      = strings.NewReplacer(".", "-", "_", "-")
)

// EnvName returns the environment variable of a key.
func EnvName(path string) string {
	return "DRAGOMAN_" + strings.ToUpper(toUnderscores.Replace(path))
}

// FlagName returns the flag of a key, without the leading dashes.
func FlagName(path string) string { return toDashes.Replace(path) }

// snakeCase converts a field name to a key name: TrustedProxies to trusted_proxies, PublicURL to public_url.
func snakeCase(name string) string {
	var b strings.Builder
	runes := []rune(name)
	for i, r := range runes {
		if i > 0 && unicode.IsUpper(r) &&
			(!unicode.IsUpper(runes[i-1]) || i+1 < len(runes) && unicode.IsLower(runes[i+1])) {
			b.WriteByte('_')
		}
		b.WriteRune(unicode.ToLower(r))
	}
	return b.String()
}

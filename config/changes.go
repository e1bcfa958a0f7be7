package config

import (
	"reflect"
	"slices"
	"strings"
)

// Changes lists the keys that differ between two configurations with the same dialects. A list counts as one key,
// except the list of dialects, in which each dialect is a section.
func Changes(was, is *Config) []string {
	out := diffKeys(reflect.ValueOf(was).Elem(), reflect.ValueOf(is).Elem(), "")
	for i := range min(len(was.Dialects), len(is.Dialects)) {
		a, b := &was.Dialects[i], &is.Dialects[i]
		path := join("dialects", a.Name)
		out = append(out, diffKeys(reflect.ValueOf(a).Elem(), reflect.ValueOf(b).Elem(), path)...)
		out = append(out, diffSettings(a.Settings, b.Settings, path)...)
	}
	return out
}

func diffKeys(was, is reflect.Value, path string) (keys []string) {
	a, b := leaves(was, path), leaves(is, path)
	for i, one := range a {
		if !reflect.DeepEqual(one.value.Interface(), b[i].value.Interface()) {
			keys = append(keys, one.path)
		}
	}
	return keys
}

// diffSettings compares a dialect's own sections, which contain only non-default values.
func diffSettings(was, is map[string]any, path string) (keys []string) {
	for _, m := range []map[string]any{was, is} {
		for key := range m {
			if at := join(path, key); !reflect.DeepEqual(was[key], is[key]) && !slices.Contains(keys, at) {
				keys = append(keys, at)
			}
		}
	}
	slices.Sort(keys)
	return keys
}

// Choices returns the allowed values of each flag that has a fixed set of them.
func Choices(sections []Section) map[string][]string {
	out := map[string][]string{}
	for _, k := range Keys(sections) {
		if list := choices()[k.Path]; len(list) > 0 && k.Flag != "" && !strings.Contains(k.Flag, "<") {
			out[strings.TrimPrefix(k.Flag, "--")] = list
		}
	}
	return out
}

package config

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"dragoman/bridge"
	"dragoman/config/textfile"
)

// Section returns a function that decodes a dialect's own section into a struct that holds its defaults. Unknown
// keys are errors.
func (c *Config) Section(name string) func(any) error {
	var settings map[string]any
	for _, d := range c.Dialects {
		if d.Name == name {
			settings = d.Settings
		}
	}
	return func(target any) error {
		v := reflect.ValueOf(target)
		if v.Kind() != reflect.Pointer || v.Elem().Kind() != reflect.Struct {
			return fmt.Errorf("cannot decode a configuration section into %T: expected a pointer to a struct", target)
		}
		var p Problems
		fillStruct(v.Elem(), settings, "dialects."+name, &p)
		return p.orNil()
	}
}

// fillStruct sets the fields of a struct from a map that is indexed by key name.
func fillStruct(to reflect.Value, from map[string]any, path string, p *Problems) {
	fields := fieldsOf(to)
	for _, key := range slices.Sorted(maps.Keys(from)) {
		at := join(path, key)
		if f, isFile := findField(fields, key); f == nil {
			p.addf(at, "unknown key%s", textfile.DidYouMean(key, namesOf(fields)))
		} else if isFile {
			p.add(at, assignSecretFile(f.value, fmt.Sprint(from[key])))
		} else {
			fillField(f.value, from[key], at, p)
		}
	}
}

func fillField(to reflect.Value, from any, path string, p *Problems) {
	switch {
	case from == nil:
		to.SetZero()
	case isSection(to.Type()):
		if m, ok := from.(map[string]any); ok {
			fillStruct(to, m, path, p)
		} else {
			p.addf(path, "must be a section with keys, not a single value")
		}
	case isSections(to.Type()):
		fillList(to, from, path, p)
	default:
		p.add(path, assign(to, canonicalChoice(path, from)))
	}
}

func fillList(to reflect.Value, from any, path string, p *Problems) {
	items, ok := from.([]any)
	if !ok {
		p.addf(path, "must be a list: start each entry with a dash")
		return
	}
	list := reflect.MakeSlice(to.Type(), len(items), len(items))
	for i, item := range items {
		list.Index(i).Set(newItem(to.Type()))
		fillField(list.Index(i), item, fmt.Sprintf("%s[%d]", path, i), p)
	}
	to.Set(list)
}

// findField returns the field of a key. Every secret has a second key, ending in _file, that names a file
// containing it.
func findField(fields []field, key string) (f *field, isFile bool) {
	for i := range fields {
		if fields[i].name == key {
			return &fields[i], false
		}
	}
	secret, isFile := strings.CutSuffix(key, "_file")
	for i := range fields {
		if isFile && fields[i].name == secret && fields[i].value.Type() == secretType {
			return &fields[i], true
		}
	}
	return nil, false
}

func namesOf(fields []field) []string {
	names := make([]string, 0, len(fields))
	for _, f := range fields {
		names = append(names, f.name)
		if f.value.Type() == secretType {
			names = append(names, f.name+"_file")
		}
	}
	return names
}

// MaxSecret is the maximum size of a secret file, in bytes.
const MaxSecret = textfile.MaxSecret

func assignSecretFile(to reflect.Value, name string) error {
	if name == "" {
		return nil
	}
	if to.String() != "" {
		return fmt.Errorf("the secret is set twice: remove this key or %s", "the key without _file")
	}
	secret, err := textfile.ReadSecret(name)
	if err != nil {
		return fmt.Errorf("cannot read the secret: %w", err)
	}
	to.Set(reflect.ValueOf(bridge.Secret(secret)))
	return nil
}

package config

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	yaml "go.yaml.in/yaml/v3"

	"dragoman/bridge"
	"dragoman/dialects/all"
)

// everyDialect returns the sections that cmd/dragoman passes to Load.
func everyDialect() []Section {
	var out []Section
	for _, e := range all.List() {
		out = append(out, Section{Name: e.New().Name(), Listen: e.Listen, Config: e.Config})
	}
	return out
}

// sampleValue returns a value for a key, as text and as the expected parsed value.
func sampleValue(path string, t reflect.Type) (text string, want reflect.Value) {
	want = reflect.New(t).Elem()
	from := any("x-" + path)
	switch list := choices()[docKey(listIndex.ReplaceAllString(path, "[]"))]; {
	case len(list) > 0:
		text, from = strings.ToUpper(list[len(list)-1]), list[len(list)-1]
	case t == durationType, t.Kind() == reflect.Slice && t.Elem() == durationType:
		text = "7s"
	case t.Kind() == reflect.Bool:
		text = "true"
	case t.Kind() == reflect.String && t != reflect.TypeFor[Size](), t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.String:
		text = from.(string)
	default:
		text = "7"
	}
	if _, isText := from.(string); isText && len(choices()[docKey(listIndex.ReplaceAllString(path, "[]"))]) == 0 {
		from = text
	}
	if err := assign(want, from); err != nil {
		panic(path + ": " + err.Error()) //nolint:forbidigo // the test must be extended for this type
	}
	return text, want
}

// forEachKey calls do for every single-valued key below a struct, including those in lists.
func forEachKey(v reflect.Value, path string, do func(path string, value reflect.Value)) {
	for _, f := range fieldsOf(v) {
		at := join(path, f.name)
		switch t := f.value.Type(); {
		case t == dialectsType:
		case isSection(t):
			forEachKey(f.value, at, do)
		case isSections(t):
			if f.value.Len() == 0 {
				f.value.Set(reflect.Append(f.value, newItem(t)))
			}
			forEachKey(f.value.Index(0), at+"[0]", do)
		default:
			do(at, f.value)
		}
	}
}

// everyKey is forEachKey for a whole configuration. It assumes that the keys common to all dialects include no
// list of sections.
func everyKey(c *Config, own func(Section) reflect.Value, do func(path string, value reflect.Value)) {
	forEachKey(reflect.ValueOf(c).Elem(), "", do)
	for _, s := range everyDialect() {
		for i := range c.Dialects {
			if c.Dialects[i].Name == s.Name {
				forEachKey(reflect.ValueOf(&c.Dialects[i]).Elem(), "dialects."+s.Name, func(path string, value reflect.Value) {
					if !strings.HasSuffix(path, ".name") {
						do(path, value)
					}
				})
			}
		}
		if o := own(s); o.IsValid() {
			forEachKey(o, "dialects."+s.Name, do)
		}
	}
}

// plan collects the file content and flags that set every key.
type plan struct {
	file  map[string]any // nested; lists have one entry, dialects are under their names
	flags []string
}

func (p *plan) write(path string, value any) {
	m := p.file
	for {
		head, rest, deeper := strings.Cut(path, ".")
		if !deeper {
			m[head] = value
			return
		}
		if name, isList := strings.CutSuffix(head, "[0]"); isList {
			if m[name] == nil {
				m[name] = []any{map[string]any{}}
			}
			m = m[name].([]any)[0].(map[string]any)
		} else {
			if m[head] == nil {
				m[head] = map[string]any{}
			}
			m = m[head].(map[string]any)
		}
		path = rest
	}
}

func (p *plan) load(t *testing.T) *Loaded {
	t.Helper()
	production := false
	o := Options{Dev: &production, Sections: everyDialect()}
	if sections, ok := p.file["dialects"].(map[string]any); ok {
		var list []any
		for name, section := range sections {
			section.(map[string]any)["name"] = name
			list = append(list, section)
		}
		p.file["dialects"] = list
	}
	if len(p.file) > 0 {
		text, err := yaml.Marshal(p.file)
		if err != nil {
			t.Fatal(err)
		}
		o.File = file(t, string(text))
	}
	o.Flags = pflag.NewFlagSet("test", pflag.ContinueOnError)
	AddFlags(o.Flags, o.Sections)
	if err := o.Flags.Parse(p.flags); err != nil {
		t.Fatal(err)
	}
	l, err := Load(o) // the values are valid individually, but not in combination
	if l == nil || l.in == nil {
		t.Fatal(err)
	}
	return l
}

// Every key can be set in every documented way, with the same result.
func TestEveryKeyInEveryWay(t *testing.T) {
	secrets := t.TempDir()
	secretFile := func(path, text string) string {
		name := filepath.Join(secrets, path)
		if err := os.WriteFile(name, []byte("\ufeff"+text+" \r\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	ways := map[string]func(t *testing.T, p *plan, path, text string, secret bool){
		"file": func(_ *testing.T, p *plan, path, text string, _ bool) { p.write(path, text) },
		"file with secrets in files": func(_ *testing.T, p *plan, path, text string, secret bool) {
			if secret {
				path, text = path+"_file", secretFile(path, text)
			}
			p.write(path, text)
		},
		"variables": func(t *testing.T, _ *plan, path, text string, _ bool) { t.Setenv(EnvName(path), text) },
		"variables with secrets in files": func(t *testing.T, _ *plan, path, text string, secret bool) {
			if secret {
				path, text = path+"_file", secretFile(path, text)
			}
			t.Setenv(EnvName(path), text)
		},
		"flags": func(_ *testing.T, p *plan, path, text string, secret bool) {
			if secret {
				path, text = path+"_file", secretFile(path, text)
			}
			p.flags = append(p.flags, "--"+FlagName(path)+"="+text)
		},
	}
	for name, say := range ways {
		t.Run(name, func(t *testing.T) {
			inLists := strings.HasPrefix(name, "file")
			p := &plan{file: map[string]any{}}
			c := Default()
			for _, s := range everyDialect() {
				c.Dialects = append(c.Dialects, Dialect{Name: s.Name})
			}
			want := map[string]reflect.Value{}
			everyKey(&c, Section.ownDefaults, func(path string, v reflect.Value) {
				if strings.Contains(path, "[0]") && !inLists {
					return
				}
				text, meant := sampleValue(path, v.Type())
				want[path] = meant
				say(t, p, path, text, v.Type() == secretType)
			})
			if len(want) < 150 {
				t.Fatalf("only %d keys", len(want))
			}
			l := p.load(t)
			got := 0
			everyKey(&l.Config, func(s Section) reflect.Value {
				own := reflect.New(reflect.Indirect(reflect.ValueOf(s.Config)).Type())
				if err := l.Section(s.Name)(own.Interface()); err != nil {
					t.Errorf("%s: %v", s.Name, err)
				}
				return own.Elem()
			}, func(path string, v reflect.Value) {
				meant, asked := want[path]
				if !asked {
					return
				}
				got++
				if !reflect.DeepEqual(meant.Interface(), v.Interface()) {
					t.Errorf("%s: %q, want %q", path, fmt.Sprint(revealSecret(v)), fmt.Sprint(revealSecret(meant)))
				}
			})
			if got != len(want) {
				t.Errorf("only %d of %d keys were checked", got, len(want))
			}
		})
	}
}

// revealSecret returns the plain value of a test secret.
func revealSecret(v reflect.Value) any {
	if s, ok := v.Interface().(bridge.Secret); ok {
		return string(s)
	}
	return v.Interface()
}

// The layer with higher precedence wins, whether it sets the secret or its file. One layer may not set both.
func TestSecretsOfTwoLayers(t *testing.T) {
	name := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(name, []byte("from a file, in the environment"), 0o600); err != nil {
		t.Fatal(err)
	}
	production := false
	o := Options{Dev: &production, File: file(t, "data_dir: /x\nstore: {key: from the configuration file}"), Sections: sections()}
	t.Setenv("DRAGOMAN_STORE_KEY_FILE", name)
	l, err := Load(o)
	if err != nil || string(l.Store.Key) != "from a file, in the environment" {
		t.Errorf("%q, %v", string(l.Store.Key), err)
	}
	t.Setenv("DRAGOMAN_STORE_KEY", "and in the environment itself")
	if _, err := Load(o); err == nil || !strings.Contains(err.Error(), "store.key: is set twice") {
		t.Errorf("given twice: %v", err)
	}
}

// A numeric key whose name or description refers to bytes accepts a unit.
func TestByteKeysAcceptUnits(t *testing.T) {
	c, docs := Default(), reference()
	everyKey(&c, Section.ownDefaults, func(path string, value reflect.Value) {
		about := strings.ToLower(fmt.Sprint(path, " ", docs[docKey(path)]))
		if !value.CanInt() || !strings.Contains(about, "bytes") && !strings.Contains(about, "size of") && !strings.HasSuffix(path, "_size") {
			return
		}
		if err := assign(value, "64KiB"); err != nil || value.Int() != 64<<10 {
			t.Errorf("%s: %v, %v", path, value, err)
		}
	})
}

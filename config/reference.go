package config

import (
	_ "embed"
	"fmt"
	"io"
	"reflect"
	"regexp"
	"strings"
	"sync"

	"dragoman/cluster/livekit"
)

// reference.txt holds the comments of all configurable fields, one line per key. "go test ./config -update"
// generates it from the sources, and the test fails if it is out of date.
//
//go:embed reference.txt
var referenceText string

// doc is the description of one key.
type doc struct{ text string }

// short returns the first sentence, for a flag's help line.
func (d doc) short() string {
	if first, _, more := strings.Cut(d.text, ". "); more {
		return first
	}
	return strings.TrimSuffix(d.text, ".")
}

// reference holds the descriptions, by docKey.
var reference = sync.OnceValue(func() map[string]doc {
	out := map[string]doc{}
	for line := range strings.Lines(referenceText) {
		if key, text, ok := strings.Cut(strings.TrimSpace(line), "\t"); ok {
			out[key] = doc{text}
		}
	}
	return out
})

// docKey returns the key under which a path is documented. Keys that all dialects share are documented once, as
// are the keys of list entries.
func docKey(path string) string {
	parts := strings.Split(path, ".")
	if len(parts) > 2 && parts[0] == "dialects" && isCommonDialectKey(parts[2]) {
		parts = append([]string{"dialects[]"}, parts[2:]...)
	}
	return strings.Join(parts, ".")
}

// choices holds the allowed values of the keys whose description ends in "One of: …", by docKey.
var choices = sync.OnceValue(func() map[string][]string {
	out := map[string][]string{}
	for key, d := range reference() {
		if _, list, ok := strings.Cut(d.text, "One of: "); ok {
			out[key] = strings.Split(strings.TrimSuffix(list, "."), ", ")
		}
	}
	return out
})

var listIndex = regexp.MustCompile(`\[\d+\]`)

// canonicalChoice returns the allowed value that matches from case-insensitively, or else from.
func canonicalChoice(path string, from any) any {
	text, ok := from.(string)
	if !ok {
		return from
	}
	for _, c := range choices()[docKey(listIndex.ReplaceAllString(path, "[]"))] {
		if strings.EqualFold(c, strings.TrimSpace(text)) {
			return c
		}
	}
	return from
}

// isCommonDialectKey reports whether every dialect has the key.
func isCommonDialectKey(name string) bool {
	f, _ := findField(commonDialectFields, name)
	return f != nil
}

var commonDialectFields = fieldsOf(reflect.ValueOf(&Dialect{}).Elem())

// A Key is one key of the reference.
type Key struct {
	Path, Env, Flag string // Env and Flag are empty for keys that can be set only in a file
	Type            string
	Default         string // with a configuration file
	Development     string // default in development mode; empty if equal to Default
	Text            string
}

// Keys lists every key in file order. Keys that all dialects share appear once, under dialects[].
func Keys(sections []Section) []Key {
	l := &lister{docs: reference(), sections: sections}
	production, dev := Default(), Development()
	l.section(reflect.ValueOf(&production).Elem(), reflect.ValueOf(&dev).Elem(), "")
	return l.keys
}

type lister struct {
	docs     map[string]doc
	sections []Section
	keys     []Key
}

func (l *lister) section(v, dev reflect.Value, path string) {
	devFields := fieldsOf(dev)
	for i, f := range fieldsOf(v) {
		at := join(path, f.name)
		switch t := f.value.Type(); {
		case isSection(t):
			l.section(f.value, devFields[i].value, at)
		case isSections(t):
			l.keys = append(l.keys, Key{Path: at, Type: "list", Text: l.docs[at].text})
			item := newItem(t)
			l.section(item, item, at+"[]")
			if t == dialectsType {
				l.listDialectSections()
			}
		default:
			l.keys = append(l.keys, l.key(at, f.value, devFields[i].value))
		}
	}
}

func (l *lister) listDialectSections() {
	for _, s := range l.sections {
		if own := s.ownDefaults(); own.IsValid() {
			l.section(own, own, join("dialects", s.Name))
		}
	}
}

// newItem returns an entry for a list of sections, with its default values.
func newItem(list reflect.Type) reflect.Value {
	item := reflect.New(list.Elem()).Elem()
	switch list {
	case dialectsType:
		item.Set(reflect.ValueOf(Dialect{Enabled: true}))
	case liveKitType:
		item.Set(reflect.ValueOf(livekit.DefaultSettings()))
	}
	return item
}

var liveKitType = reflect.TypeFor[[]livekit.Settings]()

func (l *lister) key(path string, v, dev reflect.Value) Key {
	k := Key{Path: path, Type: typeName(v.Type()), Default: formatValue(plainValue(v)), Text: l.docs[path].text}
	if d := formatValue(plainValue(dev)); d != k.Default {
		k.Development = d
	}
	if inner, ok := strings.CutPrefix(path, "dialects[]."); ok && inner != "name" {
		path = "dialects.<name>." + inner
	}
	if !strings.Contains(path, "[]") {
		k.Env, k.Flag = EnvName(path), "--"+FlagName(path)
	}
	if v.Type() == secretType {
		k.Text += " To read it from a file, set " + path[strings.LastIndex(path, ".")+1:] + "_file."
		if k.Flag != "" {
			k.Flag += "-file"
		}
	}
	return k
}

func typeName(t reflect.Type) string {
	switch {
	case t == durationType:
		return "duration"
	case t == secretType:
		return "secret"
	case t == reflect.TypeFor[Size]():
		return "size"
	case t.Kind() == reflect.Slice:
		return "list"
	case isText(t), t == roleType:
		return "text"
	}
	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.String:
		return "text"
	}
	return "number"
}

// formatValue formats a value as YAML.
func formatValue(v any) string {
	switch p := v.(type) {
	case []any:
		items := make([]string, len(p))
		for i, item := range p {
			items[i] = fmt.Sprintf("%q", fmt.Sprint(item))
		}
		return "[" + strings.Join(items, ", ") + "]"
	case string:
		if p == "" || strings.ContainsAny(p, ":#{}[],&*?|<>=!%@`\"' ") {
			return fmt.Sprintf("%q", p)
		}
		return p
	default:
		return fmt.Sprint(p)
	}
}

// commonKeys are the keys that most operators set. The reference starts with them.
var commonKeys = []string{
	"data_dir", "http.listen", "http.public_url", "http.trusted_proxies", "tls.mode", "media.advertise", "media.turn.udp",
	"admin.keys", "dialects[].name", "dialects[].hosts", "dialects.livekit.keys", "rooms", "lobby.user_file", "oidc.issuer",
	"mail.server", "mail.from", "recorder.dir", "load.bandwidth_mbit", "store.url", "cluster.seeds",
}

// WriteReference writes the reference text, in Markdown.
func WriteReference(w io.Writer, sections []Section) error {
	var b strings.Builder
	b.WriteString("# Configuration\n\nFlags override environment variables, which override the file, which overrides the defaults.\n" +
		"A key that is listed without a variable and a flag can be set only in the file.\n" +
		"Write durations as `10s` and sizes as `64KiB`. In variables and flags, separate list items with commas.\n" +
		"To read a secret from a file, append `_file` to its key and give the file's path.\n" +
		"A relative path refers to the working directory. If it is written in the file and exists only in the file's directory,\n" +
		"that directory is used. A path that exists in neither, such as a new `data_dir`, refers to the working directory.\n")
	keys := Keys(sections)
	b.WriteString("\n## Common keys\n\nStart with these. The following sections describe all keys.\n\n")
	for _, path := range commonKeys {
		fmt.Fprintf(&b, "- [`%s`](#%s)\n", path, sectionOf(path))
	}
	last := ""
	for _, k := range keys {
		if head := sectionOf(k.Path); head != last {
			last = head
			fmt.Fprintf(&b, "\n## %s\n\n", head)
		}
		writeKey(&b, k)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

func sectionOf(path string) string {
	head, _, _ := strings.Cut(path, ".")
	return strings.TrimSuffix(head, "[]")
}

func writeKey(b *strings.Builder, k Key) {
	fmt.Fprintf(b, "- `%s` (%s", k.Path, k.Type)
	if k.Default != "" && k.Type != "secret" {
		fmt.Fprintf(b, ", default `%s`", k.Default)
	}
	if k.Development != "" {
		fmt.Fprintf(b, ", in development mode `%s`", k.Development)
	}
	fmt.Fprintf(b, "): %s", k.Text)
	if k.Env != "" {
		fmt.Fprintf(b, " `%s`", k.Env)
	}
	if k.Flag != "" {
		fmt.Fprintf(b, " `%s`", k.Flag)
	}
	b.WriteString("\n")
}

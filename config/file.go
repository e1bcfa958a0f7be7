package config

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	yaml "go.yaml.in/yaml/v3"

	"dragoman/config/textfile"
)

// MaxFile is the maximum size of a configuration file, in bytes.
const MaxFile = 1 << 20

func tooLargeProblem(name string) Problems {
	return Problems{{Where: name, Text: fmt.Sprintf("the file is larger than %d bytes", MaxFile)}}
}

func noKeysProblem(name string) Problems {
	return Problems{{Where: name, Text: "the file has no keys: restore its content; if variables or flags configure the node, write one key into it, such as data_dir"}}
}

// document is a parsed configuration file whose keys have been checked.
type document struct {
	name   string
	values map[string]any // nested like the keys; each dialect is under its name
	lines  map[string]int // line number of each key, by path
	listed []string       // dialects named in the file; nil if it has no dialects list

	warnings Problems
}

func (d *document) where(path string) string {
	if d == nil {
		return ""
	}
	for path != "" {
		if line := d.lines[path]; line > 0 {
			return fmt.Sprintf("%s:%d", d.name, line)
		}
		// A missing key is reported at the line of its section.
		cut := strings.LastIndexAny(path, ".[")
		if cut < 0 {
			break
		}
		path = path[:cut]
	}
	return d.name
}

// reader converts YAML nodes to values and records their line numbers.
type reader struct {
	doc      *document
	sections []Section
	all      []string        // all valid keys, for suggestions
	lines    []string        // the file's text
	columns  map[int][]int32 // the byte offset of each character, by line number; see source
	problems Problems
}

// parse parses a file. Every key must belong to the root struct or to a dialect's own section.
func parse(name string, data []byte, root reflect.Value, sections []Section) (*document, error) {
	r := &reader{doc: &document{name: name, values: map[string]any{}, lines: map[string]int{}}, sections: sections}
	for _, l := range leaves(root, "") {
		r.all = append(r.all, l.path)
	}
	if len(data) > MaxFile {
		return nil, tooLargeProblem(name)
	}
	text, err := textfile.Decode(data)
	if textfile.TrimBlank(strings.ReplaceAll(text, "\x00", "")) == "" { // a crash can leave a file of NUL bytes
		return nil, noKeysProblem(name)
	}
	if err != nil {
		return nil, Problems{{Where: fmt.Sprintf("%s:%d", name, firstNonUTF8Line(text)), Text: "is not UTF-8: save it as UTF-8"}}
	}
	text = replaceNoBreakSpaces(text)
	r.lines, r.columns = yamlLineBreak.Split(text, -1), map[int][]int32{}
	dec := yaml.NewDecoder(strings.NewReader(text))
	var node yaml.Node
	if err := dec.Decode(&node); err != nil {
		if errors.Is(err, io.EOF) {
			return nil, noKeysProblem(name)
		}
		return nil, explainParseError(name, text, err)
	}
	if err := dec.Decode(new(yaml.Node)); !errors.Is(err, io.EOF) {
		return nil, Problems{{Where: name, Text: "the file has more than one YAML document: remove the line ---"}}
	}
	top := node.Content[0]
	if isNull(top) || top.Kind == yaml.MappingNode && len(top.Content) == 0 {
		return nil, noKeysProblem(name)
	}
	r.section(top, fieldsOf(root), "", r.doc.values)
	return r.doc, r.problems.orNil()
}

func (r *reader) addf(n *yaml.Node, path, format string, args ...any) {
	r.problems = append(r.problems, Problem{
		Path: path, Where: fmt.Sprintf("%s:%d", r.doc.name, n.Line), Text: fmt.Sprintf(format, args...),
	})
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

// section reads a mapping whose valid keys are fields.
func (r *reader) section(n *yaml.Node, fields []field, path string, into map[string]any) {
	if isNull(n) {
		return
	}
	if n.Kind != yaml.MappingNode {
		r.addf(n, path, "must be a section: write its keys below it, indented")
		return
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		key, value := n.Content[i], n.Content[i+1]
		at := join(path, key.Value)
		if _, twice := into[key.Value]; twice {
			r.addf(key, at, "is set twice, first in line %d", r.doc.lines[at])
			continue
		}
		f, isFile := findField(fields, key.Value)
		if f == nil {
			if secret := splitSecret(n, i, fields); secret != "" {
				r.addf(key, join(path, secret), "needs a space after the colon, and a comma ends the value: %s", quoteIt)
				continue
			}
			r.addf(key, "", "unknown key %q%s", at, r.suggest(key.Value, fields))
			continue
		}
		r.doc.lines[at] = key.Line
		switch {
		case f.value.Type() == dialectsType:
			into[key.Value] = r.dialects(value, at)
		case isFile:
			r.checkSecretFile(n, value, *f, at)
			into[key.Value] = r.scalar(value, at)
		default:
			r.checkValue(value, *f, at)
			into[key.Value] = r.field(value, f.value, at)
		}
	}
}

// suggest prefers a similar key in the same section, then a key of the same name in another section.
func (r *reader) suggest(written string, fields []field) string {
	if written == oldTranscripts && slices.Contains(namesOf(fields), "transcripts") { // "recorder" is more similar
		return `; rename this section to "transcripts", or use "recorder" for audio and video`
	}
	if s := textfile.DidYouMean(written, namesOf(fields)); s != "" {
		return s
	}
	for _, path := range r.all {
		if strings.HasSuffix(path, "."+written) {
			return fmt.Sprintf("; did you mean %q?", path)
		}
	}
	return ""
}

func (r *reader) field(n *yaml.Node, v reflect.Value, path string) any {
	switch {
	case isSection(v.Type()):
		m := map[string]any{}
		r.section(n, fieldsOf(v), path, m)
		return m
	case isSections(v.Type()):
		item := fieldsOf(reflect.New(v.Type().Elem()).Elem())
		return r.list(n, path, func(n *yaml.Node, path string) any {
			m := map[string]any{}
			r.section(n, item, path, m)
			return m
		})
	case v.Kind() == reflect.Slice && n.Kind == yaml.SequenceNode:
		return r.list(n, path, r.scalar)
	}
	return r.scalar(n, path)
}

func (r *reader) list(n *yaml.Node, path string, item func(*yaml.Node, string) any) []any {
	if isNull(n) {
		return nil
	}
	if n.Kind != yaml.SequenceNode {
		r.addf(n, path, "must be a list: start each entry with a dash")
		return nil
	}
	out := make([]any, 0, len(n.Content))
	for i, c := range n.Content {
		at := fmt.Sprintf("%s[%d]", path, i)
		r.doc.lines[at] = c.Line
		out = append(out, item(c, at))
	}
	return out
}

// scalar returns the text as written, so that a PIN such as 0123 is not read as a number.
func (r *reader) scalar(n *yaml.Node, path string) any {
	switch {
	case isNull(n):
		return nil
	case n.Kind == yaml.ScalarNode:
		return n.Value
	case n.Kind == yaml.AliasNode:
		r.addf(n, path, "YAML aliases are not supported: write out the value")
	default:
		r.addf(n, path, "must be a single value, not a list or a section: if it starts with [ or {, %s", quoteIt)
	}
	return nil
}

// dialects reads the list of dialects into a map by name.
func (r *reader) dialects(n *yaml.Node, path string) map[string]any {
	out := map[string]any{}
	r.doc.listed = []string{}
	for i, c := range n.Content {
		if n.Kind != yaml.SequenceNode {
			break
		}
		name := scalarAt(c, "name")
		at := slices.IndexFunc(r.sections, func(s Section) bool { return s.Name == name })
		switch {
		case name == "":
			r.addf(c, fmt.Sprintf("%s[%d]", path, i), "has no name: start the entry with name:")
			continue
		case at < 0:
			r.addf(c, "", "unknown dialect %q%s", name, textfile.DidYouMean(name, sectionNames(r.sections)))
			continue
		case out[name] != nil:
			r.addf(c, join(path, name), "is listed twice")
			continue
		}
		fields := fieldsOf(reflect.ValueOf(&Dialect{}).Elem())
		if own := r.sections[at].ownDefaults(); own.IsValid() {
			fields = append(fields, fieldsOf(own)...)
		}
		m := map[string]any{}
		r.doc.lines[join(path, name)] = c.Line
		r.section(c, fields, join(path, name), m)
		out[name] = m
		r.doc.listed = append(r.doc.listed, name)
	}
	if n.Kind != yaml.SequenceNode && !isNull(n) {
		r.addf(n, path, "must be a list: start each entry with - name:")
	}
	return out
}

func scalarAt(n *yaml.Node, key string) string {
	for i := 0; n.Kind == yaml.MappingNode && i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == key {
			return n.Content[i+1].Value
		}
	}
	return ""
}

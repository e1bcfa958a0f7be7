package config

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"unicode"

	yaml "go.yaml.in/yaml/v3"
)

// This file finds values that are not read as the operator meant them: text that is YAML
// syntax, empty secrets and unexpanded variables. No message quotes the value.

const (
	quoteIt     = "put the value in single quotes"
	notExpanded = "looks like a variable, but variables are not expanded and the text is used as it is; for a secret, use the key with _file"
)

var (
	variableReference = regexp.MustCompile(`\$\{[A-Za-z_][^}]*\}|\$\([A-Z_][A-Z0-9_]*\)|^\$[A-Z_][A-Z0-9_]+$`)
	// suspectComment matches "#1", "# 1" and "#general", but not "# a comment".
	suspectComment = regexp.MustCompile(`^\s*#([^\s#]|\s*\d+\s*$)`)
	yamlLineBreak  = regexp.MustCompile("\r\n|[\r\n\u0085\u2028\u2029]")
)

// hasSecretName reports whether a field is a secret by its name, whatever its type.
func hasSecretName(name string) bool {
	return slices.Contains([]string{"secret", "password", "codes", "pin"}, name)
}

func (f field) isSecret() bool { return f.value.Type() == secretType || hasSecretName(f.name) }

func isQuoted(n *yaml.Node) bool { return n.Style&(yaml.SingleQuotedStyle|yaml.DoubleQuotedStyle) != 0 }

func (r *reader) warn(n *yaml.Node, path, text string) {
	r.doc.warnings = append(r.doc.warnings, Problem{Path: path, Where: fmt.Sprintf("%s:%d", r.doc.name, n.Line), Text: text})
}

// source returns the text from the start of a node to the end of its line.
func (r *reader) source(n *yaml.Node) string {
	if n.Line < 1 || n.Line > len(r.lines) {
		return ""
	}
	line := r.lines[n.Line-1]
	if r.columns[n.Line] == nil { // a generated file may have all values on one line
		offsets := make([]int32, 0, len(line))
		for i := range line {
			offsets = append(offsets, int32(i))
		}
		r.columns[n.Line] = offsets
	}
	if n.Column < 1 || n.Column > len(r.columns[n.Line]) {
		return ""
	}
	return line[r.columns[n.Line][n.Column-1]:]
}

// startsWithSyntax reports whether YAML took the start of a scalar for a tag or an anchor.
func (r *reader) startsWithSyntax(n *yaml.Node) bool {
	source := r.source(n)
	return n.Anchor != "" || strings.HasPrefix(source, "!") && !strings.HasPrefix(source, "!!str ")
}

// endsInComment reports whether the comment after a plain scalar looks like a part of it.
func (r *reader) endsInComment(n *yaml.Node) bool {
	rest, found := strings.CutPrefix(r.source(n), n.Value)
	return found && n.Style == 0 && suspectComment.MatchString(rest)
}

// checkValue checks the node of one field before it is read.
func (r *reader) checkValue(n *yaml.Node, f field, path string) {
	t := f.value.Type()
	switch {
	case t == reflect.TypeFor[Secrets]():
		if isNull(n) && (n.Anchor != "" || r.endsInComment(n)) {
			r.addf(n, path, "must be a section: write its keys below it, or set the room's password and %s", quoteIt)
		}
	case isSection(t) || isSections(t):
	case n.Kind == yaml.SequenceNode && t.Kind() == reflect.Slice:
		for i, item := range n.Content {
			at := fmt.Sprintf("%s[%d]", path, i)
			if f.isSecret() && isQuoted(item) && item.Value == "" {
				r.addf(item, at, "is empty: remove the entry")
			}
			r.checkScalar(item, f, at)
		}
	default:
		r.checkScalar(n, f, path)
	}
}

func (r *reader) checkScalar(n *yaml.Node, f field, path string) {
	if n.Kind != yaml.ScalarNode {
		return // reported when it is read
	}
	if f.isSecret() && !r.checkSecret(n, path) {
		return
	}
	kind := f.value.Kind()
	switch {
	case kind != reflect.String && kind != reflect.Slice:
	case isRedactedURL(n.Value):
		r.addf(n, path, "%q is the placeholder for the hidden part of a URL: set the real URL", redacted)
	case r.startsWithSyntax(n):
		r.warn(n, path, "YAML reads a leading ! or & as syntax and drops the first word: "+quoteIt)
	case r.endsInComment(n):
		r.warn(n, path, "YAML reads the text from # on as a comment: if it belongs to the value, "+quoteIt)
	case variableReference.MatchString(n.Value):
		r.warn(n, path, notExpanded)
	}
}

// checkSecret reports whether a secret is valid. A quoted empty string is: generated files
// have it for every secret that is not set.
func (r *reader) checkSecret(n *yaml.Node, path string) bool {
	switch {
	case r.startsWithSyntax(n):
		r.addf(n, path, "YAML reads a leading ! or & as syntax, not as part of the secret: %s", quoteIt)
	case isNull(n) || n.Value == "" && !isQuoted(n):
		r.addf(n, path, "is empty (YAML reads #..., ~ and null as no value): %s, or remove the key", quoteIt)
	case n.Value == redacted && strings.HasPrefix(path, "dialects."): // Validate checks the other sections
		r.addf(n, path, "%q is the placeholder for hidden secrets: set the real secret", redacted)
	default:
		if strings.ContainsFunc(n.Value, unicode.IsControl) {
			r.warn(n, path, "contains a line break or another control character, as after | or a backslash: "+quoteIt)
		}
		return true
	}
	return false
}

// checkSecretFile checks the _file key of the secret f in a mapping.
func (r *reader) checkSecretFile(mapping, n *yaml.Node, f field, path string) {
	if n.Kind == yaml.ScalarNode && (isNull(n) || n.Value == "") && scalarAt(mapping, f.name) == "" {
		r.addf(n, path, "is empty: name the file with the secret, or remove the key")
	}
}

// splitSecret returns the secret of which the unknown key at index i of a mapping is probably
// a part, as in {speaker:abc} and {speaker: abc,def}, or "".
func splitSecret(mapping *yaml.Node, i int, fields []field) string {
	name, _, joined := strings.Cut(mapping.Content[i].Value, ":")
	if !joined {
		if i < 2 || mapping.Style&yaml.FlowStyle == 0 || !isNull(mapping.Content[i+1]) {
			return ""
		}
		name = mapping.Content[i-2].Value
	}
	if f, isFile := findField(fields, name); f != nil && !isFile && f.isSecret() {
		return name
	}
	return ""
}

// oldTranscripts is a former name of the section transcripts.
const oldTranscripts = "recording"

// checkRenamedVariable refuses a variable of oldTranscripts. With only a warning, the node would write no transcripts.
func (in *layers) checkRenamedVariable(path string) {
	key, isRenamed := strings.CutPrefix(path, "transcripts.")
	if old := EnvName(join(oldTranscripts, key)); isRenamed && os.Getenv(old) != "" {
		in.problems = append(in.problems, Problem{Path: path, Where: old, Text: "is not read from this variable: rename it to " + EnvName(path)})
	}
}

// checkOverrides checks the variables and flags of a key after its value is resolved.
func (in *layers) checkOverrides(one leaf) {
	in.checkRenamedVariable(one.path)
	secret := field{one.path[strings.LastIndex(one.path, ".")+1:], one.value}.isSecret()
	paths := []string{one.path}
	if one.value.Type() == secretType {
		paths = append(paths, one.path+"_file")
	}
	for _, path := range paths {
		if value, set := os.LookupEnv(EnvName(path)); set {
			in.checkOverride(one, secret, EnvName(path), value)
		}
		if from := in.origin(path); from.layer == byFlag {
			in.checkOverride(one, secret, from.name, in.givenFlag(path).Value.String())
		}
	}
}

func (in *layers) checkOverride(one leaf, secret bool, where, value string) {
	p := Problem{Path: one.path, Where: where}
	switch {
	case variableReference.MatchString(value):
		p.Text = notExpanded
		in.warnings = append(in.warnings, p)
	case !secret || strings.Trim(value, ", ") != "":
	case one.value.IsZero() || one.value.Kind() == reflect.Slice && one.value.Len() == 0:
		p.Text = "is set but empty: give it a value, or unset it"
		in.problems = append(in.problems, p)
	case in.origins[one.path] != where:
		p.Text = "is set but empty; using the value from " + in.origins[one.path]
		in.warnings = append(in.warnings, p)
	}
}

package config

import (
	"fmt"
	"regexp"
	"sort"
	"strings"
	"unicode/utf8"

	yaml "go.yaml.in/yaml/v3"
)

// indent matches the part of a line before its value. A no-break space there looks like a space, but YAML does not
// treat it as one.
var indent = regexp.MustCompile(`(?m)^[ \x{a0}]*(?:-[ \x{a0}]+)*(?:[A-Za-z0-9_]+:[ \x{a0}]*)?`)

const noBreak = "\u00a0"

func replaceNoBreakSpaces(text string) string {
	if !strings.Contains(text, noBreak) {
		return text
	}
	return indent.ReplaceAllStringFunc(text, func(s string) string { return strings.ReplaceAll(s, noBreak, " ") })
}

// firstNonUTF8Line returns the number of the first line that is not valid UTF-8 text.
func firstNonUTF8Line(text string) int {
	n := 1
	for line := range strings.Lines(text) {
		if !utf8.ValidString(line) || strings.Contains(line, "\x00") {
			return n
		}
		n++
	}
	return n
}

// indentationErrors are the parser's messages for wrongly indented lines.
var indentationErrors = []string{"did not find expected key", "did not find expected '-' indicator", "mapping values are not allowed in this context"}

// explainParseError turns a YAML syntax error into a message that says what to change.
func explainParseError(name, text string, err error) error {
	n := 1
	for line := range strings.Lines(text) {
		if blank := line[:len(line)-len(strings.TrimLeft(line, " \t"))]; strings.Contains(blank, "\t") && strings.TrimSpace(line) != "" {
			return Problems{{Where: fmt.Sprintf("%s:%d", name, n), Text: "is indented with a tab: indent with spaces"}}
		}
		n++
	}
	for _, kind := range indentationErrors {
		if !strings.Contains(err.Error(), kind) {
			continue
		}
		return Problems{{Where: fmt.Sprintf("%s:%d", name, firstLineWith(text, kind)), Text: "is indented incorrectly: indent all keys of a section by the same number of spaces"}}
	}
	for _, kind := range quotingErrors {
		if strings.Contains(err.Error(), kind) { // the parser's own message may quote a secret
			return Problems{{Where: fmt.Sprintf("%s:%d", name, firstLineWith(text, kind)), Text: "a value starts with a character that is YAML syntax, such as * & ! @ % > or |: " + quoteIt}}
		}
	}
	return Problems{{Where: name, Text: err.Error()}}
}

// quotingErrors are the parser's messages for values that need quotes.
var quotingErrors = []string{
	"unknown anchor", "cannot start any token", "did not find expected comment or line break", "did not find expected alphabetic or numeric character",
	"found undefined tag handle", "did not find expected whitespace or line break", "did not find expected tag URI", "did not find URI escaped octet",
}

// firstLineWith returns the first line up to which the text fails to parse with a message. The
// parser itself names the section at best.
func firstLineWith(text, message string) int {
	lines := strings.SplitAfter(text, "\n")
	return 1 + sort.Search(len(lines)-1, func(i int) bool {
		err := yaml.Unmarshal([]byte(strings.Join(lines[:i+1], "")), new(yaml.Node))
		return err != nil && strings.Contains(err.Error(), message)
	})
}

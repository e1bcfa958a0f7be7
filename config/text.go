package config

import (
	"fmt"
	"regexp"
	"sort"
	"strings"
	"unicode/utf8"

	yaml "go.yaml.in/yaml/v3"
)

// indent is what stands before the value of a line. A no-break space looks like a
// space there, and is none for YAML.
var indent = regexp.MustCompile(`(?m)^[ \x{a0}]*(?:-[ \x{a0}]+)*(?:[A-Za-z0-9_]+:[ \x{a0}]*)?`)

const noBreak = "\u00a0"

func plainBlanks(text string) string {
	if !strings.Contains(text, noBreak) {
		return text
	}
	return indent.ReplaceAllStringFunc(text, func(s string) string { return strings.ReplaceAll(s, noBreak, " ") })
}

// notText returns the first line with something that is not UTF-8.
func notText(text string) int {
	n := 1
	for line := range strings.Lines(text) {
		if !utf8.ValidString(line) || strings.Contains(line, "\x00") {
			return n
		}
		n++
	}
	return n
}

// misplaced are what the parser says of lines that are not indented as their section.
var misplaced = []string{"did not find expected key", "did not find expected '-' indicator", "mapping values are not allowed in this context"}

// unreadable says what to change in a file that is no YAML.
func unreadable(name, text string, err error) error {
	n := 1
	for line := range strings.Lines(text) {
		if blank := line[:len(line)-len(strings.TrimLeft(line, " \t"))]; strings.Contains(blank, "\t") && strings.TrimSpace(line) != "" {
			return Problems{{Where: fmt.Sprintf("%s:%d", name, n), Text: "is indented with a tab: indent with spaces"}}
		}
		n++
	}
	for _, kind := range misplaced {
		if !strings.Contains(err.Error(), kind) {
			continue
		}
		return Problems{{Where: fmt.Sprintf("%s:%d", name, firstLineWith(text, kind)), Text: "is not indented as the lines of its section: indent with spaces, all keys of one section alike"}}
	}
	for _, kind := range unquoted {
		if strings.Contains(err.Error(), kind) { // the parser's own message may quote a secret
			return Problems{{Where: fmt.Sprintf("%s:%d", name, firstLineWith(text, kind)), Text: "a value starts with a character that is YAML syntax, such as * & ! @ % > or |: " + quoteIt}}
		}
	}
	return fmt.Errorf("%s: %w", name, err)
}

// unquoted are the parser's messages for values that need quotes.
var unquoted = []string{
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

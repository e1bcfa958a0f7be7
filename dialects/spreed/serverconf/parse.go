package serverconf

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// MaxSize is the size of the largest file that can be converted, in bytes.
const MaxSize = 1 << 20

// Limits of a file's content. The sample configuration has about 60 settings.
const (
	maxSettings   = 2000
	maxValue      = 16 << 10 // bytes
	maxReferences = 200      // per value, as in the original
)

// defaultSection holds the settings above the first section. They serve only as variables.
const defaultSection = "default"

// A setting is one key of server.conf.
type setting struct {
	section     string // in lower case
	name, value string
	line        int
	used        bool // it is converted, or has a note
}

// settings holds a file's settings in their order.
type settings []*setting

// find returns the last setting with a name, or nil.
func (all settings) find(section, name string) *setting {
	for _, s := range slices.Backward(all) {
		if s.section == section && strings.EqualFold(s.name, name) {
			return s
		}
	}
	return nil
}

var (
	lineEnd         = regexp.MustCompile(`\r\n|\n|\r`)
	commentLine     = regexp.MustCompile(`(?i)^($|[#;]|rem)`)
	trailingComment = regexp.MustCompile(`[ \t][;#].*`)
	reference       = regexp.MustCompile(`%\(([\w.-]+)\)s`)
)

// parse reads the INI syntax of goconf, which the original server uses. Unlike other INI libraries, goconf keeps quotes
// and backslashes; removing them would change a secret. Errors never quote a line, which might contain a secret.
func parse(text string) (all settings, err error) {
	section := defaultSection
	var last *setting
	for i, line := range lineEnd.Split(text, -1) {
		line = strings.TrimSpace(trailingComment.ReplaceAllString(line, ""))
		switch at := strings.IndexAny(line, "=:"); {
		case commentLine.MatchString(line):
		case line[0] == '[' && line[len(line)-1] == ']':
			section, last = strings.ToLower(strings.TrimSpace(line[1:len(line)-1])), nil
		case len(all) >= maxSettings:
			return nil, fmt.Errorf("line %d: the file has more than %d settings", i+1, maxSettings)
		case at > 0:
			last = &setting{section: section, name: strings.TrimSpace(line[:at]), value: strings.TrimSpace(line[at+1:]), line: i + 1}
			all = append(all, last)
		case last.mayContinue() && line[0] != '[':
			last.value = strings.TrimSpace(last.value + " " + line)
		default:
			return nil, fmt.Errorf("line %d is invalid or cut off: expected [section], name = value, or a comment", i+1)
		}
	}
	if len(all) == 0 {
		return nil, errors.New("the file has no settings: it is empty or cut off")
	}
	return all, nil
}

// mayContinue reports whether the next line can be part of the value. Only a policy is valid with several lines.
func (s *setting) mayContinue() bool {
	return s != nil && len(s.value) <= maxValue && strings.HasPrefix(strings.ToLower(s.name), "contentsecuritypolicy")
}

// expand returns the value of s, with each %(name)s replaced by the value of that setting.
func (all settings) expand(s *setting) (string, error) {
	value := s.value
	for n := 0; n < maxReferences && len(value) <= maxValue; n++ {
		match := reference.FindStringSubmatch(value)
		if match == nil {
			return value, nil
		}
		other := cmp.Or(all.find(s.section, match[1]), all.find(defaultSection, match[1]))
		if other == nil {
			return "", errors.New("the value refers to a setting that does not exist")
		}
		other.used = true
		value = strings.Replace(value, match[0], other.value, 1)
	}
	return "", fmt.Errorf("the value refers to itself, or is longer than %d bytes", maxValue)
}

package replay

import (
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"dragoman/config/textfile"
	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

// These patterns search the JSON text of a step. Each match has at most one group that is not empty.
var (
	variableDefinition = regexp.MustCompile(`"\$cap":"([^"]+)"|\(\?P?(?:<|\\u003c)(\w+)`)
	variableUse        = regexp.MustCompile(`"\$ref":"([^"]+)"|\$\$\{|\$\{([^}"]+)\}`)
)

func findVariables(pattern *regexp.Regexp, s transcript.Step) (names []string) {
	s.Note = ""
	for _, groups := range pattern.FindAllStringSubmatch(transcript.Stringify(s), -1) {
		if name := strings.Join(groups[1:], ""); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// checkVariables finds the variables that a manually written step uses and that no step defines. The first expectation
// binds such a variable, so a file that uses it again may be correct, and gets only a hint.
func (t *trial) checkVariables() error {
	defined, uses := listVariables(t.script.Steps)
	bound := maps.Clone(defined)
	bound[spreedRoomVariable] = ""
	for _, s := range t.script.Steps {
		for _, name := range findVariables(variableUse, s) {
			_, err := defined.Get(name)
			_, unbound := bound.Get(name)
			plain := name[strings.LastIndex(name, ":")+1:]
			if s.Dir != ">" {
				bound[plain] = ""
			}
			if err == nil || s.T != 0 {
				continue
			}
			names := slices.Sorted(maps.Keys(defined))
			text := fmt.Sprintf("%v: no step captures or declares it; the file defines %q%s", err, names, textfile.DidYouMean(plain, names))
			if s.Dir == "<" && uses[name] == 1 || s.Dir == ">" && unbound != nil {
				return fmt.Errorf("line %d: %s", s.Line, text)
			}
			t.report.addHint(text)
		}
	}
	return nil
}

func listVariables(steps []transcript.Step) (defined transcript.Vars, uses map[string]int) {
	defined, uses = transcript.Vars{}, map[string]int{}
	for _, s := range steps {
		if s.As != "" {
			defined[s.As] = ""
		}
		for _, name := range findVariables(variableDefinition, s) {
			defined[name] = ""
		}
		for _, name := range findVariables(variableUse, s) {
			uses[name[strings.LastIndex(name, ":")+1:]]++ // without an encoding
		}
	}
	return defined, uses
}

// suggestPrefix explains an unexpected status of the first request, which may have reached the lobby instead of its dialect.
func (t *trial) suggestPrefix(s *transcript.Step, status int) {
	dialect := t.script.Dialect
	hasOwnPrefix := dialect != quirks.Lobby && slices.Contains(quirks.Names(), dialect)
	lacksPrefix := strings.Trim(t.world.Base().Path, "/") == "" && !strings.HasPrefix(s.Path, "/"+dialect)
	isOtherPage := status == http.StatusNotFound || status == http.StatusMethodNotAllowed || status == http.StatusOK && s.Do == "dial"
	if t.meeting != nil && isOtherPage {
		t.suggestRecordedPrefix(s)
	}
	if hasOwnPrefix && lacksPrefix && isOtherPage && t.report.isEmpty() {
		t.report.addHint(fmt.Sprintf("Dragoman's shared port serves %s below the prefix /%[1]s by default: append that to --target", dialect))
	}
}

func (r *Report) addHint(hint string) {
	if !slices.Contains(r.Hints, hint) {
		r.Hints = append(r.Hints, hint)
	}
}

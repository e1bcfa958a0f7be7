package replay

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/quirks"
)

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

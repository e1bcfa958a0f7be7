package replay

import (
	"fmt"
	"slices"
	"strings"

	"dragoman/dialects/transcript"
	"dragoman/dialects/transcript/lkview"
)

// explainSettings names the setting of the recorded site that a finding points to.
func (t *trial) explainSettings(s *transcript.Step, f *Finding) {
	differsIn := func(path string) bool {
		return slices.ContainsFunc(f.Differences, func(d transcript.Difference) bool { return d.Path == path })
	}
	switch {
	case differsIn("$.Data.Room.Type"):
		t.requireRoomType(lkview.Text(roomDocument(s.Msg.V), "Type"))
	case strings.Contains(s.Path, "/api/v1/sessions/"), strings.HasSuffix(s.Path, "/api/v1/users"):
		t.report.addHint("a Spreed user was signed in: the server needs dialects.spreed.users and dialects.spreed.original of the recorded site")
	case strings.HasSuffix(s.Path, "/api/v1/tokens"), strings.Contains(f.Got, "authorization_not_required"):
		t.report.addHint("a Spreed user entered an access code: the server needs dialects.spreed.codes, and --set must supply one")
	case differsIn("$.payload.livekit"):
		t.report.addHint("OpenTalk's frontend 2.x took part: the server needs dialects.k3k.frontend_version of the recorded site")
	}
}

// suggestRecordedPrefix explains a request that has not reached its dialect, if the recorded site had its own prefix for that.
func (t *trial) suggestRecordedPrefix(s *transcript.Step) {
	prefixOf := func(path string) string {
		first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
		return first
	}
	prefix := prefixOf(s.Path)
	i := slices.IndexFunc(t.script.Steps, func(o transcript.Step) bool { return o.Do == "dial" && prefixOf(o.Path) == prefix })
	if i >= 0 && prefix != "" && prefix != t.script.Steps[i].Dialect {
		t.suggestSetting("dialects."+t.script.Steps[i].Dialect+".prefix", "/"+prefix)
	}
}

func (t *trial) suggestSetting(key, value string) {
	variable := "DRAGOMAN_" + strings.ToUpper(strings.ReplaceAll(key, ".", "_"))
	t.report.addHint(fmt.Sprintf("the meeting needs %s: %s; configure that, or start the server with %s=%[2]s", key, value, variable))
}

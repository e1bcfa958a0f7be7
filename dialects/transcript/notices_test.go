package transcript

import (
	"maps"
	"regexp"
	"testing"
	"time"

	"dragoman/bridge/catalog"
)

func TestNoticeKindInEveryLanguage(t *testing.T) {
	var builtIn *catalog.Catalog
	argument := regexp.MustCompile(`\{\{.*?\}\}`)
	for _, l := range builtIn.All() {
		messages := l.Messages("notice.")
		maps.Copy(messages, l.Messages("command."))
		for kind, forms := range messages {
			text := argument.ReplaceAllString(forms["other"], "X")
			if got := NoticeKind(text); got != kind && !noticePart.MatchString(kind) && (IsCheckedNotice(kind) || IsCheckedNotice(got)) {
				t.Errorf("%s: %q is recognized as %q", kind, text, got)
			}
		}
	}
}

func TestNoticeAndVotesMatchers(t *testing.T) {
	const ended = `{"$notice":"command.poll.ended","$votes":3}`
	for _, c := range []struct {
		pattern, got string
		matches      bool
	}{
		{ended, `"The poll \"Time: 5\" has ended. \"at: 9\": 1, \"b\": 2."`, true},
		{ended, `"The poll \"Lunch\" has ended. \"a\": 0, \"b\": 0."`, false},
		{ended, `"Voting is over."`, true},
		{ended, `"The timer has ended."`, false},
		{ended, `null`, false},
		{`{"$notice":"notice.spreed.handRaised"}`, `"* stopped recording"`, false},
		{`{"$notice":"notice.muted/2"}`, `"A moderator has muted you."`, true},
		{`{"$notice":"notice.muted/2"}`, `"The timer has ended."`, false},
		{`{"$votes":3}`, `[1,2]`, true},
		{`{"$votes":3}`, `[{"id":1,"count":2}]`, false},
	} {
		pattern, _ := DecodeJSON([]byte(c.pattern))
		got, _ := DecodeJSON([]byte(c.got))
		if diffs := Match(pattern, got, Vars{}, time.Time{}); (diffs == nil) != c.matches {
			t.Errorf("%s, %s: %v", c.pattern, c.got, diffs)
		}
	}
}

func TestReleasedQuestionForConsentMatches(t *testing.T) {
	const kind = "notice.recording.excluded"
	var builtIn *catalog.Catalog
	released := map[string]string{
		"en": "This meeting is being recorded without you. To be included, send /consent yes in the chat.",
		"de": "Diese Besprechung wird ohne Sie aufgezeichnet. Um mit aufgezeichnet zu werden, senden Sie /consent yes im Chat.",
	}
	matches := func(want, got string) bool { return Match(want, got, Vars{}, time.Time{}) == nil }
	for _, l := range builtIn.All() {
		old, text := released[l.Code()], l.Text(kind)
		if old == "" {
			continue
		}
		if !regexp.MustCompile("chat messages and captions|Chatnachrichten und Ihre Untertitel").MatchString(text) {
			t.Errorf("%q does not name what is recorded", text)
		}
		if !matches(old, text) || NoticeKind(old) != kind {
			t.Errorf("%q does not match %q, or is not recognized", old, text)
		}
		if matches(text, old) || matches(old, old+" More.") {
			t.Errorf("%s: another text matches", l.Code())
		}
	}
}

package replay

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"dragoman/dialects/transcript"
)

// learnScripted learns a recording against a server that sends the frames which a function returns for each run.
func learnScripted(t *testing.T, recorded []string, frames func(run int) []string) (text string, err error) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		run := 0
		var lesson *Lesson
		lesson, err = Learn(t.Context(), recordingOf(t, "x", recorded...), 2, func(ctx context.Context, s *transcript.Script, o Options) *Report {
			run++
			return tryScripted(ctx, s, o, frames(run)...)
		})
		if err == nil {
			text = transcript.Stringify(lesson.Script.Steps)
		}
	})
	return text, err
}

func TestLearnLeavesNoUndefinedVariable(t *testing.T) {
	const uses, sent = `{"type":"b","id":{"$ref":"id1"}}`, `{"type":"b","id":"7"}`
	for name, c := range map[string]struct {
		captures string
		frames   func(run int) []string
	}{
		"a dropped step": {`{"type":"a","id":{"$cap":"id1"}}`, func(int) []string { return []string{sent} }},
		"a varying list": {`{"type":"a","list":[{"$cap":"id1"}]}`, func(run int) []string {
			return []string{`{"type":"a","list":["7"` + strings.Repeat(",0", run) + `]}`, sent}
		}},
	} {
		text, err := learnScripted(t, []string{c.captures, uses}, c.frames)
		if err != nil || !strings.Contains(text, `{"type":"b","id":{"$cap":"id1"}}`) {
			t.Errorf("%s: %v in %s", name, err, text)
		}
		_, err = learnScripted(t, []string{c.captures, `{"who":"a","dir":">","t":4,"msg":"${id1}"}`}, func(run int) []string {
			return append(c.frames(run), "?")
		})
		if !errors.Is(err, transcript.ErrUndefined) {
			t.Errorf("%s, whose variable a client sends: %v", name, err)
		}
	}
}

func TestSecondLearnChoosesNewVariable(t *testing.T) {
	text, err := learnScripted(t, []string{`{"type":"a","to":{"$cap":"learned1"}}`, `{"type":"b","id":"x","peer":"x"}`}, func(run int) []string {
		return []string{`{"type":"a","to":"y"}`, fmt.Sprintf(`{"type":"b","id":"x%d","peer":"x%[1]d"}`, run)}
	})
	if err != nil || !strings.Contains(text, `"id":{"$cap":"learned2"}`) {
		t.Errorf("%v in %s", err, text)
	}
}

package dialecttest

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
)

// The dialects' tests cover the passing case. This test covers the failures.

func TestEventGaps(t *testing.T) {
	gaps := eventGaps(
		[]string{"Rendered", "Ignored", "Both", "Neither"},
		[]string{"Rendered", "Both"},
		map[string]string{"Ignored": "why", "Both": "why", "Gone": "why"},
	)
	var names []string
	for _, gap := range gaps {
		names = append(names, strings.Fields(gap)[0])
	}
	if strings.Join(names, " ") != "Both Neither Gone" {
		t.Errorf("the gaps are %q", gaps)
	}
}

type errorCounter struct {
	testing.TB
	count int
}

func (c *errorCounter) Error(...any) { c.count++ }

func TestNoticesNeedAFeed(t *testing.T) {
	const feed = "type m struct{ notices notice.Feed }; "
	for source, want := range map[string]int{
		"": 2,
		feed + "func f() { x.notices.Attach(); x.other.Observe() }":   2,
		feed + "func f() { x.notices.Observe() }":                     2,
		feed + "func f() { x.notices.Attach(); x.notices.Observe() }": 0,
	} {
		root := t.TempDir()
		err := os.CopyFS(root, fstest.MapFS{
			"go.mod":                   {},
			"bridge/events.go":         {Data: []byte("package bridge; func (Recording) key(); func (ChatGap) key()")},
			"dialects/notice/texts.go": {Data: []byte("case bridge.ChatGap:")},
			"dialects/mine/mine.go":    {Data: []byte("package mine; " + source)},
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Chdir(root + "/dialects/mine")
		gaps := &errorCounter{TB: t}
		EveryEvent(gaps, nil, nil)
		if gaps.count != want {
			t.Errorf("%q: %d gaps, want %d", source, gaps.count, want)
		}
	}
}

func TestActsThatFail(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := New(t, Options{})
		defer w.Rooms.Close(t.Context())
		for _, c := range []struct {
			act Act
			ok  bool
		}{
			{Act{Who: "a", Do: "say", Text: "hi"}, false},
			{Act{Who: "a", Do: "join", Room: "r"}, true},
			{Act{Who: "b", Do: "try wrong secret", Room: "r"}, false}, // the join succeeds
			{Act{Who: "a", Do: "dance"}, false},
			{Act{Who: "a", Do: "publish hologram"}, false},
			{Act{Who: "a", Do: "say", To: "c", Text: "hi"}, false},
			{Act{Who: "a", Do: "say", Text: "hi"}, true},
			{Act{Who: "b", Do: "saw Said 1"}, true},
			{Act{Who: "b", Do: "saw Said 2"}, false},
			{Act{Who: "b", Do: "saw said", Text: "a: hi"}, true},
			{Act{Who: "b", Do: "saw said", Text: "a: bye"}, false},
		} {
			if _, err := w.Act(c.act); (err == nil) != c.ok {
				t.Errorf("%s %s: %v", c.act.Who, c.act.Do, err)
			}
		}
	})
}

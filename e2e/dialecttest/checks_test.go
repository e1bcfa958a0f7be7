package dialecttest

import (
	"strings"
	"testing"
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

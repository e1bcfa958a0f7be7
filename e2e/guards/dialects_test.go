package guards

import (
	"os"
	"slices"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/dialects/all"
	"dragoman/dialects/transcript/quirks"
	"dragoman/e2e/driver"
)

// TestListsOfDialects compares all.List with the lists that cannot be derived from it. TestRoutes covers dialectTables.
func TestListsOfDialects(t *testing.T) {
	var names []string
	for _, e := range all.List() {
		names = append(names, e.New().Name())
	}
	compare(t, "driver.Dialects", driver.Names(), names)
	compare(t, "quirks.Names", quirks.Names(), names)
	for _, name := range names {
		for path, want := range map[string]string{
			"cmd/serve/admit_wait_test.go":        `"` + name + `": `,
			"cmd/serve/load_test.go":              `"` + name + `": `,
			"cmd/serve/meeting_test.go":           `"` + name + `": `,
			"config/deploy/cluster.sh":            " " + strings.ToUpper(name) + "=",
			"dialects/README.md":                  "(" + name + "/README.md)",
			"dialects/lobby/page/" + name + ".js": "export ",
			"docs/reference/dialects.md":          "(dialects/" + name + ".md)",
			"e2e/guards/leave_test.go":            `"` + name + `": `,
			"e2e/guards/screens_test.go":          `"` + name + `": `,
			"e2e/walk/meeting_test.go":            `{id: "` + name + `1"`,
		} {
			text, err := os.ReadFile("../../" + path)
			if err != nil {
				t.Error(err)
			} else if !strings.Contains(string(text), want) {
				t.Errorf("%s lacks the dialect %s: expected %q", path, name, want)
			}
		}
	}
}

// TestWaitingNoticesAreDeclared expects the feature from the dialects that TestMessageToWaitingRoom in e2e covers.
func TestWaitingNoticesAreDeclared(t *testing.T) {
	for name, l := range dialectTables {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(n *node) {
				s := n.newFixture(l, nil)
				defer s.close()
				l.enter(s.actor)
				got := slices.ContainsFunc(n.rooms.Sessions(), func(s bridge.LocalSession) bool {
					return s.Dialect == name && s.Shows.Has(bridge.ShowsWaitingNotices)
				})
				if want := name == "asn" || name == "livekit"; got != want {
					n.t.Errorf("ShowsWaitingNotices is %t, want %t", got, want)
				}
			})
		})
	}
}

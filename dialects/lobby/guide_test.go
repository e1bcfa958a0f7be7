package lobby

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

const hostsGuide = "../../docs/meetings.md"

// findInFile returns the first group of each match, sorted.
func findInFile(t *testing.T, path, pattern string) (found []string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
		found = append(found, string(m[1]))
	}
	if len(found) == 0 {
		t.Fatalf("%s has no match for %s", path, pattern)
	}
	slices.Sort(found)
	return found
}

func TestGuideUsesThePagesLabels(t *testing.T) {
	labels := findInFile(t, "../../bridge/catalog/languages/en.json", `"(?:page|home)\.[^"]+": "(.+)"`)
	for _, bold := range findInFile(t, hostsGuide, `\*\*(.+?)\*\*`) {
		if !slices.Contains(labels, bold) {
			t.Errorf("%s has %q in bold, but no page has that label", hostsGuide, bold)
		}
	}
}

func TestGuideListsAllShortcuts(t *testing.T) {
	got := findInFile(t, hostsGuide, `(?m)\| ([A-Z]) \|$`)
	want := findInFile(t, "page/index.html", `aria-keyshortcuts="(.+?)"`)
	if !slices.Equal(got, want) {
		t.Errorf("%s lists the keys %v, want %v", hostsGuide, got, want)
	}
}

package fileorder

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestCheck(t *testing.T) {
	const upward = "## References that run upward\n| `low.go` | `high.go` | a reason |\n"
	for readme, want := range map[string]string{
		"| `high.go` `low.go` | |\n":          "",
		"| `low.go` `high.go` | |\n":          "low.go refers upward to method of high.go: move the code, or give the reason",
		"| `low.go` `high.go` | |\n" + upward: "",
		"| `high.go` `low.go` | |\n" + upward: "low.go does not refer upward to high.go: remove the reason",
		"| `high.go` | |\n":                   "add low.go to the table of files",
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{
			"README.md": "## Files\n| `base.go` | |\n" + readme,
			"base.go":   "package p; type T struct{}",
			"low.go":    `package p; import "fmt"; func f(t T) { fmt.Sprint(t.method()) }`,
			"high.go":   "package p; func (T) method() int { return 0 }",
		} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := check(dir); err != nil || strings.Join(got, "\n") != want {
			t.Errorf("%q: got %q, %v; want %q", readme, got, err, want)
		}
	}
}

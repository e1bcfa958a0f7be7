//go:build smoke || long

package lobby

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// TestScripts runs the page's tests that need no browser (page_test).
func TestScripts(t *testing.T) {
	node, err := exec.LookPath("node")
	if err != nil {
		t.Fatal("the page's tests need Node.js 26: install it from https://nodejs.org")
	}
	tests, err := filepath.Glob("page_test/*.test.js")
	if err != nil || len(tests) == 0 {
		t.Fatalf("no tests: %v", err)
	}
	out, err := exec.CommandContext(t.Context(), node, append([]string{"--test", "--test-reporter=tap"}, tests...)...).CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

//go:build smoke || long

package lobby

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// TestScripts runs what the page does without a browser (page_test).
func TestScripts(t *testing.T) {
	node, err := exec.LookPath("node")
	if err != nil {
		t.Fatal("node is missing, which runs the tests of the page: apt-get install nodejs")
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

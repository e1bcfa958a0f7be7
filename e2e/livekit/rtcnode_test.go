//go:build long && !race

package livekit

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"
)

// TestRTCNodeSuite runs the end-to-end tests of @livekit/rtc-node, unchanged from its package, against a node.
func TestRTCNodeSuite(t *testing.T) {
	door := doorOf(startSDKNode(t))
	dir, err := filepath.Abs("../browser/livekit")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "node", "node_modules/vitest/vitest.mjs", "run", "--config", filepath.Join(dir, "vitest.config.mjs"))
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "NO_COLOR=1", "LIVEKIT_URL="+door.URL, "LIVEKIT_API_KEY="+door.Key, "LIVEKIT_API_SECRET="+door.Secret)
	out, err := cmd.CombinedOutput()
	if err != nil || !regexp.MustCompile(`Tests +32 passed \(32\)`).Match(out) {
		t.Fatalf("not all 32 tests passed (make test-long installs the packages): %v\n%s", err, out)
	}
}

// Package norace is for tests whose point is their size. The race detector makes them ten times
// as slow, and a meeting with real media that has too little time does not get slower but falls
// apart. Where such a test has goroutines, a smaller one must take the same paths with the detector.
package norace

import (
	"bytes"
	"os/exec"
	"testing"
	"time"
)

// Run runs the body of a top-level test without the race detector: in a build of its own if this
// one has the detector.
func Run(t *testing.T, body func(t *testing.T)) {
	t.Helper()
	if !watched {
		body(t)
		return
	}
	var left time.Duration // 0: no limit. A test binary that times out ends none of its children.
	if end, ok := t.Deadline(); ok {
		left = max(time.Until(end), time.Second)
	}
	//nolint:gosec // the name of a test function
	out, err := exec.CommandContext(t.Context(), "go", "test", "-race=false", "-vet=off", "-count=1", "-timeout="+left.String(),
		"-v", "-run=^"+t.Name()+"$", ".").CombinedOutput()
	// With a margin, so that go test -json takes no line of it for one of this process.
	t.Logf("without the race detector:\n| %s", bytes.ReplaceAll(bytes.TrimSpace(out), []byte("\n"), []byte("\n| ")))
	if err != nil || !bytes.Contains(out, []byte("--- PASS: "+t.Name()+" (")) {
		t.Fatalf("it has not passed: %v", err)
	}
}

//go:build long && !race

package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestDemoWithOnlyLoopback(t *testing.T) {
	out, err := exec.CommandContext(t.Context(), "unshare", "--net", "--map-root-user", "sh", "-c", `ip link set lo up && exec "$@"`, "sh",
		os.Args[0], "-test.run=^TestDemo$", "-test.v").CombinedOutput()
	if err != nil || !strings.Contains(string(out), "--- PASS: TestDemo") {
		t.Fatalf("the demo failed in a network namespace: %v\n%s", err, out)
	}
}

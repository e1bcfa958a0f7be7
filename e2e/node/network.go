package node

import (
	"os/exec"
	"strings"
	"testing"
)

// IP runs iproute2's ip command with the given arguments.
func IP(t testing.TB, args string) {
	t.Helper()
	if out, err := exec.Command("ip", strings.Fields(args)...).CombinedOutput(); err != nil {
		t.Fatalf("ip %s: %v: %s(this test needs root, and Debian's iproute2: \"make test-long\" installs it)", args, err, out)
	}
}

//go:build long

package port

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
)

// The test needs root or user namespaces, and Debian's iproute2.
func TestSourceAddressesInNamespace(t *testing.T) {
	if !ownNetwork(t, "10.1.0.1/24", "10.1.0.5/24", "fd01::1/64", "fd01::5/64") {
		return
	}
	forBothDevices(t, func(t *testing.T, portable bool) {
		checkSources(t, portable, []sourceCase{{"0.0.0.0:0", "10.1.0.1", "10.1.0.5"}, {":0", "10.1.0.1", "10.1.0.5"}, {":0", "fd01::1", "fd01::5"}})
	})
}

// ownNetwork runs the test once more, in a network of its own that has these addresses. It
// reports whether this is that run.
func ownNetwork(t *testing.T, addresses ...string) bool {
	t.Helper()
	const mark = "PORT_TEST_NETWORK"
	if os.Getenv(mark) != "" {
		for _, args := range append([]string{"link set lo up"}, addresses...) {
			if strings.Contains(args, "/") {
				args = fmt.Sprintf("addr add %s dev lo", args)
			}
			if out, err := exec.Command("ip", strings.Fields(args)...).CombinedOutput(); err != nil {
				t.Fatalf("ip %s: %v: %s", args, err, out)
			}
		}
		return true
	}
	c := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	c.Env = append(os.Environ(), mark+"=1")
	c.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWNET | syscall.CLONE_NEWUSER,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getgid(), Size: 1}},
	}
	out, err := c.CombinedOutput()
	if err != nil {
		t.Fatalf("in a network of its own: %v\n%s(this needs user namespaces, and Debian's iproute2)", err, out)
	}
	t.Logf("in a network of its own:\n%s", out)
	return false
}

package doctor

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestDoctorAndSmallBuffers uses a fake /proc/sys, because a test cannot change the kernel's limits.
func TestDoctorAndSmallBuffers(t *testing.T) {
	c := &checkup{kernel: t.TempDir()}
	core := filepath.Join(c.kernel, "net", "core")
	if err := os.MkdirAll(core, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"rmem_max": "212992\n", "wmem_max": "9999999\n"} {
		if err := os.WriteFile(filepath.Join(core, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var advice []string
	for _, f := range checkSystem(t.Context(), c) {
		if f.What == "udp buffer" && f.Grade == "warn" {
			advice = append(advice, f.Advice)
		}
	}
	if len(advice) != 1 || !strings.Contains(advice[0], "sysctl -w net.core.rmem_max=") {
		t.Errorf("%q", advice)
	}
}

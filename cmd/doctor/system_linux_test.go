package doctor

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// adviseOnBuffers uses a fake /proc/sys, because a test cannot change the kernel's limits.
func adviseOnBuffers(t *testing.T, c *checkup, receiveLimit string) string {
	t.Helper()
	c.kernel = t.TempDir()
	core := filepath.Join(c.kernel, "net", "core")
	if err := os.MkdirAll(core, 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"rmem_max": receiveLimit + "\n", "wmem_max": "9999999\n"} {
		if err := os.WriteFile(filepath.Join(core, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var warnings []string
	for _, f := range checkSystem(t.Context(), c) {
		if f.What == "udp buffer" && f.Grade == "warn" {
			warnings = append(warnings, f.Text+": "+f.Advice)
		}
	}
	return strings.Join(warnings, "\n")
}

func TestDoctorAndSmallBuffers(t *testing.T) {
	for restart, c := range map[string]*checkup{"restart the node": {}, "systemctl restart dragoman": {unit: unit{}}} {
		got := adviseOnBuffers(t, c, "212992")
		isLasting := strings.Contains(got, "echo net.core.rmem_max=2097152 >> /etc/sysctl.d/")
		if !isLasting || !strings.Contains(got, restart) || strings.Contains(got, "wmem_max") {
			t.Errorf("the advice is %q", got)
		}
	}
}

func TestDoctorReadsTheBuffersOfARunningNode(t *testing.T) {
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	if err := errors.Join(socket.SetReadBuffer(100000), socket.SetWriteBuffer(50000)); err != nil {
		t.Fatal(err)
	}
	c := &checkup{}
	c.cfg.Media.UDP = socket.LocalAddr().String()
	if got := adviseOnBuffers(t, c, "9999999"); got != "" {
		t.Errorf("without a running node: %s", got)
	}
	c.running = true
	const want = "net.core.rmem_max is 9999999, but the running node got only 100000 bytes when it started: restart the node\n" +
		"net.core.wmem_max is 9999999, but the running node got only 50000 bytes when it started: restart the node"
	if got := adviseOnBuffers(t, c, "9999999"); got != want {
		t.Errorf("got %q", got)
	}
}

//go:build long

package serve

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestFail2banFilter checks that the sample filter matches each failed login once.
func TestFail2banFilter(t *testing.T) {
	refuseTwoLogins(t, func(t *testing.T, log string) {
		file := filepath.Join(t.TempDir(), "log")
		if err := os.WriteFile(file, []byte(log), 0o600); err != nil {
			t.Fatal(err)
		}
		const filter = "../../config/deploy/fail2ban/filter.d/dragoman.conf"
		out, err := exec.Command("fail2ban-regex", "--print-all-matched", file, filter).CombinedOutput()
		if err != nil || !strings.Contains(string(out), "2 matched") {
			t.Errorf("fail2ban-regex: %v\n%s\n%s", err, out, log)
		}
	})
}

//go:build unix

package doctor

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOtherSiteOnTheSharedPort(t *testing.T) {
	const (
		start  = "echo '# configuration file /n.conf:\n"
		site   = "http { server { listen 443 ssl; } }\n"
		shared = "stream { server { listen 443; proxy_pass $dragoman_route; } }\n"
	)
	c := &checkup{}
	c.cfg.TLS.Mode, c.cfg.HTTP.ReturnTo = "off", "127.0.0.1:8443"
	for script, want := range map[string]string{
		start + shared + site + "'": "fail /n.conf:2 listens on port 443, which /n.conf:1",
		start + shared + "'":        "nginx ok",
		start + site + "'":          "[]",
		"exit 1":                    "warn not checked",
	} {
		dir := t.TempDir()
		os.WriteFile(filepath.Join(dir, "nginx"), []byte("#!/bin/sh\n"+script), 0o700)
		t.Setenv("PATH", dir)
		if got := fmt.Sprint(checkNginx(t.Context(), c)); !strings.Contains(got, want) {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

//go:build long && !race

package proxies

import (
	"context"
	"fmt"
	"net"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"dragoman/config"
	"dragoman/e2e/node"
)

// TestLargeMetadataBehindNginx resumes and fully reconnects rtc-node behind the sample, without TLS.
func TestLargeMetadataBehindNginx(t *testing.T) {
	const key, secret = "app", "0123456789abcdef0123456789abcdef"
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Dialects = []config.Dialect{{Name: "livekit", Enabled: true, Hosts: []string{"localhost"}, Settings: map[string]any{
			"keys": []any{map[string]any{"key": key, "secret": secret}},
		}}}
	}})
	site, _, _ := strings.Cut(sample(t, "nginx.conf"), "server {\n    listen 80;")
	site = regexp.MustCompile(`(?m)^ *(listen \[|ssl_|access_log).*$`).ReplaceAllString(site, "")
	addr := runProxy(t, "nginx", func(dir, at string) string {
		head, _, _ := strings.Cut(fmt.Sprintf(nginx, dir, at, ""), "  server {")
		return head + strings.NewReplacer("443 ssl http2", at, "127.0.0.1:8080", n.Ports().HTTP).Replace(site) + "}\n"
	})
	_, port, _ := net.SplitHostPort(addr)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if out, err := exec.CommandContext(ctx, "node", "../browser/livekit/reconnect.mjs", port, key, secret).CombinedOutput(); err != nil {
		t.Fatalf("rtc-node did not reconnect (make test-long installs the packages): %v\n%s", err, out)
	}
}

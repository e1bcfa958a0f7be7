//go:build long && !race

package proxies

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/config"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// TestOpenTalkBehindNginx uses the location block of the sample, without TLS, on a site without the LiveKit dialect.
func TestOpenTalkBehindNginx(t *testing.T) {
	n := node.Start(t, node.Options{Config: func(c *config.Config) {
		c.Dialects = []config.Dialect{{Name: "k3k", Enabled: true}, {Name: "livekit"}}
	}})
	location := regexp.MustCompile(`location / {[^}]*}`)
	block := strings.NewReplacer("127.0.0.1:8080", n.Ports().HTTP, "$dragoman_connection", "$connection_upgrade").
		Replace(location.FindString(sample(t, "nginx-443.conf")))
	addr := runProxy(t, "nginx", func(dir, at string) string {
		return location.ReplaceAllLiteralString(fmt.Sprintf(nginx, dir, at, ""), block)
	})
	var all []driver.Member
	for _, name := range []string{"Ann", "Ben"} {
		m := driver.Member{Name: name, Driver: driver.OpenTalk().New(driver.Options{Addr: addr, Path: "/k3k", Name: name})}
		t.Cleanup(m.Close)
		all = append(all, m)
	}
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	err := driver.Each(ctx, all, func(ctx context.Context, m driver.Member) error {
		if err := m.Join(ctx, "meeting", bridge.NoRole); err != nil {
			return err
		}
		return m.Publish(ctx, bridge.Camera)
	})
	if err == nil {
		err = driver.Look(ctx, all, all).Err()
	}
	if err != nil {
		t.Fatal(err)
	}
}

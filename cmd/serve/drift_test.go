package serve

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"dragoman/bridge"
	"dragoman/bridge/notify"
	"dragoman/config"
)

func TestDriftFollowsAReload(t *testing.T) {
	runVirtual(t, func(t *testing.T) {
		nodes := newClusterWith(t, func(c *config.Config) {
			if c.Cluster.Node == "b" {
				c.Lobby.Title, c.Limits.LiveCameras, c.Limits.Connections = "Other", 7, 777
			}
		}, "a", "b")
		expect := func(want string) {
			t.Helper()
			wait(t, "the differences are "+want, func() bool { return fmt.Sprint(nodes[0].findPending(t.Context()).DifferingNodes) == want })
		}
		expect("[{b [limits.live_cameras lobby.title]}]")
		file := nodes[1].cfg
		file.Lobby, file.Limits = nodes[0].cfg.Lobby, nodes[0].cfg.Limits
		nodes[1].reloader.read = func() (config.Config, error) { return file, nil }
		if _, err := nodes[1].Reload(t.Context()); err != nil {
			t.Fatal(err)
		}
		expect("[{b [lobby.title]}]") // needs a restart
	})
}

func TestDigestsOfSecrets(t *testing.T) {
	digest := func(secret, siteKey string) map[string]string {
		c, file := config.Default(), filepath.Join(t.TempDir(), "secret")
		os.WriteFile(file, []byte(secret), 0o600)
		c.Webhooks = []notify.Webhook{{Secret: bridge.Secret(secret)}}
		c.Dialects = []config.Dialect{{Name: "asn", Enabled: true, Settings: map[string]any{"callback_secret_file": file, "user_file": file}}}
		digests, err := c.DigestShared(Sections(), []byte(siteKey))
		if err != nil {
			t.Fatal(err)
		}
		return digests
	}
	otherSecret, otherSite := digest("two", "site"), digest("one", "other site")
	var differing []string
	for key, value := range digest("one", "site") {
		if value == otherSite[key] {
			t.Errorf("the digest of %s does not depend on the site's key", key)
		}
		if value != otherSecret[key] {
			differing = append(differing, key)
		}
	}
	slices.Sort(differing)
	if strings.Join(differing, " ") != "dialects.asn.callback_secret webhooks" {
		t.Errorf("differing keys: %v", differing)
	}
}

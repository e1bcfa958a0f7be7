package config

import (
	"slices"
	"strings"
	"testing"

	"dragoman/e2e/testkit"
)

// TestImports enforces the dependency rule: this package imports only the packages whose structs it fills, and
// parsers.
func TestImports(t *testing.T) {
	allowed := []string{
		"dragoman/bridge", "dragoman/bridge/gate", "dragoman/bridge/notify", "dragoman/bridge/store", "dragoman/cluster", "dragoman/cluster/livekit", "dragoman/cluster/relay", "dragoman/media",
		"dragoman/config/textfile", "dragoman/bridge/catalog",
		"github.com/spf13/pflag", "github.com/spf13/viper", "go.yaml.in/yaml/v3",
	}
	for _, path := range testkit.Imports(t, "config")["dragoman/config"] {
		foreign := strings.Contains(path, ".") || strings.HasPrefix(path, "dragoman/")
		if foreign && !slices.Contains(allowed, path) {
			t.Errorf("config imports %s: it may import only parsers and the packages whose structs it fills", path)
		}
	}
}

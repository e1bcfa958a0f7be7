package serve

import (
	"slices"
	"strings"
	"testing"

	"dragoman/e2e/testkit"
)

// TestLibraryImports confines each replaceable library to the packages listed.
func TestLibraryImports(t *testing.T) {
	rules := []struct {
		library string
		places  []string
		why     string
	}{
		{"github.com/prometheus/", []string{"dragoman/cmd/serve"}, "all metric names are in cmd/serve/metrics_list.go"},
		{"go.opentelemetry.io/", []string{"dragoman/cmd/serve/tracing"}, "spans come from wrapped ports and hooks"},
		{"github.com/minio/", []string{"dragoman/media/recorder"}, "only recordings are stored in S3"},
		{"github.com/go-text/", []string{"dragoman/media/scene/label"}, "only the names in recordings are drawn"},
		{"github.com/emiago/", []string{"dragoman/dialects/sip", "dragoman/dialects/sip/siptest"}, "only the SIP dialect parses SIP"},
		{"github.com/miekg/dns", []string{"dragoman/dialects/sip/locate", "dragoman/dialects/sip/siptest"}, "only NAPTR records are beyond the standard resolver"},
		{"github.com/spf13/viper", []string{"dragoman/config"}, "only config reads configurations"},
		{"go.yaml.in/yaml", []string{"dragoman/config", "dragoman/dialects/spreed/serverconf"}, "only config reads configurations, and the import writes one"},
		{"github.com/caddyserver/", []string{"dragoman/cmd/serve/certs"}, "certificates come from one place"},
		{"github.com/spf13/cobra", []string{"dragoman/cmd/dragoman"}, "the command line is one folder"},
		{"dragoman/dialects/all", []string{"dragoman/cmd/serve", "dragoman/cmd/dragoman", "dragoman/cmd/doctor"}, "only the commands list the dialects"},
		{"github.com/santhosh-tekuri/", []string{"dragoman/e2e/dialecttest"}, "only tests validate frames against a schema"},
		{"github.com/zitadel/", []string{"dragoman/bridge/gate/oidctest"}, "only tests need an issuer of their own"},
		{"dragoman/bridge/gate/oidctest", nil, "only tests need an issuer of their own"},
		{"github.com/livekit/server-sdk-go", []string{"dragoman/cluster/livekit", "dragoman/cluster/livekit/quiet", "dragoman/cluster/livekit/internal/sdkhook", "dragoman/cluster/livekit/guest", "dragoman/cluster/livekit/livekittest", "dragoman/e2e/driver", "dragoman/e2e/agents/agenttest"}, "only the federation and LiveKit's scripted clients know its SDK"},
		{"dragoman/cluster/livekit/livekittest", []string{"dragoman/e2e/livekit"}, "only tests start a LiveKit server"},
		{"dragoman/cmd/", []string{"dragoman/cmd/dragoman", "dragoman/cmd/doctor", "dragoman/cmd/serve", "dragoman/cmd/serve/certs", "dragoman/e2e/node"}, "commands are not a library"},
	}
	for who, imports := range testkit.Imports(t, ".") {
		for _, path := range imports {
			for _, r := range rules {
				if strings.HasPrefix(path, r.library) && !slices.Contains(r.places, who) {
					t.Errorf("%s imports %s: %s", who, path, r.why)
				}
			}
		}
	}
}

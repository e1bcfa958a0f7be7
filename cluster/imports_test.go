package cluster_test

import (
	"strings"
	"testing"

	"dragoman/e2e/testkit"
)

// TestImports checks the dependency rule for this folder: imports point towards bridge (CONTRIBUTING.md).
func TestImports(t *testing.T) {
	const root = "dragoman/cluster"
	rules := map[string]struct {
		may []string // besides the standard library
		why string
	}{
		root:                 {[]string{"dragoman/bridge", root + "/link", root + "/membership", root + "/placement"}, "cluster combines rooms, gossip and links; it is independent of dialects and media"},
		root + "/membership": {[]string{"dragoman/bridge", "dragoman/bridge/udpsource", root + "/link", "dragoman/config/textfile", "github.com/hashicorp/memberlist"}, "membership tracks nodes and is independent of rooms"},
		root + "/placement":  {[]string{"dragoman/bridge", root + "/link", root + "/membership"}, "placement picks nodes for rooms and does not run rooms"},
		root + "/load":       {[]string{"dragoman/bridge"}, "admission control decides on numbers that its caller measures"},
		root + "/link":       {[]string{"dragoman/bridge", "dragoman/bridge/catalog", "dragoman/config/textfile", "google.golang.org/grpc"}, "a link carries commands and events between nodes"},
		root + "/relay":      {[]string{"dragoman/bridge", root + "/link", "dragoman/media", "dragoman/media/forward"}, "relays connect the media engines of nodes; they need no dialect, and only link's messages from the cluster"},
		root + "/livekit": {[]string{
			"dragoman/bridge/transcription", "dragoman/bridge/catalog",
			"dragoman/bridge", "dragoman/media", "dragoman/media/forward", "github.com/google/uuid", "github.com/livekit/protocol",
			"github.com/livekit/server-sdk-go/v2", "github.com/pion", root + "/livekit/quiet", "github.com/twitchtv/twirp", "google.golang.org/protobuf",
			root + "/livekit/internal/sdkhook", "dragoman/media/inbound", "dragoman/media/layer",
		}, "federation connects rooms and media to LiveKit; it is independent of dialects and of other nodes"},
		root + "/livekit/internal/sdkhook": {[]string{"github.com/livekit/protocol", "github.com/livekit/server-sdk-go/v2", "github.com/pion"}, "it only configures the SDK's peer connections"},

		root + "/livekit/quiet":       {[]string{"github.com/livekit/protocol", "github.com/livekit/server-sdk-go/v2", "go.uber.org/zap"}, "it only disables the SDK's logging"},
		root + "/livekit/guest":       {[]string{"github.com/livekit/protocol", "github.com/livekit/server-sdk-go/v2", "github.com/pion", root + "/livekit/quiet", root + "/livekit/internal/sdkhook", "dragoman/media/synth"}, "it joins like a LiveKit client and knows a server only by its address"},
		root + "/livekit/livekittest": {[]string{"github.com/livekit/protocol", "github.com/pion", "github.com/thesyncim/gopus", "github.com/livekit/server-sdk-go/v2", root + "/livekit/guest", root + "/livekit/quiet", "dragoman/e2e/testkit", "dragoman/e2e/testkit/vacant"}, "tests use it to start a LiveKit server and join it as a LiveKit client"},
		root + "/clustertest":         {[]string{"dragoman/bridge", root, root + "/link", root + "/membership", "dragoman/e2e/memnet", "github.com/hashicorp/memberlist"}, "dialect tests import it, so it may depend only on the cluster and in-memory connections"},
	}
	seen := 0
	for pkg, imports := range testkit.Imports(t, "cluster") {
		rule, known := rules[pkg]
		if !known {
			t.Errorf("%s is a new package: add a rule for its imports to this test", pkg)
			continue
		}
		seen++
		for _, path := range imports {
			if !mayImport(path, rule.may) {
				t.Errorf("%s must not import %s: %s", pkg, path, rule.why)
			}
		}
	}
	if seen < 2 {
		t.Errorf("only %d packages were checked", seen)
	}
}

func mayImport(path string, may []string) bool {
	first, _, _ := strings.Cut(path, "/")
	if !strings.Contains(first, ".") && first != "dragoman" {
		return true
	}
	for _, p := range may {
		if path == p || strings.HasPrefix(path, p+"/") && !strings.HasPrefix(p, "dragoman") {
			return true
		}
	}
	return false
}

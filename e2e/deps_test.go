package e2e

import (
	"path"
	"strings"
	"testing"

	"dragoman/e2e/testkit"
)

// TestImports enforces the import rules of this folder. Test files may import more than their package.
func TestImports(t *testing.T) {
	packages := testkit.Imports(t, "e2e")
	for pkg, rule := range map[string]struct {
		may []string // allowed imports, from this module and others
		why string
	}{
		"transcript": {
			[]string{"dragoman/dialects/transcript", "dragoman/dialects/transcript/*", "dragoman/e2e/transcript/replay"},
			"it only forwards the released API",
		},
		"transcript/replay": {
			[]string{
				"dragoman/dialects", "dragoman/dialects/transcript", "dragoman/dialects/transcript/quirks", "dragoman/dialects/transcript/transport",
				"dragoman/dialects/transcript/lkview", "dragoman/e2e/memnet", "dragoman/config/textfile", "github.com/gorilla/websocket",
				"dragoman/dialects/transcript/naming",
			},
			"transcripts depend only on the wire format, so that they can be played against any server",
		},
		"transcript/report": {[]string{"dragoman/dialects/transcript", "dragoman/e2e/transcript/replay"}, "it only formats results"},
		"transcript/listing": {
			[]string{
				"dragoman/dialects/transcript", "dragoman/dialects/transcript/quirks", "dragoman/dialects/transcript/lkview",
				"dragoman/e2e/transcript/replay", "dragoman/e2e/transcript/report", "dragoman/config/textfile",
			},
			"it only formats transcripts and results",
		},
		"transcript/media": {
			[]string{
				"dragoman/dialects/asn", "dragoman/dialects/transcript/lkproto", "dragoman/e2e/stage", "dragoman/e2e/transcript/replay",
				"dragoman/e2e/transcript", "dragoman/dialects/transcript/ber",
			},
			"it only connects the released API to the stage and the admin API",
		},
		"transcript/load": {
			[]string{
				"dragoman/dialects/asn", "dragoman/dialects/transcript", "dragoman/dialects/transcript/*", "dragoman/e2e/stage",
				"dragoman/e2e/transcript/media", "dragoman/e2e/transcript/replay",
			},
			"it only runs replays, and reaches the server over the network",
		},
		"transcript/transcripttest": {
			[]string{"dragoman/e2e/testkit", "dragoman/dialects/transcript", "dragoman/e2e/transcript/replay"},
			"it only connects transcripts to the testing package",
		},
		"dragomantest": {
			[]string{
				"dragoman/bridge", "dragoman/config", "dragoman/config/textfile", "dragoman/dialects/asn", "dragoman/dialects/livekit",
				"dragoman/e2e/driver", "dragoman/e2e/node", "dragoman/e2e/transcript", "dragoman/e2e/transcript/*", "dragoman/media/synth",
			},
			"it only connects nodes, drivers and replays to the tests of other modules",
		},
		"memnet":         {nil, "the replay and the cluster's tests use it"},
		"netline":        {[]string{"golang.org/x/sys/unix"}, "it only carries frames"},
		"testkit":        {nil, "the tests of every folder use it"},
		"testkit/api":    {nil, "it only inspects types"},
		"testkit/leaks":  {[]string{"dragoman/e2e/testkit", "go.uber.org/goleak"}, "it only inspects goroutines"},
		"testkit/vacant": {nil, "it only probes ports"},
		"dialecttest": {
			[]string{
				"dragoman/bridge", "dragoman/bridge/bridgetest", "dragoman/cluster/clustertest", "dragoman/e2e/testkit", "dragoman/dialects",
				"dragoman/bridge/gate", "dragoman/bridge/persist", "dragoman/bridge/recording", "github.com/santhosh-tekuri/jsonschema/v6", "github.com/gorilla/websocket",
				"dragoman/dialects/transcript", "dragoman/e2e/transcript/replay",
			},
			"the tests of every dialect use it, so it must not import a dialect",
		},
		"driver": {
			[]string{
				"dragoman/bridge", "dragoman/dialects/*", "dragoman/media/synth",
				"github.com/gorilla/websocket", "github.com/pion/webrtc/v4",
				"dragoman/cluster/livekit/guest", "dragoman/cluster/livekit/quiet", "github.com/livekit/protocol/auth",
				"github.com/livekit/protocol/livekit", "github.com/livekit/server-sdk-go/v2",
			},
			"drivers combine a dialect's client with synthetic devices, and reach the server only over the network",
		},
		"stage":   {[]string{"dragoman/bridge/sdpscan", "dragoman/dialects/transcript", "dragoman/dialects/transcript/lkproto", "dragoman/dialects/transcript/lkview", "dragoman/e2e/transcript/replay", "dragoman/media/synth"}, "the stage only adds media to transcripts"},
		"guards":  {nil, "guards are tests"},
		"demo":    {[]string{"dragoman/bridge", "dragoman/e2e/driver", "dragoman/media/synth"}, "the demo only scripts drivers and configures their devices"},
		"browser": {[]string{"github.com/chromedp/*", "github.com/gorilla/websocket"}, "the browser knows a server only by its address"},
		"livekit": {
			[]string{
				"dragoman/cluster/livekit/livekittest", "dragoman/e2e/driver",
			},
			"the driver of LiveKit's clients must not depend on a node",
		},
		"node": {
			[]string{
				"dragoman/bridge", "dragoman/bridge/catalog", "dragoman/cmd/ctl", "dragoman/cmd/serve", "dragoman/config", "dragoman/dialects/admin", "dragoman/e2e/testkit",
				"dragoman/bridge/bridgetest", "dragoman/bridge/store/storetest", "dragoman/cluster", "dragoman/cluster/clustertest", "dragoman/dialects",
				"dragoman/media/live/livetest", // only for FakeStreams, because the gate has no FFmpeg
			},
			"a test node is the real server with its real configuration",
		},
		".": {nil, "scenarios are tests"},
	} {
		imports, found := packages[path.Join("dragoman/e2e", pkg)]
		if !found {
			t.Errorf("package e2e/%s does not exist", pkg)
		}
		for _, path := range imports {
			foreign := strings.Contains(strings.SplitN(path, "/", 2)[0], ".") || strings.HasPrefix(path, "dragoman/")
			if foreign && !allowed(rule.may, path) {
				t.Errorf("e2e/%s imports %s: %s", pkg, path, rule.why)
			}
		}
	}
}

func allowed(may []string, path string) bool {
	for _, m := range may {
		if prefix, ok := strings.CutSuffix(m, "/*"); ok && strings.HasPrefix(path, prefix+"/") || m == path {
			return true
		}
	}
	return false
}

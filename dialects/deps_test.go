package dialects_test

import (
	"slices"
	"strings"
	"testing"

	"dragoman/e2e/testkit"
)

// forbidden lists the imports that non-test code below dialects must not use, with the reasons.
var forbidden = []struct{ prefix, why string }{
	{"github.com/pion/", "dialects must not depend on Pion: negotiate through bridge.Peer"},
	{"github.com/livekit/", "dialects must not depend on LiveKit: federation is behind bridge.Host; only the LiveKit dialect imports its protocol messages"},
	{"github.com/hashicorp/memberlist", "dialects must not depend on the cluster: rooms are behind bridge.Host"},
	{"google.golang.org/grpc", "dialects must not depend on the cluster: rooms are behind bridge.Host"},
	{"github.com/prometheus/", "dialects count in dialects.Counts: only cmd/serve names metrics"},
	{"github.com/spf13/", "dialects must not depend on how configuration is read: use Env.Config"},
	{"dragoman/media", "dialects must not depend on the SFU: negotiate through bridge.Peer"},
	{"dragoman/cluster", "dialects must not depend on the cluster: rooms are behind bridge.Host"},
	{"dragoman/config", "config imports dialects, never the reverse: use Env.Config"},
	{"dragoman/cmd", "commands import dialects, never the reverse"},
	{"dragoman/e2e", "only tests may import e2e"},
	{"sync", "a connection runs in one goroutine and needs no lock; shared state belongs in the room"},
}

// transcriptImports lists all that each package of the transcript folder may import besides the standard library.
// They are not dialects and may use locks. They know only wire formats, so that they work with any server.
var transcriptImports = map[string][]string{
	"":             {"dragoman/bridge/catalog", "dragoman/bridge/sdpscan", "dragoman/config/textfile", "dragoman/dialects/ahoy/percent", transcripts + "/quirks"},
	"/quirks":      nil,
	"/ber":         {"dragoman/dialects/asn/rose"},
	"/lkproto":     {"github.com/livekit/protocol/livekit", "google.golang.org/protobuf/", "github.com/golang-jwt/jwt/v5"},
	"/lkview":      {"dragoman/bridge/sdpscan"},
	"/naming":      {transcripts, transcripts + "/quirks", transcripts + "/lkview"},
	"/transport":   {"dragoman/dialects", transcripts, "github.com/gorilla/websocket"},
	"/record":      {"dragoman/bridge", "dragoman/bridge/catalog", "dragoman/dialects", transcripts, transcripts + "/quirks", transcripts + "/lkview", transcripts + "/naming", transcripts + "/transport", "github.com/gorilla/websocket"},
	"/unsupported": {"dragoman/dialects", "dragoman/dialects/admin", transcripts, "github.com/gorilla/websocket"},
	"/tap": {
		"dragoman/bridge", "dragoman/dialects", "dragoman/dialects/admin", transcripts, transcripts + "/ber", transcripts + "/lkproto",
		transcripts + "/quirks", transcripts + "/record", "dragoman/bridge/sdpscan", "github.com/gorilla/websocket",
	},
}

const transcripts = "dragoman/dialects/transcript"

// TestImports checks the dependency rule of this folder.
func TestImports(t *testing.T) {
	packages := testkit.Imports(t, "dialects")
	for pkg, imports := range packages {
		for _, path := range imports {
			if why := importViolation(pkg, path); why != "" {
				t.Errorf("%s imports %s: %s", pkg, path, why)
			}
		}
	}
	if len(packages) < 2 {
		t.Errorf("only %d packages were checked", len(packages))
	}
}

// importViolation returns why a package must not import a path, or "" if it may.
func importViolation(from, path string) string {
	if path == "dragoman/config/textfile" && !strings.HasPrefix(from, transcripts) { // it imports no other code of the project
		return ""
	}
	if pkg, ok := strings.CutPrefix(from, transcripts); ok {
		first, _, _ := strings.Cut(path, "/")
		listed := func(p string) bool { return p == path || strings.HasSuffix(p, "/") && strings.HasPrefix(path, p) }
		if first != "dragoman" && !strings.Contains(first, ".") || slices.ContainsFunc(transcriptImports[pkg], listed) {
			return ""
		}
		return "transcripts depend only on wire formats: see transcriptImports"
	}
	if strings.HasPrefix(from+"/", "dragoman/dialects/livekit/") && strings.HasPrefix(path, "github.com/livekit/protocol/") {
		return ""
	}
	if from == "dragoman/dialects/sip" && path == "sync" { // it has its own listeners, which share a connection limit
		return ""
	}
	if from == "dragoman/dialects/player" && path == "sync" { // it serves no room, and all viewers' requests share one cache
		return ""
	}
	for _, f := range forbidden {
		if path == f.prefix || strings.HasSuffix(f.prefix, "/") && strings.HasPrefix(path, f.prefix) ||
			strings.HasPrefix(f.prefix, "dragoman/") && strings.HasPrefix(path, f.prefix+"/") {
			return f.why
		}
	}
	const root = "dragoman/dialects"
	mine, isDialect := strings.CutPrefix(from, root+"/")
	other, ofDialect := strings.CutPrefix(path, root+"/")
	if !ofDialect || from == root+"/all" || isDialect && (other == "notice" || strings.HasPrefix(other, "internal/")) {
		return ""
	}
	mine, _, _ = strings.Cut(mine, "/")
	other, _, _ = strings.Cut(other, "/")
	if !isDialect || mine != other {
		return "dialects must not depend on each other: they interact only through rooms"
	}
	return ""
}

// The import rule accepts and rejects the expected paths.
func TestImportViolation(t *testing.T) {
	for _, c := range []struct {
		from, path string
		fine       bool
	}{
		{"dragoman/dialects", "dragoman/bridge", true},
		{"dragoman/dialects", "sync/atomic", true},
		{"dragoman/dialects", "sync", false},
		{"dragoman/dialects/ahoy", "dragoman/dialects", true},
		{"dragoman/dialects/ahoy/client", "dragoman/dialects/ahoy/percent", true},
		{"dragoman/dialects/ahoy", "dragoman/dialects/spreed/wire", false},
		{"dragoman/dialects", "dragoman/dialects/ahoy", false},
		{"dragoman/dialects/ahoy/client", "dragoman/dialects/internal/clientloop", true},
		{"dragoman/dialects/internal/clientloop", "dragoman/dialects/ahoy", false},
		{"dragoman/dialects/all", "dragoman/dialects/ahoy", true},
		{"dragoman/dialects/ahoy", "github.com/pion/webrtc/v4", false},
		{"dragoman/dialects/livekit", "github.com/livekit/protocol/auth", true},
		{"dragoman/dialects/livekit", "github.com/livekit/server-sdk-go/v2", false},
		{"dragoman/dialects/ahoy", "github.com/livekit/protocol/auth", false},
		{"dragoman/dialects/ahoy", "github.com/hashicorp/memberlist", false},
		{"dragoman/dialects/ahoy", "dragoman/media/sdp", false},
		{"dragoman/dialects/ahoy", "dragoman/mediation", true},
		{"dragoman/dialects/ahoy", transcripts, false},
		{transcripts + "/tap", "sync", true},
		{transcripts + "/tap", "dragoman/e2e/transcript", false},
		{transcripts + "/record", "dragoman/dialects/ahoy", false},
	} {
		if why := importViolation(c.from, c.path); (why == "") != c.fine {
			t.Errorf("%s imports %s: %q", c.from, c.path, why)
		}
	}
}

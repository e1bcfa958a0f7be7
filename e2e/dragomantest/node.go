package dragomantest

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"testing"
	"time"

	"dragoman/config"
	"dragoman/dialects/livekit"
	"dragoman/e2e/node"
	"dragoman/e2e/transcript/media"
)

const defaultTimeout = 30 * time.Second

// Options configures [Start]. The zero value gives the node of "dragoman serve --dev".
type Options struct {
	// ConfigFile is the path of a configuration file, and Config is the text of one, in YAML. Set at most one of them.
	// With either, the process's DRAGOMAN_ variables also apply.
	//
	// The node runs in development mode. It ignores the keys for listeners, public addresses, TLS, TURN, SIP, admin
	// keys, storage and the cluster, so that it cannot disturb the site that uses the file.
	ConfigFile, Config string
	// ContactServices lets the node contact the configuration's webhooks, mail server, trace collector, LiveKit servers
	// and login services. Without it, the node sends them nothing, and refuses the logins that need a service.
	ContactServices bool
	// Timeout limits each action and each wait of the node's clients. The default is 30 s.
	Timeout time.Duration
	// Log receives the node's log. By default, warnings and errors go to the test's output.
	Log *slog.Logger
}

// Node is a running server with a temporary store, on free ports of 127.0.0.1. It is safe for concurrent use.
type Node struct {
	node    *node.Node
	config  config.Config
	key     livekit.Key // zero if LiveKit is disabled
	timeout time.Duration
}

// Start starts a node, which stops when the test ends.
func Start(t testing.TB, o Options) *Node {
	t.Helper()
	cfg, err := loadConfig(t, o)
	if err != nil {
		t.Fatalf("invalid configuration of the test node: %v", err)
	}
	n := &Node{config: cfg, timeout: cmp.Or(o.Timeout, defaultTimeout)}
	n.node = node.Start(t, node.Options{Config: func(c *config.Config) { *c = cfg }, Level: slog.LevelWarn, Log: o.Log})
	section := livekit.DefaultConfig()
	if err := cfg.Section(string(LiveKit))(&section); err != nil {
		t.Fatalf("invalid configuration of LiveKit: %v", err)
	}
	if keys := section.EffectiveKeys(cfg.Dev); len(keys) > 0 {
		n.key = keys[0]
	}
	return n
}

// URL returns the address of the shared listener, such as "http://127.0.0.1:41234". It serves the lobby, and each dialect
// below its prefix.
func (n *Node) URL() string { return n.node.URL() }

// AdminURL returns the address of the admin listener, which needs no key.
func (n *Node) AdminURL() string { return n.node.Admin() }

// Admin sends a request to the admin API, such as GET /api/v1/rooms. in is encoded as the JSON body, and the response is
// decoded into out; each may be nil. An error status fails the test.
func (n *Node) Admin(t testing.TB, method, path string, in, out any) {
	t.Helper()
	n.run(t, method+" "+path, func(ctx context.Context) error { return media.Admin(n.AdminURL(), "").Do(ctx, method, path, in, out) })
}

// run calls f with the node's timeout, and fails the test with its error.
func (n *Node) run(t testing.TB, what string, f func(ctx context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), n.timeout) // t.Context has ended when a cleanup function runs
	defer cancel()
	if err := f(ctx); err != nil {
		t.Fatalf("%s: %s", what, replaceControls(err.Error()))
	}
}

// prefixOf returns the path of a protocol on the shared listener, and whether the node serves the protocol.
func (n *Node) prefixOf(p Protocol) (prefix string, enabled bool) {
	if p == MeetingView {
		return "", n.config.Lobby.Enabled
	}
	i := slices.IndexFunc(n.config.Dialects, func(d config.Dialect) bool { return d.Name == string(p) })
	if i < 0 {
		return "", false
	}
	return "/" + n.config.Dialects[i].RoutePrefix(), n.config.Dialects[i].Enabled
}

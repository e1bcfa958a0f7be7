// Package node starts a server inside the test process. It is equivalent to "dragoman serve --dev" on free ports.
package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/bridge/store/storetest"
	"dragoman/cluster"
	"dragoman/cluster/clustertest"
	"dragoman/cmd/ctl"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects"
	"dragoman/dialects/admin"
	"dragoman/media/live/livetest"
)

// Options configures Start.
type Options struct {
	// Config edits the configuration; may be nil.
	Config func(c *config.Config)
	// Level is the log level; the default is info. The log is shown if the test fails.
	Level slog.Level
	// Log, which may be nil, replaces the test's log.
	Log *slog.Logger
	// Tap, MixProgram and Catalog are as in serve.Options.
	Tap        dialects.Tap
	MixProgram string
	Catalog    *catalog.Catalog
}

// Node is a running server.
type Node struct {
	*serve.Server
	Host *clustertest.Host // nil on real sockets

	ports   serve.Ports
	cfg     *config.Config                                                       // read by a reload
	dial    func(ctx context.Context, network, address string) (net.Conn, error) // nil on real sockets
	crashed bool
}

// Start starts a server that stops when the test ends.
func Start(t testing.TB, o Options) *Node {
	t.Helper()
	return start(t, o, serve.Options{})
}

func start(t testing.TB, o Options, with serve.Options) *Node {
	t.Helper()
	cfg := config.Development()
	cfg.HTTP.Listen, cfg.Admin.Listen = "127.0.0.1:0", "127.0.0.1:0"
	cfg.Media.UDP, cfg.Media.TCP = "127.0.0.1:0", "127.0.0.1:0"
	if o.Config != nil {
		o.Config(&cfg)
	}
	cfg.Store.Temporary = !cfg.HasPersistentStore()
	with.Log = cmp.Or(o.Log, slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: o.Level})))
	with.Version, with.Tap, with.MixProgram, with.Catalog = "test", o.Tap, o.MixProgram, o.Catalog
	if cfg.Recorder.FFmpeg == fakeFFmpeg {
		with.StartProcess = livetest.Start
	}
	with.Read = func() (config.Config, error) { return cfg, nil }
	s, err := serve.New(cfg, with)
	if err != nil {
		t.Fatal(err)
	}
	n := &Node{Server: s, cfg: &cfg}
	t.Cleanup(func() {
		if n.crashed {
			return
		}
		if err := s.Close(); err != nil {
			t.Errorf("close the server: %v", err)
		}
	})
	if err := s.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	n.ports = s.Ports()
	return n
}

// Reconfigure edits the configuration and reloads it.
func (n *Node) Reconfigure(t testing.TB, edit func(c *config.Config)) {
	t.Helper()
	edit(n.cfg)
	if _, err := n.Reload(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// Cluster starts a cluster and waits until all its nodes can reach each other. edit changes each node's
// configuration.
func Cluster(t testing.TB, size int, edit ...func(c *config.Config)) []*Node {
	t.Helper()
	return startCluster(t, Start, size, edit)
}

// ClusterSettings returns a function that configures each further node of a new cluster. The nodes also need a common store.
func ClusterSettings(t testing.TB) func(seeds ...*Node) cluster.Settings {
	t.Helper()
	keys := filepath.Join(t.TempDir(), "keys")
	var key [32]byte
	rand.Read(key[:])
	if err := os.WriteFile(keys, []byte(base64.StdEncoding.EncodeToString(key[:])), 0o600); err != nil {
		t.Fatal(err)
	}
	count := 0
	return func(seeds ...*Node) cluster.Settings {
		c := config.Development().Cluster
		c.Node, c.KeyFile, c.Bind, c.Link.Listen = fmt.Sprint("n", count), keys, "127.0.0.1:0", "127.0.0.1:0"
		count++
		for _, seed := range seeds {
			c.Seeds = append(c.Seeds, seed.ports.Gossip)
		}
		return c
	}
}

func startCluster(t testing.TB, startNode func(testing.TB, Options) *Node, size int, edit []func(c *config.Config)) (nodes []*Node) {
	t.Helper()
	url, key, settings := storetest.URL(t), rand.Text()+rand.Text(), ClusterSettings(t)
	for i := range size {
		nodes = append(nodes, startNode(t, Options{Config: func(c *config.Config) {
			c.Store.URL, c.Store.Key, c.Cluster = bridge.Secret(url), bridge.Secret(key), settings(nodes[:min(i, 1)]...)
			for _, f := range edit {
				f(c)
			}
		}}))
	}
	for _, n := range nodes {
		n.waitForCluster(t, size)
	}
	return nodes
}

// waitForCluster waits until this node lists size nodes that all respond.
func (n *Node) waitForCluster(t testing.TB, size int) {
	t.Helper()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	operator := n.Operator()
	for deadline := time.Now().Add(time.Minute); ; <-tick.C {
		var seen struct{ Nodes []admin.Node }
		err := operator.Do(t.Context(), http.MethodGet, "/api/v1/nodes", nil, &seen)
		seen.Nodes = slices.DeleteFunc(seen.Nodes, func(o admin.Node) bool { return o.State == admin.NodeLost })
		if err == nil && len(seen.Nodes) == size && !slices.ContainsFunc(seen.Nodes, func(o admin.Node) bool { return !o.Answers }) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("the nodes did not form a cluster: %+v", seen)
		}
	}
}

// Operator returns a client of the node's admin API, with the first admin key.
func (n *Node) Operator() *ctl.Client {
	c := Operator(n.Admin())
	c.HTTP.Transport = localhostTransport{&http.Transport{DialContext: n.dial, DisableKeepAlives: true}}
	if keys := n.cfg.Admin.Keys; len(keys) > 0 {
		c.Key = keys[0].Key
	}
	return c
}

// Place returns the address of the shared listener and the dialect's path prefix on it.
func (n *Node) Place(dialect string) (addr, path string) { return n.ports.HTTP, "/" + dialect }

// URL returns the base URL of the shared listener.
func (n *Node) URL() string { return n.ports.Scheme + "://" + n.ports.HTTP }

// Admin returns the base URL of the admin listener.
func (n *Node) Admin() string { return "http://" + n.ports.Admin }

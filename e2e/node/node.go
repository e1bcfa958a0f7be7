// Package node starts a server inside the test process. It is equivalent to "dragoman serve --dev" on free ports.
package node

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/catalog"
	"dragoman/cmd/serve"
	"dragoman/config"
	"dragoman/dialects/admin"
)

// Options configures Start.
type Options struct {
	// Config edits the configuration; may be nil.
	Config func(c *config.Config)
	// Level is the log level; the default is info. The log is shown if the test fails.
	Level slog.Level
	// MixProgram and Catalog are as in serve.Options.
	MixProgram string
	Catalog    *catalog.Catalog
}

// Node is a running server.
type Node struct {
	*serve.Server
	ports serve.Ports
	cfg   *config.Config // read by a reload
}

// Start starts a server that stops when the test ends.
func Start(t testing.TB, o Options) *Node {
	t.Helper()
	cfg := config.Development()
	cfg.HTTP.Listen, cfg.Admin.Listen = "127.0.0.1:0", "127.0.0.1:0"
	cfg.Media.UDP, cfg.Media.TCP = "127.0.0.1:0", "127.0.0.1:0"
	if o.Config != nil {
		o.Config(&cfg)
	}
	log := slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: o.Level}))
	s, err := serve.New(cfg, serve.Options{Log: log, Version: "test", MixProgram: o.MixProgram, Catalog: o.Catalog, Read: func() (config.Config, error) { return cfg, nil }})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Errorf("close the server: %v", err)
		}
	})
	if err := s.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	return &Node{Server: s, ports: s.Ports(), cfg: &cfg}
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
	dir := t.TempDir()
	keys := filepath.Join(dir, "keys")
	var key [32]byte
	rand.Read(key[:])
	if err := os.WriteFile(keys, []byte(base64.StdEncoding.EncodeToString(key[:])), 0o600); err != nil {
		t.Fatal(err)
	}
	var nodes []*Node
	for i := range size {
		nodes = append(nodes, Start(t, Options{Config: func(c *config.Config) {
			c.Store.URL, c.Store.Key = bridge.Secret("sqlite:"+filepath.Join(dir, "store.db")), bridge.Secret(base64.StdEncoding.EncodeToString(key[:]))
			c.Cluster.Node, c.Cluster.KeyFile = fmt.Sprint("n", i), keys
			c.Cluster.Bind, c.Cluster.Link.Listen = "127.0.0.1:0", "127.0.0.1:0"
			if i > 0 {
				c.Cluster.Seeds = []string{nodes[0].ports.Gossip}
			}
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
	operator := Operator(n.Admin())
	if keys := n.cfg.Admin.Keys; len(keys) > 0 {
		operator.Key = keys[0].Key
	}
	for deadline := time.Now().Add(time.Minute); ; <-tick.C {
		var seen struct{ Nodes []admin.Node }
		err := operator.Do(t.Context(), http.MethodGet, "/api/v1/nodes", nil, &seen)
		if err == nil && len(seen.Nodes) == size && !slices.ContainsFunc(seen.Nodes, func(o admin.Node) bool { return !o.Answers }) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("the nodes did not form a cluster: %+v", seen)
		}
	}
}

// Place returns the address of the shared listener and the dialect's path prefix on it.
func (n *Node) Place(dialect string) (addr, path string) { return n.ports.HTTP, "/" + dialect }

// URL returns the base URL of the shared listener.
func (n *Node) URL() string { return n.ports.Scheme + "://" + n.ports.HTTP }

// Admin returns the base URL of the admin listener.
func (n *Node) Admin() string { return "http://" + n.ports.Admin }

//go:build long

package livekit

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"dragoman/cluster/livekit/livekittest"
	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// testCluster is a cluster of nodes in separate processes, so that one can be killed.
type testCluster struct {
	*stage
	dir   string
	nodes []*process
}

// process is a node.
type process struct {
	*node.Process
	name string
}

func (p *process) root() string { return "http://" + p.Ports.Admin }

// newTestCluster starts nodes that federate all rooms with a LiveKit server, and waits until they form a cluster.
func newTestCluster(t *testing.T, lk *livekittest.Server, size int) *testCluster {
	t.Helper()
	return startTestCluster(t, size, fmt.Sprintf("livekit: [{name: lk, url: %q, key: %s, secret: %q, rooms: ['*']}]\n", lk.URL(), livekittest.Key, lk.Secret()))
}

// startTestCluster starts nodes with a configuration file, and waits until they form a cluster.
func startTestCluster(t *testing.T, size int, yaml string) *testCluster {
	t.Helper()
	node.Binary(t) // the build must not count toward the deadline
	c := &testCluster{stage: newStage(t), dir: t.TempDir()}
	var key [32]byte
	rand.Read(key[:])
	c.write("keys", base64.StdEncoding.EncodeToString(key[:])+"\n")
	c.write("dragoman.yaml", yaml)
	for i := range size {
		c.start(fmt.Sprint("n", i))
	}
	c.until(testkit.Timeout, "the nodes form a cluster", func() error {
		for _, n := range c.nodes {
			if list := c.list(n); len(list) != size || slices.ContainsFunc(list, func(o admin.Node) bool { return !o.Answers }) {
				return fmt.Errorf("%s knows %+v", n.name, list)
			}
		}
		return nil
	})
	return c
}

func (c *testCluster) write(name, text string) {
	c.Helper()
	if err := os.WriteFile(filepath.Join(c.dir, name), []byte(text), 0o600); err != nil {
		c.Fatal(err)
	}
}

// start starts another node, with the first node as its seed.
func (c *testCluster) start(name string) {
	c.Helper()
	cmd := exec.Command(node.Binary(c), "serve", "--dev", "--cluster-node="+name, "--config="+filepath.Join(c.dir, "dragoman.yaml"))
	cmd.Env = append(node.FreePortEnv(),
		"DRAGOMAN_STORE_URL=sqlite:"+filepath.Join(c.dir, "store.db"), "DRAGOMAN_STORE_KEY=a key that all nodes share",
		"DRAGOMAN_CLUSTER_KEY_FILE="+filepath.Join(c.dir, "keys"),
		"DRAGOMAN_CLUSTER_BIND=127.0.0.1:0", "DRAGOMAN_CLUSTER_LINK_LISTEN=127.0.0.1:0")
	if len(c.nodes) > 0 {
		cmd.Env = append(cmd.Env, "DRAGOMAN_CLUSTER_SEEDS="+c.nodes[0].Ports.Gossip)
	}
	c.nodes = append(c.nodes, &process{node.Serve(c, cmd), name})
}

// list returns the cluster members that a node reports.
func (c *testCluster) list(n *process) []admin.Node {
	var out struct{ Nodes []admin.Node }
	_ = node.Operator(n.root()).Do(c.ctx, http.MethodGet, "/api/v1/nodes", nil, &out) // an error gives an empty list
	return slices.DeleteFunc(out.Nodes, func(o admin.Node) bool { return o.State == admin.NodeLost })
}

// owner returns the node that runs a room and holds its roster, as reported by the node of.
func (c *testCluster) owner(of *process, room string) (at *process) {
	c.Helper()
	c.until(testkit.Timeout, "the room has an owner", func() error {
		for _, one := range c.list(of) {
			if slices.Contains(one.Rooms, room) {
				for _, n := range c.nodes {
					if n.name == one.Name {
						at = n
						return nil
					}
				}
			}
		}
		return errors.New("no node owns the room")
	})
	return at
}

// enter joins a participant through a node.
func (c *testCluster) enter(n *process, dialect, room, name string) driver.Member {
	c.Helper()
	return c.stage.enter(n.Ports.HTTP, dialect, room, name)
}

// choose requests a layer of a participant's camera.
func (c *testCluster) choose(m driver.Member, of string, layer int) {
	c.Helper()
	c.do("choose", func(ctx context.Context) error { return m.Driver.(driver.Chooser).Choose(ctx, of, layer) })
}

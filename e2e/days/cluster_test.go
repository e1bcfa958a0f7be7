//go:build long && !race

package days

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"

	"dragoman/bridge/store/pgtest"
	"dragoman/dialects/admin"
	"dragoman/e2e/testkit/vacant"
)

// cluster is the setup of docs/cluster.md: nodes that share their keys, their seeds and a PostgreSQL database.
type cluster struct {
	t        *testing.T
	postgres *pgtest.Server
	database string // URL
	key      string
	nodes    []*clusterNode
}

type clusterNode struct {
	*site
	name, gossip string
}

// installCluster starts PostgreSQL and installs nodes, each with all of them as its seeds.
func installCluster(t *testing.T, names ...string) *cluster {
	t.Helper()
	postgres, err := pgtest.Start(t.Context())
	must(t, err)
	t.Cleanup(func() { postgres.Close() })
	c := &cluster{t: t, postgres: postgres, key: base64.StdEncoding.EncodeToString([]byte(rand.Text()[:24]))}
	c.database, err = postgres.Database(t.Context())
	must(t, err)
	for _, name := range names {
		c.nodes = append(c.nodes, c.install(name))
	}
	for _, n := range c.nodes {
		n.setSeeds(c.nodes...)
	}
	return c
}

// install installs a node with the cluster's keys and database. It has no seeds, and is not added to c.nodes.
func (c *cluster) install(name string) *clusterNode {
	c.t.Helper()
	n := &clusterNode{install(c.t), name, vacant.Addr(c.t)}
	n.editLiveKit(func(section fields) { section["open_rooms"] = []string{"board"} })
	must(c.t, os.WriteFile(n.file("cluster.keys"), []byte(c.key), 0o600))
	must(c.t, os.WriteFile(n.file("store.key"), []byte("store "+c.key), 0o600))
	n.configure(`{store: {url: %q, key_file: %q}, cluster: {node: %q, key_file: %q, bind: %q, link: {listen: %q}}}`,
		c.database, n.file("store.key"), name, n.file("cluster.keys"), n.gossip, vacant.Addr(c.t))
	return n
}

func (n *clusterNode) setSeeds(seeds ...*clusterNode) {
	addresses := []string{}
	for _, seed := range seeds {
		addresses = append(addresses, seed.gossip)
	}
	list, _ := json.Marshal(addresses)
	n.configure(`cluster: {seeds: %s}`, list)
}

// configure edits the configuration file of each node.
func (c *cluster) configure(format string, args ...any) {
	for _, n := range c.nodes {
		n.configure(format, args...)
	}
}

// start starts the nodes together, and waits until they form a cluster.
func (c *cluster) start() *cluster {
	c.t.Helper()
	for _, n := range c.nodes {
		n.launch()
	}
	awaitCluster(c.nodes...)
	return c
}

// awaitCluster waits until the nodes are ready, and reach each other and no other node.
func awaitCluster(nodes ...*clusterNode) {
	for _, n := range nodes {
		n.t.Helper()
		eventually(n.t, n.name+" has joined the cluster", func() bool { return n.isReady() && len(n.members()) == len(nodes) })
	}
}

// members returns the nodes that a node reaches, including itself.
func (n *clusterNode) members() []admin.Node {
	var list struct{ Nodes []admin.Node }
	json.Unmarshal([]byte(n.get("/api/v1/nodes")), &list) // an error leaves it empty
	return slices.DeleteFunc(list.Nodes, func(m admin.Node) bool { return !m.Answers })
}

// get returns the body of a response of the admin listener.
func (n *clusterNode) get(path string) string {
	n.t.Helper()
	key, err := os.ReadFile(n.file("admin.key"))
	must(n.t, err)
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodGet, "http://"+n.admin+path, nil)
	must(n.t, err)
	req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(key)))
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err.Error()
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return string(body)
}

// owner returns the node that runs a room, and the others. All nodes must be running.
func (c *cluster) owner(room string) (owner *clusterNode, others []*clusterNode) {
	c.t.Helper()
	at := -1
	eventually(c.t, room+" runs", func() bool {
		for _, m := range c.nodes[0].members() {
			if slices.Contains(m.Rooms, room) {
				at = slices.IndexFunc(c.nodes, func(n *clusterNode) bool { return n.name == m.Name })
			}
		}
		return at >= 0
	})
	return c.nodes[at], slices.Concat(c.nodes[:at], c.nodes[at+1:])
}

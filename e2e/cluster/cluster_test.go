//go:build long && !race

package cluster

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"dragoman/bridge/store/pgtest"
	"dragoman/cmd/serve"
	"dragoman/dialects/admin"
	inprocess "dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// world holds the resources that all tests of this package share.
var world struct {
	database *pgtest.Server
}

// Tests that mostly wait are parallel. A test runs alone if it measures media or CPU time, or calls newNetwork.
func TestMain(m *testing.M) {
	if server := os.Getenv(smallMeetingVariable); server != "" {
		runSmallMeeting(server)
		return
	}
	testkit.SetParallel(3)
	os.Exit(run(m))
}

// run starts PostgreSQL.
func run(m *testing.M) int {
	var err error
	if world.database, err = pgtest.Start(context.Background()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	defer world.database.Close()
	return m.Run()
}

// testCluster is a set of nodes that form a cluster.
type testCluster struct {
	testing.TB
	dir      string
	keys     string
	database string
	nodes    []*node
	binary   string // of all nodes that have none; empty: the current version
	noMedia  bool   // the clients cannot reach the nodes' media ports
}

// node is one process.
type node struct {
	t     *testCluster
	name  string
	cmd   *inprocess.Process
	ports serve.Ports
	extra []string // additional environment variables
	wrap  []string // command prefix; may be empty

	binary string // empty: the current version
}

func newTestCluster(t *testing.T) *testCluster {
	t.Helper()
	c := &testCluster{TB: t, dir: t.TempDir()}
	c.keys = c.keyFile("keys")
	var err error
	if c.database, err = world.database.Database(t.Context()); err != nil {
		t.Fatal(err)
	}
	return c
}

// keyFile creates a gossip key file.
func (c *testCluster) keyFile(name string) string {
	c.Helper()
	var key [32]byte
	rand.Read(key[:])
	name = filepath.Join(c.dir, name)
	if err := os.WriteFile(name, []byte(base64.StdEncoding.EncodeToString(key[:])+"\n"), 0o600); err != nil {
		c.Fatal(err)
	}
	return name
}

// startThreeNodes starts three nodes and waits until they form a cluster.
func startThreeNodes(t *testing.T) *testCluster {
	t.Helper()
	c := newTestCluster(t)
	for i := range 3 {
		c.add(fmt.Sprint("n", i))
	}
	c.waitForCluster()
	return c
}

// add starts another node, with the first node as its seed.
func (c *testCluster) add(name string, extra ...string) *node {
	c.Helper()
	n := &node{t: c, name: name, extra: extra}
	for _, o := range c.nodes {
		n.extra = append([]string{"DRAGOMAN_CLUSTER_SEEDS=" + o.ports.Gossip}, n.extra...)
		break
	}
	n.start()
	c.nodes = append(c.nodes, n)
	return n
}

// start runs the process and waits until it serves.
func (n *node) start() {
	n.t.Helper()
	args := append(slices.Clone(n.wrap), cmp.Or(n.binary, n.t.binary, inprocess.Binary(n.t)), "serve", "--dev", "--cluster-node="+n.name)
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Env = append(inprocess.FreePortEnv(), "DRAGOMAN_DRAIN_TIMEOUT=1s", "DRAGOMAN_DRAIN_SPREAD=1s",
		"DRAGOMAN_STORE_URL="+n.t.database, "DRAGOMAN_STORE_KEY=a key that all nodes share",
		"DRAGOMAN_CLUSTER_NODE="+n.name, "DRAGOMAN_CLUSTER_KEY_FILE="+n.t.keys,
		"DRAGOMAN_CLUSTER_BIND=127.0.0.1:0", "DRAGOMAN_CLUSTER_LINK_LISTEN=127.0.0.1:0")
	cmd.Env = append(cmd.Env, n.extra...)
	n.cmd = inprocess.Serve(n.t, cmd)
	n.ports = n.cmd.Ports
}

// signal sends a signal to the process. For SIGKILL it waits until the process has exited.
func (n *node) signal(s syscall.Signal) {
	n.t.Helper()
	n.cmd.Signal(s)
	if s == syscall.SIGKILL {
		<-n.cmd.Exited
	}
}

// until waits for a condition, with the default timeout.
func (c *testCluster) until(what string, ok func() bool) {
	c.Helper()
	c.within(testkit.Timeout, what, ok)
}

// within waits up to most for a condition and returns the time it took.
func (c *testCluster) within(most time.Duration, what string, ok func() bool) time.Duration {
	c.Helper()
	begin := time.Now()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !ok() {
		if time.Since(begin) > most {
			c.Fatalf("timed out after %s waiting until %s", most, what)
		}
		<-tick.C
	}
	return time.Since(begin)
}

// live returns the nodes whose process is running.
func (c *testCluster) live() (all []*node) {
	for _, n := range c.nodes {
		select {
		case <-n.cmd.Exited:
		default:
			all = append(all, n)
		}
	}
	return all
}

// waitForCluster waits until each live node lists exactly the live nodes, and all respond.
func (c *testCluster) waitForCluster() {
	c.Helper()
	live := c.live()
	c.until("the nodes form a cluster", func() bool {
		for _, n := range live {
			list := n.list()
			if len(list) != len(live) || slices.ContainsFunc(list, func(o admin.Node) bool { return !o.Answers }) {
				return false
			}
		}
		return true
	})
}

// call calls a node's admin API. It fails if the node refuses or is unreachable.
func (n *node) call(method, path string, in, out any) error {
	return inprocess.Operator("http://"+n.ports.Admin).Do(n.t.Context(), method, "/api/v1/"+path, in, out)
}

func (n *node) do(method, path string, in any) {
	n.t.Helper()
	if err := n.call(method, path, in, nil); err != nil {
		n.t.Fatal(err)
	}
}

// list returns the cluster members that a node reports.
func (n *node) list() []admin.Node {
	var out struct{ Nodes []admin.Node }
	_ = n.call(http.MethodGet, "nodes", nil, &out) // an error gives an empty list
	return slices.DeleteFunc(out.Nodes, func(o admin.Node) bool { return o.State == admin.NodeLost })
}

// people returns the sorted names of a room's participants, as a node reports them.
func (n *node) people(room string) []string {
	var r admin.Room
	_ = n.call(http.MethodGet, "rooms/"+room, nil, &r) // an error gives an empty list
	var names []string
	for _, p := range r.Participants {
		names = append(names, p.Name)
	}
	slices.Sort(names)
	return names
}

// id waits for a participant and returns its ID.
func (n *node) id(room, name string) (id string) {
	n.t.Helper()
	n.t.until(name+" is in "+room, func() bool {
		var r admin.Room
		_ = n.call(http.MethodGet, "rooms/"+room, nil, &r) // retried on error
		for _, p := range r.Participants {
			if p.Name == name {
				id = p.ID
			}
		}
		return id != ""
	})
	return id
}

// owner returns the node that runs a room.
func (c *testCluster) owner(room string) (at *node) {
	c.Helper()
	c.until("the room has an owner", func() bool {
		for _, one := range c.live()[0].list() {
			if slices.Contains(one.Rooms, room) {
				at = c.named(one.Name)
			}
		}
		return at != nil
	})
	return at
}

func (c *testCluster) named(name string) *node {
	i := slices.IndexFunc(c.nodes, func(n *node) bool { return n.name == name })
	if i < 0 {
		c.Fatalf("no node %q", name)
	}
	return c.nodes[i]
}

// waitForRoster waits until all live nodes report exactly these participants in a room.
func (c *testCluster) waitForRoster(most time.Duration, room string, names ...string) time.Duration {
	c.Helper()
	slices.Sort(names)
	var seen []string
	defer func() {
		if c.Failed() {
			c.Logf("in the room: %s, want %s", strings.Join(seen, ", "), strings.Join(names, ", "))
		}
	}()
	return c.within(most, "all nodes list the expected participants", func() bool {
		for _, n := range c.live() {
			if seen = n.people(room); !slices.Equal(seen, names) {
				return false
			}
		}
		return true
	})
}

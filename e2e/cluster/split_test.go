//go:build long && !race

package cluster

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"dragoman/e2e/driver"
	inprocess "dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// network gives each node a namespace with two interfaces: one for clients and the admin API, which is never cut,
// and one for the other nodes.
type network struct {
	t      *testing.T
	prefix string
}

// ip runs the ip command.
func (w *network) ip(args string) {
	w.t.Helper()
	inprocess.IP(w.t, args)
}

// The test's subnets.
const (
	clients = "10.213.1."
	between = "10.213.2."
)

// newNetwork creates the two Linux bridges. The kernel removes the network when the child process of runIsolated exits.
func newNetwork(t *testing.T) *network {
	t.Helper()
	if *sickChild == 0 {
		t.Fatal("use runIsolated: a change of the host's network aborts page loads in other packages' browsers")
	}
	w := &network{t: t, prefix: "dg"}
	for _, b := range []struct{ name, address string }{{w.prefix + "-out", clients + "1/24"}, {w.prefix + "-in", ""}} {
		w.ip("link add " + b.name + " type bridge")
		if b.address != "" {
			w.ip("addr add " + b.address + " dev " + b.name)
		}
		w.ip("link set " + b.name + " up")
	}
	return w
}

// host creates a node's namespace.
func (w *network) host(i int) (name string) {
	w.t.Helper()
	name = fmt.Sprintf("%s-n%d", w.prefix, i)
	w.ip("netns add " + name)
	for _, side := range []struct{ bridge, dev, address string }{{"out", "eth0", clients}, {"in", "eth1", between}} {
		outer := fmt.Sprintf("%s-%s%d", w.prefix, side.bridge, i)
		w.ip(fmt.Sprintf("link add %s type veth peer name %s netns %s", outer, side.dev, name))
		w.ip(fmt.Sprintf("link set %s master %s-%s up", outer, w.prefix, side.bridge))
		w.ip(fmt.Sprintf("-n %s addr add %s%d/24 dev %s", name, side.address, 10+i, side.dev))
		w.ip(fmt.Sprintf("-n %s link set %s up", name, side.dev))
	}
	w.ip("-n " + name + " link set lo up")
	return name
}

// cut disconnects a node from the inter-node network, or reconnects it.
func (w *network) cut(i int, off bool) {
	w.t.Helper()
	if off {
		w.ip(fmt.Sprintf("link set %s-in%d nomaster", w.prefix, i))
		return
	}
	w.ip(fmt.Sprintf("link set %s-in%d master %s-in", w.prefix, i, w.prefix))
}

// startInNamespaces starts three nodes in separate network namespaces.
func startInNamespaces(t *testing.T) (*testCluster, *network) {
	t.Helper()
	w := newNetwork(t)
	c := newTestCluster(t)
	c.noMedia = true
	c.database = "sqlite:" + c.dir + "/db" // the namespaces cannot reach the host's PostgreSQL
	for i := range 3 {
		out, in := fmt.Sprintf("%s%d", clients, 10+i), fmt.Sprintf("%s%d", between, 10+i)
		n := &node{t: c, name: fmt.Sprint("n", i), wrap: []string{"ip", "netns", "exec", w.host(i)}}
		n.extra = []string{
			"DRAGOMAN_INSECURE=true", "DRAGOMAN_HTTP_LISTEN=" + out + ":8080", "DRAGOMAN_ADMIN_LISTEN=" + out + ":9090",
			"DRAGOMAN_MEDIA_UDP=" + out + ":7000", "DRAGOMAN_MEDIA_TCP=" + out + ":7000",
			"DRAGOMAN_CLUSTER_BIND=" + in + ":7946", "DRAGOMAN_CLUSTER_LINK_LISTEN=" + in + ":7947",
			"DRAGOMAN_CLUSTER_SEEDS=" + between + "10",
		}
		n.start()
		c.nodes = append(c.nodes, n)
	}
	c.waitForCluster()
	return c, w
}

// healTimeout is how long a partitioned room may take to merge again.
const healTimeout = 15 * time.Second

// TestSplit partitions a node from the others until gossip has removed it. Both sides continue independently, and
// the room merges when the network heals.
func TestSplit(t *testing.T) {
	if *sickChild == 0 {
		runIsolated(t, t.Name(), 1)
		return
	}
	c, w := startInNamespaces(t)
	c.nodes[0].do(http.MethodPost, "rooms", map[string]any{"id": "meeting", "keep_chat": 100})
	people := c.joinNine("meeting")
	left, right := people[:6], people[6:]
	w.cut(2, true)
	c.within(testkit.Timeout, "each side runs its own room", func() bool {
		return len(c.nodes[0].people("meeting")) == 6 && len(c.nodes[1].people("meeting")) == 6 && len(c.nodes[2].people("meeting")) == 3
	})
	for _, side := range [][]*person{left, right} {
		for _, p := range talkers(side) {
			c.say(p, "apart, "+p.Name)
			c.waitForEvent(side, driver.Sight{What: driver.Said, Who: p.Name, Text: "apart, " + p.Name})
		}
	}
	c.within(time.Minute, "each side has removed the other's nodes", func() bool {
		return len(c.nodes[0].list()) == 2 && len(c.nodes[1].list()) == 2 && len(c.nodes[2].list()) == 1
	})
	w.cut(2, false)
	took := c.waitForRoster(healTimeout, "meeting", names(people)...)
	t.Logf("the room merged after %s", took.Round(time.Millisecond))
	c.waitForCluster()
	for _, p := range talkers(people) { // each side now receives the other side's earlier messages
		c.waitForEvent(people, driver.Sight{What: driver.Said, Who: p.Name, Text: "apart, " + p.Name})
		c.say(p, "together, "+p.Name)
		c.waitForEvent(people, driver.Sight{What: driver.Said, Who: p.Name, Text: "together, " + p.Name})
	}
	for _, side := range [][]*person{left, right} {
		for _, p := range side { // no participant saw one on its own side leave
			c.expectCount(side, driver.Sight{What: driver.Left, Who: p.Name}, 0)
		}
	}
}

package node

import (
	"context"
	"net"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"dragoman/bridge"
	"dragoman/bridge/bridgetest"
	"dragoman/cluster/clustertest"
	"dragoman/cmd/serve"
	"dragoman/config"
)

// Virtual runs servers in a synctest bubble. They have all services, on an in-memory network and with a fake media
// engine; see serve.Options for the features that need real sockets.
type Virtual struct {
	Net *clustertest.Network
	// Outside is the host of the test's clients and mock servers.
	Outside *clustertest.Host
	// Media is the engine of the nodes that start later, and Latency delays the responses on the connections that they open.
	Media   bridge.Media
	Latency time.Duration

	closing sync.WaitGroup // of crashed servers
}

// NewVirtual returns a network without nodes. It must be called at the start of a bubble, whose clock it sets to 2027.
func NewVirtual(t testing.TB) *Virtual {
	<-time.After(time.Until(time.Date(2027, time.January, 4, 9, 0, 0, 0, time.UTC)))
	network := clustertest.New(1)
	v := &Virtual{Net: network, Outside: network.Host(), Media: &bridgetest.Media{}}
	t.Cleanup(func() {
		v.Outside.Kill()
		v.closing.Wait()
		<-time.After(5 * time.Minute) // for the last timeouts
	})
	return v
}

// Start is the function Start on this network.
func (v *Virtual) Start(t testing.TB, o Options) *Node {
	t.Helper()
	<-time.After(time.Millisecond) // a cluster ranks its nodes by their start
	host, latency := v.Net.Host(), v.Latency
	t.Cleanup(host.Kill)
	sockets := host.Sockets()
	if latency > 0 {
		sockets.Dial = func(ctx context.Context, _, address string) (net.Conn, error) {
			c, err := host.Dial(ctx, address)
			return delayedConn{c, latency}, err
		}
	}
	n := start(t, o, serve.Options{Network: sockets, Media: v.Media})
	n.Host, n.dial = host, v.Outside.DialContext
	return n
}

// Cluster is the function Cluster on this network.
func (v *Virtual) Cluster(t testing.TB, size int, edit ...func(c *config.Config)) []*Node {
	t.Helper()
	return startCluster(t, v.Start, size, edit)
}

// WaitForLinks waits until each of a cluster's running nodes is linked to the others.
func WaitForLinks(t testing.TB, nodes []*Node) {
	t.Helper()
	isUnlinked := func(n *Node) bool {
		c := n.Internals().Cluster
		return c != nil && (c.Stats().Links.Usable != len(nodes)-1 || c.IsJoining())
	}
	for end := time.Now().Add(2 * time.Minute); slices.ContainsFunc(nodes, isUnlinked); <-time.After(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatalf("not all of %d nodes are linked", len(nodes))
		}
	}
}

// Crash stops nodes together, without a last write or message, as SIGKILL does. No time passes.
func (v *Virtual) Crash(nodes ...*Node) {
	synctest.Wait()
	for _, n := range nodes {
		_ = n.Internals().DB.Close()
	}
	for _, n := range nodes {
		n.Host.KillProcess()
	}
	for _, n := range nodes {
		n.crashed = true
		in := n.Internals()
		in.CancelTasks()
		v.closing.Go(func() {
			if in.Cluster != nil {
				in.Cluster.Close()
			}
			_ = in.Local.Close(context.Background())
			_ = n.Close() // fails without the store and the network
		})
	}
}

// Listen opens a free port for a mock server.
func (v *Virtual) Listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := v.Outside.ListenLoopback("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l
}

type delayedConn struct {
	net.Conn
	latency time.Duration
}

func (c delayedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	<-time.After(c.latency)
	return n, err
}

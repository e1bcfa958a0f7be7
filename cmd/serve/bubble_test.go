package serve

import (
	"context"
	"net"
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/cluster/clustertest"
)

// bubble is the network of node.Virtual, which the tests inside this package cannot import.
type bubble struct {
	network *clustertest.Network
	clients *clustertest.Host
	hosts   sync.Map // the latest *clustertest.Host of each node name
}

// bubbles holds the *bubble of each *testing.T that runs in virtual time.
var bubbles sync.Map

// runVirtual runs a test in virtual time. The helpers that get its t use an in-memory network and fake media.
func runVirtual(t *testing.T, test func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		network := clustertest.New(1)
		bubbles.Store(t, &bubble{network: network, clients: network.Host()})
		t.Cleanup(func() {
			bubbles.Delete(t)
			time.Sleep(5 * time.Minute) // virtual time, for the last timeouts
		})
		test(t)
	})
}

// bubbleOf returns nil for a test on real sockets.
func bubbleOf(t *testing.T) *bubble {
	found, _ := bubbles.Load(t)
	b, _ := found.(*bubble)
	return b
}

func dialOf(t *testing.T) func(ctx context.Context, network, address string) (net.Conn, error) {
	if b := bubbleOf(t); b != nil {
		return b.clients.DialContext
	}
	return new(net.Dialer).DialContext
}

func httpOf(t *testing.T) *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: dialOf(t), DisableKeepAlives: true}}
}

func dialerOf(t *testing.T) *websocket.Dialer { return &websocket.Dialer{NetDialContext: dialOf(t)} }

//go:build clients

package clients

import (
	"fmt"
	"net"
	"os"
	"testing"

	"dragoman/e2e/node"
)

// The namespace is private, so addresses and ports are fixed. A node or a page adds its number to a port.
const (
	mediaPort  = 7000
	originPort = 7010
	httpPort   = 8080
	adminPort  = 9090
	gossipPort = 7940
	linkPort   = 7950
)

// setUpNetwork gives the namespace an interface whose default route discards all packets.
func setUpNetwork(t *testing.T) {
	if _, err := net.InterfaceByName("lan"); err == nil {
		return // an earlier test has done it
	}
	for _, args := range []string{
		"link set lo up",
		"link add lan type veth peer name void",
		"link set lan addrgenmode none up",
		"link set void addrgenmode none up",
		"address add 192.0.2.1/24 dev lan",
		"neighbour add 192.0.2.254 lladdr 02:00:00:00:00:01 dev lan",
		"route add default via 192.0.2.254",
		"route add default via 192.0.2.254 table 7",
		"rule add pref 100 lookup local",
		"rule del pref 0",
		fmt.Sprintf("rule add pref 1 sport %d-%d dport %[1]d-%[2]d lookup local", mediaPort, mediaPort+1), // between the nodes
	} {
		node.IP(t, args)
	}
	if err := os.WriteFile("/proc/sys/net/ipv4/conf/lan/route_localnet", []byte("1"), 0); err != nil {
		t.Fatal(err)
	}
}

// dropNetwork discards the signalling and media of all pages, in both directions.
func dropNetwork(t *testing.T) (restore func()) {
	node.IP(t, fmt.Sprintf("rule add pref 2 sport %d-%d lookup 7", mediaPort, originPort+len(names)))
	node.IP(t, fmt.Sprintf("rule add pref 3 dport %d-%d lookup 7", mediaPort, originPort+len(names)))
	return func() {
		node.IP(t, "rule del pref 2")
		node.IP(t, "rule del pref 3")
	}
}

func loopback(port int) string { return fmt.Sprint("127.0.0.1:", port) }

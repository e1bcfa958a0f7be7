//go:build long && !race

package cluster

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"dragoman/e2e/testkit/vacant"
)

// firewall forwards the link connections between nodes, and stalls those of one pair, as dropped packets do.
type firewall struct {
	c *testCluster

	mu   sync.Mutex
	pids map[string]int // by node name
	cut  [2]string      // node names
}

// guard returns the environment variables that put a node's link port behind the firewall.
func (f *firewall) guard(name string) []string {
	f.c.Helper()
	outer, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		f.c.Fatal(err)
	}
	f.c.Cleanup(func() { _ = outer.Close() })
	inner := vacant.Addr(f.c.TB)
	go func() {
		for {
			conn, err := outer.Accept()
			if err != nil {
				return
			}
			go f.forward(conn, name, inner)
		}
	}()
	return []string{"DRAGOMAN_CLUSTER_LINK_LISTEN=" + inner, "DRAGOMAN_CLUSTER_LINK_ADVERTISE=" + outer.Addr().String()}
}

// allNodes, as the second name of a cut, isolates the first node.
const allNodes = "*"

// setCut cuts the link between two nodes and repairs all others. Empty names repair all links.
func (f *firewall) setCut(a, b string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cut = [2]string{a, b}
}

// register records the process of a node that has started.
func (f *firewall) register(n *node) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.pids[n.name] = n.cmd.Process.Pid
}

func (f *firewall) forward(client net.Conn, to, addr string) {
	defer client.Close()
	from := f.caller(client)
	if from == "" {
		return // the node is not registered yet, and retries
	}
	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	pump := func(dst, src net.Conn) {
		defer dst.Close()
		for buf := make([]byte, 32<<10); ; {
			n, err := src.Read(buf)
			f.waitUntilOpen(from, to)
			if _, failed := dst.Write(buf[:n]); err != nil || failed != nil {
				return
			}
		}
	}
	go pump(server, client)
	pump(client, server)
}

func (f *firewall) waitUntilOpen(a, b string) {
	for f.c.Context().Err() == nil {
		f.mu.Lock()
		cut := f.cut == [2]string{a, b} || f.cut == [2]string{b, a} || f.cut[1] == allNodes && (f.cut[0] == a || f.cut[0] == b)
		f.mu.Unlock()
		if !cut {
			return
		}
		<-time.After(50 * time.Millisecond)
	}
}

// caller returns the name of the node that opened a connection. All nodes have the same IP address, so it looks for
// the socket among their open files.
func (f *firewall) caller(conn net.Conn) string {
	port := func(a net.Addr) string { return fmt.Sprintf(":%04X", a.(*net.TCPAddr).Port) }
	table, _ := os.ReadFile("/proc/net/tcp") // an error finds no caller
	socket := "none"
	for line := range strings.Lines(string(table)) {
		if w := strings.Fields(line); strings.HasSuffix(w[1], port(conn.RemoteAddr())) && strings.HasSuffix(w[2], port(conn.LocalAddr())) {
			socket = "socket:[" + w[9] + "]"
		}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for name, pid := range f.pids {
		files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
		for _, file := range files {
			if target, _ := os.Readlink(file); target == socket {
				return name
			}
		}
	}
	return ""
}

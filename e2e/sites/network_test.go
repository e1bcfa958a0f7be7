//go:build long && !race && linux

package sites

import (
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"dragoman/e2e/netline"
)

// clientAddress is the address of all clients. They have a direct route to each site, and forward no packets.
const clientAddress = "10.0.0.1"

// host is the network namespace of a site. It has one address, so ICE cannot bypass the link.
type host struct{ namespace, address string }

func runIP(t *testing.T, format string, args ...any) {
	t.Helper()
	line := fmt.Sprintf(format, args...)
	out, err := exec.Command("ip", strings.Fields(line)...).CombinedOutput()
	if err != nil {
		t.Fatalf("ip %s: %v: %s", line, err, out)
	}
}

// createClientNetwork configures the namespaces that runIsolated has created.
func createClientNetwork(t *testing.T) {
	check(t, os.MkdirAll("/run/netns", 0o755))
	check(t, unix.Mount("tmpfs", "/run/netns", "tmpfs", 0, ""))
	runIP(t, "link set lo up")
	runIP(t, "link add clients up type bridge")
	t.Cleanup(func() { runIP(t, "link del clients") })
	runIP(t, "addr add %s/32 dev clients", clientAddress)
}

// createHosts creates the namespaces of a row. The line's Down direction leads from east to west.
func createHosts(t *testing.T, subnet int) (east, west host, line *netline.Line) {
	east = host{fmt.Sprint("east", subnet), fmt.Sprintf("10.1.%d.1", subnet)}
	west = host{fmt.Sprint("west", subnet), fmt.Sprintf("10.1.%d.2", subnet)}
	for _, h := range []host{east, west} {
		runIP(t, "netns add %s", h.namespace)
		runIP(t, "link add %s up type veth peer name lan netns %[1]s", h.namespace)
		t.Cleanup(func() { runIP(t, "link del %s", h.namespace) })
		runIP(t, "-n %s link set lo up", h.namespace)
		runIP(t, "-n %s link set lan up", h.namespace)
		runIP(t, "-n %s route add %s dev lan", h.namespace, clientAddress)
		runIP(t, "route add %s dev %s", h.address, h.namespace)
	}
	line = netline.Connect(t, netline.End{Namespace: east.namespace, Device: "wan"}, netline.End{Namespace: west.namespace, Device: "wan"})
	for _, h := range []host{east, west} {
		runIP(t, "-n %s addr add %s/24 dev wan", h.namespace, h.address)
	}
	return east, west, line
}

// do calls f on a thread in the host's namespace.
func (h host) do(t *testing.T, f func() error) {
	runtime.LockOSThread()
	home, errHome := os.Open("/proc/thread-self/ns/net")
	target, err := os.Open("/run/netns/" + h.namespace)
	check(t, errHome, err)
	defer home.Close()
	defer target.Close()
	check(t, unix.Setns(int(target.Fd()), unix.CLONE_NEWNET))
	err = f()
	check(t, err, unix.Setns(int(home.Fd()), unix.CLONE_NEWNET))
	runtime.UnlockOSThread()
}

// listen opens a TCP port in the host's namespace.
func (h host) listen(t *testing.T) (listener net.Listener) {
	h.do(t, func() (err error) {
		listener, err = net.Listen("tcp", h.address+":0")
		return err
	})
	t.Cleanup(func() { listener.Close() })
	return listener
}

// forwardPort makes a server on the clients' loopback interface appear on the host, and returns its address there.
func (h host) forwardPort(t *testing.T, server string) string {
	listener := h.listen(t)
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go forwardConn(conn, server)
		}
	}()
	return listener.Addr().String()
}

func forwardConn(client net.Conn, address string) {
	defer client.Close()
	server, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	go func() {
		io.Copy(server, client)
		server.Close()
	}()
	io.Copy(client, server)
}

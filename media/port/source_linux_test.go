//go:build long

package port

import (
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"dragoman/e2e/testkit"
)

// A host with several addresses answers from the one that received the request, and sends later packets from it
// too, singly and in batches. The test runs in its own network namespace, so it needs root or user namespaces, and
// Debian's iproute2.
func TestAnswersComeFromTheAddressThatWasAsked(t *testing.T) {
	if !ownNetwork(t, "10.1.0.1/24", "10.1.0.5/24", "fd01::1/64", "fd01::5/64") {
		return
	}
	for _, x := range []struct{ listen, client, first, second string }{
		{"0.0.0.0:0", "10.1.0.1", "10.1.0.1", "10.1.0.5"},
		{":0", "10.1.0.1", "10.1.0.1", "10.1.0.5"},
		{":0", "127.0.0.1", "127.0.0.1", "127.0.0.2"},
		{":0", "fd01::1", "fd01::1", "fd01::5"},
	} {
		t.Run(x.listen+" at "+x.second, func(t *testing.T) {
			p := open(t, Config{Addr: x.listen, Loops: 2, Loopback: true})
			h := &taker{answer: func(b []byte, out *Batch) {}}
			conn, err := p.Mux(h).GetConn("a", &net.UDPAddr{IP: net.ParseIP(x.client)})
			if err != nil {
				t.Fatal(err)
			}
			a := conn.(*handle)
			defer a.Close()
			c, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.ParseIP(x.client)})
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
			from := c.LocalAddr().(*net.UDPAddr).AddrPort()
			from = netip.AddrPortFrom(from.Addr().Unmap(), from.Port())
			go func() {
				b := make([]byte, bufferSize)
				for {
					n, from, err := a.ReadFromAddrPort(b)
					if err != nil {
						return
					}
					if n > 0 && kindOf(b[:n]) == request {
						b[0] = 1
						_, _ = a.WriteToAddrPort(b[:n], from)
					}
				}
			}()
			ask := func(at, user string) {
				t.Helper()
				to := netip.AddrPortFrom(netip.MustParseAddr(at), p.reach.At.Port())
				if _, err := c.WriteToUDPAddrPort(stunFor(user), to); err != nil {
					t.Fatal(err)
				}
				hears(t, c, at, 1)
			}
			ask(x.second, "a:them")
			to := p.Target(h, from)
			if err := p.Send([]byte("one packet"), to); err != nil {
				t.Fatal(err)
			}
			hears(t, c, x.second, 1)
			dev := p.loops[0].dev
			for _, n := range []int{1, 2} {
				pieces := [][]byte{[]byte("123"), []byte("456")}
				if sent, err := dev.send([]message{{to, 0, n}}, pieces); sent != 1 || err != nil {
					t.Fatal(sent, err)
				}
				hears(t, c, x.second, n)
			}
			// A check to another address does not change the source address; only a nomination does.
			ask(x.first, "a:them")
			if got := to.source().String(); got != x.second {
				t.Errorf("packets leave from %s", got)
			}
			ask(x.first, "a:"+chosen)
			if got := to.source().String(); got != x.first {
				t.Errorf("packets leave from %s, not where the client has chosen to send", got)
			}
		})
	}
}

// hears reads packets that have to come from an address.
func hears(t *testing.T, c *net.UDPConn, from string, n int) {
	t.Helper()
	_ = c.SetReadDeadline(time.Now().Add(testkit.Timeout))
	for range n {
		_, at, err := c.ReadFromUDPAddrPort(make([]byte, bufferSize))
		if err != nil {
			t.Fatal(err)
		}
		if got := at.Addr().Unmap().String(); got != from {
			t.Errorf("it came from %s, not from %s", got, from)
		}
	}
}

// ownNetwork runs the test once more, in a network of its own that has these addresses. It
// reports whether this is that run.
func ownNetwork(t *testing.T, addresses ...string) bool {
	t.Helper()
	const mark = "PORT_TEST_NETWORK"
	if os.Getenv(mark) != "" {
		for _, args := range append([]string{"link set lo up"}, addresses...) {
			if strings.Contains(args, "/") {
				args = fmt.Sprintf("addr add %s dev lo", args)
			}
			if out, err := exec.Command("ip", strings.Fields(args)...).CombinedOutput(); err != nil {
				t.Fatalf("ip %s: %v: %s", args, err, out)
			}
		}
		return true
	}
	c := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	c.Env = append(os.Environ(), mark+"=1")
	c.SysProcAttr = &syscall.SysProcAttr{
		Cloneflags:  syscall.CLONE_NEWNET | syscall.CLONE_NEWUSER,
		UidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getuid(), Size: 1}},
		GidMappings: []syscall.SysProcIDMap{{ContainerID: 0, HostID: os.Getgid(), Size: 1}},
	}
	out, err := c.CombinedOutput()
	if err != nil {
		t.Fatalf("in a network of its own: %v\n%s(this needs user namespaces, and Debian's iproute2)", err, out)
	}
	t.Logf("in a network of its own:\n%s", out)
	return false
}

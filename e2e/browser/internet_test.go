//go:build long && !race

package browser

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/chromedp/chromedp"
	"golang.org/x/sys/unix"

	"dragoman/e2e/netline"
	"dragoman/e2e/node"
)

// siteDomain is the name of the site in an internet. Host N also has the name nodeN.example.org.
const siteDomain = "meet.example.org"

// namespace is a network namespace with its own /etc/hosts. It has no link to the host's network.
type namespace struct {
	t           *testing.T
	name, hosts string
}

func newNamespace(t *testing.T) *namespace {
	t.Helper()
	n := &namespace{t, "dg-" + rand.Text()[:8], filepath.Join(t.TempDir(), "hosts")}
	node.IP(t, "netns add "+n.name)
	t.Cleanup(func() { node.IP(t, "netns del "+n.name) })
	n.ip("link set lo up")
	n.resolveSiteTo(1)
	n.setSysctl("ipv6/conf/default/accept_dad", "0")
	return n
}

// resolveSiteTo gives siteDomain the addresses of a host.
func (n *namespace) resolveSiteTo(host int) {
	const lines = "203.0.113.%[1]d %[2]s %[2]s.\n2001:db8:%[1]d::2 %[2]s %[2]s.\n" // Chromium adds a dot to a TURN server's name
	text := "127.0.0.1 localhost\n" + fmt.Sprintf(lines, host, siteDomain) + fmt.Sprintf(lines, host, "controller."+siteDomain) +
		fmt.Sprintf(lines, 1, "node1.example.org") + fmt.Sprintf(lines, 2, "node2.example.org")
	check(n.t, os.WriteFile(n.hosts, []byte(text), 0o644))
}

func (n *namespace) ip(format string, args ...any) {
	n.t.Helper()
	node.IP(n.t, "-n "+n.name+" "+fmt.Sprintf(format, args...))
}

func (n *namespace) setSysctl(name, value string) {
	n.do(func() { check(n.t, os.WriteFile("/proc/sys/net/"+name, []byte(value), 0)) })
}

// do calls f on a thread in the namespace, to which the sockets and processes that f creates then belong.
func (n *namespace) do(f func()) {
	runtime.LockOSThread()
	home, errHome := os.Open("/proc/thread-self/ns/net")
	target, err := os.Open("/run/netns/" + n.name)
	check(n.t, errHome, err)
	defer home.Close()
	defer target.Close()
	check(n.t, unix.Setns(int(target.Fd()), unix.CLONE_NEWNET))
	defer func() {
		check(n.t, unix.Setns(int(home.Fd()), unix.CLONE_NEWNET))
		runtime.UnlockOSThread()
	}()
	f()
}

// command returns a command in the namespace. "ip netns exec" makes the mounts private.
func (n *namespace) command(args ...string) *exec.Cmd {
	const script = `mount --bind "$0" /etc/hosts && mount --bind /dev/null /etc/resolv.conf && exec "$@"`
	cmd := exec.Command("ip", slices.Concat([]string{"netns", "exec", n.name, "sh", "-c", script, n.hosts}, args)...)
	cmd.Env = []string{"PATH=" + os.Getenv("PATH") + ":/usr/sbin"}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

func (n *namespace) nft(format string, args ...any) {
	n.t.Helper()
	cmd := n.command("nft", "-f", "-")
	cmd.Stdin = strings.NewReader(fmt.Sprintf(format, args...))
	if out, err := cmd.CombinedOutput(); err != nil {
		n.t.Fatalf("nft (Debian's nftables): %v: %s", err, out)
	}
}

// internet is a router between hosts. Link N has the addresses 10.0.N.2, which NAT maps to 203.0.113.N, and 2001:db8:N::2.
type internet struct {
	router *namespace
	links  int
	line   *netline.Line // of the link with access.emulated
}

func newInternet(t *testing.T) *internet {
	in := &internet{router: newNamespace(t)}
	in.router.setSysctl("ipv4/ip_forward", "1")
	in.router.setSysctl("ipv6/conf/all/forwarding", "1")
	return in
}

// access describes a host's link.
type access struct {
	ipv4, ipv6 bool
	server     bool   // it accepts connections
	firewall   string // nftables rules for the packets that it sends
	httpProxy  bool   // its browser uses a proxy on the router
	emulated   bool   // the link is a netline.Line
}

// connect gives a host another link, and returns its number N. The device is ethN; earlier links are preferred.
func (in *internet) connect(host *namespace, a access) int {
	in.links++
	n, router := in.links, in.router
	if a.emulated {
		device := fmt.Sprint("eth", n)
		in.line = netline.Connect(host.t, netline.End{Namespace: router.name, Device: device}, netline.End{Namespace: host.name, Device: device})
	} else {
		router.ip("link add eth%d up type veth peer name eth%[1]d netns %s", n, host.name)
		host.ip("link set eth%d up", n)
	}
	if a.ipv4 {
		router.ip("addr add 10.0.%d.1/24 dev eth%[1]d", n)
		host.ip("addr add 10.0.%d.2/24 dev eth%[1]d", n)
		host.ip("route add default via 10.0.%d.1 metric %[1]d", n)
	}
	if a.ipv6 {
		router.ip("addr add 2001:db8:%d::1/64 dev eth%[1]d", n)
		host.ip("addr add 2001:db8:%d::2/64 dev eth%[1]d", n)
		host.ip("route add default via 2001:db8:%d::1 metric %[1]d", n)
	}
	inbound := "ct state new drop"
	if a.server {
		inbound = ""
	}
	router.nft(`table inet link%[1]d {
		chain sent { %[2]s
		}
		chain received { %[3]s
		}
		chain pass { type filter hook forward priority 0; iifname eth%[1]d jump sent; oifname eth%[1]d jump received; }
		chain before { type nat hook prerouting priority -100; ip daddr 203.0.113.%[1]d dnat ip to 10.0.%[1]d.2; }
		chain after { type nat hook postrouting priority 100; ip saddr 10.0.%[1]d.2 ct status dnat snat ip to 203.0.113.%[1]d; }
	}
	`, n, a.firewall, inbound)
	return n
}

// laptop is a client's host. Its browsers start on first use.
type laptop struct {
	*namespace
	link              int
	chromium, firefox shared
}

func (in *internet) addLaptop(t *testing.T, a access, options ...chromedp.ExecAllocatorOption) *laptop {
	l := &laptop{namespace: newNamespace(t)}
	l.link = in.connect(l.namespace, a)
	proxy := "direct://"
	if a.httpProxy {
		proxy = in.startHTTPProxy(t, l.link)
	}
	l.chromium.start = func(ctx context.Context) (*Browser, error) {
		inNamespace := chromedp.ModifyCmdFunc(func(cmd *exec.Cmd) {
			inside := l.command(append([]string{cmd.Path}, cmd.Args[1:]...)...)
			cmd.Path, cmd.Args = inside.Path, inside.Args
		})
		return startChromium(ctx, append(slices.Clone(options), chromedp.ProxyServer(proxy), inNamespace)...)
	}
	l.firefox.start = func(ctx context.Context) (b *Browser, err error) {
		site := map[bool]string{true: "203.0.113.1", false: "2001:db8:1::2"}[a.ipv4]
		l.do(func() {
			b, err = startFirefox(ctx, fmt.Sprintf(`user_pref("network.dns.forceResolve", %q); user_pref("network.proxy.type", 0);`, site))
		})
		return b, err
	}
	t.Cleanup(func() {
		for _, b := range []*Browser{l.chromium.browser, l.firefox.browser} {
			if b != nil {
				b.Close()
			}
		}
	})
	return l
}

// startHTTPProxy starts a proxy that allows only CONNECT to the site's name and port 443, and returns its address.
func (in *internet) startHTTPProxy(t *testing.T, link int) string {
	at := fmt.Sprintf("10.0.%d.1:3128", link)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var site net.Conn
		if r.Method == http.MethodConnect && r.Host == siteDomain+":443" {
			in.router.do(func() { site, _ = net.Dial("tcp", "10.0.1.2:443") })
		}
		if site == nil {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		client, _, _ := http.NewResponseController(w).Hijack()
		io.WriteString(client, "HTTP/1.1 200 OK\r\n\r\n")
		splice(client, site)
	})}
	in.router.do(func() {
		l, err := net.Listen("tcp", at)
		check(t, err)
		go server.Serve(l)
	})
	t.Cleanup(func() { server.Close() })
	return at
}

// forwardLoopback makes a server on the host's loopback reachable at the same address in the namespace.
func (n *namespace) forwardLoopback(address string) {
	n.do(func() {
		l, err := net.Listen("tcp", address)
		check(n.t, err)
		n.t.Cleanup(func() { l.Close() })
		go func() {
			for client, err := l.Accept(); err == nil; client, err = l.Accept() {
				if server, err := net.Dial("tcp", address); err == nil {
					go splice(client, server)
				}
			}
		}()
	})
}

func splice(a, b net.Conn) {
	go func() {
		io.Copy(b, a)
		b.Close()
	}()
	io.Copy(a, b)
	a.Close()
}

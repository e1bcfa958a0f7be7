//go:build long && !race

package browser

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// recoveryNetworks are the firewalls that leave a guest one kind of transport.
var recoveryNetworks = map[string]string{
	"udp":    "",
	"tcp":    "meta l4proto udp drop",
	"tcp443": only443,
	"turn":   "udp dport 3478 accept; " + onlyTLS,
	"turns":  onlyTLS,
}

// recoveryEvent is something that happens to a call. After its length, a usable path exists.
type recoveryEvent struct {
	name, networks string
	start, end     func(*recoveryCall) // end may be nil
	age, length    time.Duration       // age is that of the call at the start
	transport      string              // on which the call must end up; empty: any
}

// pairLife exceeds the time after which Chromium has deleted its unused and failed candidate pairs.
const pairLife = 35 * time.Second

var recoveryEvents = []recoveryEvent{
	{name: "tcp-reset", networks: "tcp", start: resetPort(7000), age: pairLife},
	{name: "https-reset", networks: "udp tcp443 turns", start: resetPort(443)},
	{name: "proxy-restart", networks: "udp tcp443 turns", start: stopProxy, length: time.Second, end: startProxy},
	{name: "udp-stops", networks: "udp turn", start: filterPackets("iifname $guest meta l4proto udp drop; oifname $guest meta l4proto udp drop"), age: pairLife},
	{name: "udp-starts", networks: "tcp turns", start: openFirewall, age: pairLife, transport: "udp"},
	{name: "new-address", networks: "udp tcp turn", start: changeAddress},
	{name: "guest-drop-3s", networks: "udp tcp turn", start: dropLink("$guest"), length: 3 * time.Second, end: removeFilter},
	{name: "guest-drop-10s", networks: "udp tcp turn", start: dropLink("$guest"), length: 10 * time.Second, end: removeFilter},
	{name: "server-drop-3s", networks: "udp tcp turn", start: dropLink("eth1"), length: 3 * time.Second, end: removeFilter},
	{name: "server-drop-10s", networks: "udp tcp turn", start: dropLink("eth1"), length: 10 * time.Second, end: removeFilter},
	{name: "microphone-stall", networks: "udp", start: stallMicrophone(true), length: 3 * time.Second, end: stallMicrophone(false)},
	{name: "sleep", networks: "udp tcp turn", start: suspendLaptop, length: 20 * time.Second, end: wakeLaptop},
}

// filterPackets adds nftables rules to the router. $guest is the guest's link, and @fresh an empty set of ports.
func filterPackets(rules string) func(*recoveryCall) {
	return func(c *recoveryCall) {
		c.router.nft("define guest = eth%d\ntable inet event { set fresh { type inet_service; flags dynamic; }\nchain pass { type filter hook forward priority -1; %s; }\n}\n", c.away.link, rules)
	}
}

func removeFilter(c *recoveryCall) { c.router.nft("delete table inet event\n") }

func openFirewall(c *recoveryCall) { c.router.nft("flush chain inet link%d sent\n", c.away.link) }

func dropLink(device string) func(*recoveryCall) {
	return filterPackets(fmt.Sprintf("iifname %s drop; oifname %[1]s drop", device))
}

// resetPort resets the guest's connections to a port, and lets new ones pass.
func resetPort(port int) func(*recoveryCall) {
	return filterPackets(fmt.Sprintf(`tcp flags == syn add @fresh { tcp sport }; tcp sport @fresh accept; tcp dport @fresh accept
		iifname $guest tcp dport %[1]d reject with tcp reset; oifname $guest tcp sport %[1]d reject with tcp reset`, port))
}

func stopProxy(c *recoveryCall) {
	pid, err := strconv.Atoi(strings.TrimSpace(c.read("pid")))
	check(c.t, err)
	check(c.t, syscall.Kill(pid, syscall.SIGTERM))
}

func startProxy(c *recoveryCall) {
	c.startServer("proxy.log", "443", "nginx", "-c", c.path("proxy.conf"))
}

// changeAddress gives the guest's laptop another private and another public address.
func changeAddress(c *recoveryCall) {
	n := c.away.link
	c.router.nft("add rule inet link%d after ip saddr 10.0.%[1]d.3 ct status dnat snat ip to 203.0.113.10%[1]d\n", n)
	c.away.ip("addr del 10.0.%d.2/24 dev eth%[1]d", n)
	c.away.ip("addr add 10.0.%d.3/24 dev eth%[1]d", n)
	c.away.ip("route add default via 10.0.%d.1", n)
}

func stallMicrophone(on bool) func(*recoveryCall) {
	return func(c *recoveryCall) {
		c.guest.run(fmt.Sprintf("window.recovery.stall(%t)", on))
	}
}

func suspendLaptop(c *recoveryCall) {
	dropLink("$guest")(c)
	c.away.signalBrowser(syscall.SIGSTOP)
	c.t.Cleanup(func() { c.away.signalBrowser(syscall.SIGCONT) })
}

func wakeLaptop(c *recoveryCall) {
	removeFilter(c)
	c.away.signalBrowser(syscall.SIGCONT)
}

// signalBrowser signals the processes in the laptop's namespace. A thread of the test may be there too.
func (l *laptop) signalBrowser(signal syscall.Signal) {
	out, err := exec.Command("ip", "netns", "pids", l.name).Output()
	check(l.t, err)
	for field := range strings.FieldsSeq(string(out)) {
		if pid, err := strconv.Atoi(field); err == nil && pid != os.Getpid() {
			syscall.Kill(pid, signal)
		}
	}
}

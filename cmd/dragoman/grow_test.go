//go:build long && !race

package main

import (
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"dragoman/bridge/store/pgtest"
	"dragoman/e2e/node"
)

// namespaces is three hosts and a switch, with no route to the real host.
type namespaces struct{ prefix string }

// newNamespaces connects eth0 of node1 to node3, and then runs the ip commands of layout on each. N is its number.
func newNamespaces(t *testing.T, layout string) *namespaces {
	n := &namespaces{fmt.Sprintf("grow%d-", os.Getpid())}
	for _, name := range []string{"switch", "node1", "node2", "node3"} {
		node.IP(t, "netns add "+n.prefix+name)
		t.Cleanup(func() { node.IP(t, "netns del "+n.prefix+name) })
	}
	n.ip(t, "switch", "link add lan up type bridge")
	for _, i := range []string{"1", "2", "3"} {
		n.ip(t, "switch", fmt.Sprintf("link add port%s up master lan type veth peer name eth0 netns %snode%[1]s", i, n.prefix))
		n.ip(t, "node"+i, "link set lo up; link set eth0 up; "+strings.ReplaceAll(layout, "N", i))
	}
	return n
}

func (n *namespaces) ip(t *testing.T, host, commands string) {
	t.Helper()
	for args := range strings.SplitSeq(commands, ";") {
		node.IP(t, "-n "+n.prefix+host+" "+args)
	}
}

// command returns a command that runs with a host's network and name, or on the real host if n is nil.
func (n *namespaces) command(t *testing.T, host, name string, args ...string) *exec.Cmd {
	if n != nil {
		name, args = "ip", append([]string{"netns", "exec", n.prefix + host, "unshare", "--uts", "sh", "-c", `hostname "$0" && exec "$@"`, host, name}, args...)
	}
	return exec.CommandContext(t.Context(), name, args...)
}

// createDatabase runs a page's SQL on a new server. The returned URL names its Unix socket, which all namespaces reach.
func createDatabase(t *testing.T, page string) string {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	server, err := pgtest.Start(t.Context())
	check(err)
	t.Cleanup(func() { _ = server.Close() })
	url, err := server.Database(t.Context())
	check(err)
	db, err := sql.Open("pgx", url)
	check(err)
	defer db.Close()
	for statement := range strings.Lines(regexp.MustCompile("(?s)```sql\n(.*?)```").FindStringSubmatch(page)[1]) {
		_, err := db.ExecContext(t.Context(), statement)
		check(err)
	}
	var dir, port string
	check(db.QueryRowContext(t.Context(), `SELECT current_setting('unix_socket_directories'), current_setting('port')`).Scan(&dir, &port))
	return "postgres://dragoman:PASSWORD@/dragoman?host=" + dir + "&port=" + port
}

// awaitReadiness waits until the result of a node's readiness check contains a text.
func (s *site) awaitReadiness(node, text string) {
	s.t.Helper()
	for end := time.Now().Add(time.Minute); ; <-time.After(time.Second) {
		got := s.shellOn(node, "dragoman healthcheck --ready --url http://"+s.ports[node].Admin+" && echo passed || true")
		if strings.Contains(got, text) {
			return
		}
		if time.Now().After(end) {
			s.t.Fatalf("%s: %s, want %q", node, got, text)
		}
	}
}

func TestProcedureGrowOnOrdinaryHosts(t *testing.T) {
	const public = "addr add 203.0.113.N/24 dev eth0; route add default via 203.0.113.254"
	for _, c := range []struct{ name, subnet, layout string }{
		// eth1 leads nowhere, like an interface whose firewall closes the cluster ports.
		{"private and public", "10.0.0.", "addr add 10.0.0.N/24 dev eth0; link add eth1 up type bridge; " + strings.ReplaceAll(public, "eth0", "eth1")},
		{"public", "203.0.113.", public},
		{"docker0", "203.0.113.", public + "; link add docker0 up type bridge; addr add 172.17.0.1/16 dev docker0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			page := strings.ReplaceAll(readSection(t, "cluster.md", "From one node to two"), "10.0.0.", c.subnet)
			s := newSiteOn(t, newNamespaces(t, c.layout), "")
			s.exports = exportAdminKey
			s.postgres = createDatabase(t, page)
			s.follow(page)
			s.start("node3") // a further node is not among the seeds
			s.admin("node1", "room create unstored")
			for node, p := range s.ports {
				if own := c.subnet + strings.TrimPrefix(node, "node"); p.Gossip != own+":7946" || p.Link != own+":7947" {
					t.Fatalf("%s advertises %s and %s", node, p.Gossip, p.Link)
				}
				wait(t, "the rooms on "+node, func() bool {
					rooms := s.admin(node, "room list")
					return strings.Contains(rooms, "stand-up") && strings.Contains(rooms, "unstored")
				})
				s.awaitReadiness(node, "passed")
			}
			if c.name == "public" {
				s.hosts.ip(t, "switch", "link set port1 nomaster")
				s.awaitReadiness("node1", "is running but unreachable")
				s.awaitReadiness("node2", "passed")
			}
		})
	}
}

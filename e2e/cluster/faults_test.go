//go:build long && !race

package cluster

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/fstest"
	"time"

	"dragoman/dialects/admin"
	"dragoman/e2e/driver"
	inprocess "dragoman/e2e/node"
	"dragoman/e2e/testkit"
)

// faultyMeeting is a meeting of all dialects on three nodes, each with its own key file and a firewall.
type faultyMeeting struct {
	*testCluster
	firewall  *firewall
	receivers map[string]*receiver // by format
	people    []*person
}

const (
	faultyRoom = "meeting"
	adminKey   = "the admin key of this test"
	hangTime   = 10 * time.Second
)

// TestFaults takes a meeting through each single broken link, a key rotation, a hang of the room's owner and a
// rolling restart. It runs the commands of the manual's pages on the first two.
func TestFaults(t *testing.T) {
	m := startFaultyNodes(t)
	// The meeting starts during the first cut, so that its media between these two nodes needs the tunnel.
	m.cutLink(0, 1)
	m.people = m.spread(faultyRoom)
	m.checkAgreement("on a detour")
	m.waitForMedia(m.people)
	m.expectOutput(m.follow("reference/cluster-failures.md", "Find a broken link"), "node2 via node3", "node1 via node3",
		"ok\n", "the cluster link to node2 is routed through node3", "media to node2 is tunneled",
		"dragoman_cluster_links_detoured 1", "dragoman_cluster_links_down 0", "dragoman_relay_lanes_tunneled 1")
	m.repairLinks()

	before := m.nodes[0].list()[0].Keys
	m.expectOutput(m.follow("cluster.md", "Rotate the cluster key"), "applied", "KEYS")
	list := m.nodes[0].list()
	for _, n := range list {
		if len(n.Keys) != 1 || !slices.Equal(n.Keys, list[0].Keys) || slices.Equal(n.Keys, before) {
			t.Errorf("%s has keys %v after the rotation of %v", n.Name, n.Keys, before)
		}
	}
	for _, pair := range [][2]int{{0, 1}, {0, 2}, {1, 2}} {
		m.cutLink(pair[0], pair[1])
		m.checkAgreement(fmt.Sprint("cut ", pair))
		m.repairLinks()
	}
	for _, n := range m.nodes {
		m.expectOutput(n.get("metrics"), "dragoman_cluster_links_refused_total 0") // a timeout is no failed authentication
		m.expectOutput(n.get("metrics"), "dragoman_cluster_rooms_reborn_total 0")  // the room has never run twice
	}
	m.expectCount(m.people, driver.Sight{What: driver.Left}, 0)
	m.until("media has returned to UDP", func() bool { return !strings.Contains(m.nodes[0].get("readyz"), "tunneled") })
	m.waitForMedia(m.people)

	m.hangOwner()
	m.checkAgreement("after the hang")
	for i := range m.nodes {
		m.restart(i)
		m.checkAgreement(fmt.Sprint("after restart ", i))
	}
	m.waitForMedia(m.people)
}

func startFaultyNodes(t *testing.T) *faultyMeeting {
	t.Helper()
	m := &faultyMeeting{testCluster: newTestCluster(t)}
	m.firewall = &firewall{c: m.testCluster, pids: map[string]int{}}
	key, err := os.ReadFile(m.keys)
	if err != nil {
		t.Fatal(err)
	}
	var webhooks string
	m.receivers, webhooks = m.startReceivers()
	for _, name := range []string{"node1", "node2", "node3"} {
		etc := filepath.Join(m.dir, name)
		if err := os.CopyFS(etc, fstest.MapFS{"cluster.keys": {Data: key}, "admin.key": {Data: []byte(adminKey)}}); err != nil {
			t.Fatal(err)
		}
		m.firewall.register(m.add(name, append(m.firewall.guard(name), webhooks, "DRAGOMAN_CLUSTER_KEY_FILE="+etc+"/cluster.keys")...))
	}
	m.repairLinks()
	return m
}

// follow runs the shell commands of a section of the manual. Its ssh runs a command with a node's directory and port.
func (m *faultyMeeting) follow(page, heading string) string {
	m.Helper()
	text, err := os.ReadFile("../../docs/" + page)
	if err != nil {
		m.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	script := `ssh() { local at=${!1} c=${2//\/etc\/dragoman/$PWD/$1}; DRAGOMAN_ADMIN_URL=$at bash -euc "${c//127.0.0.1:9090/$at}"; }` + "\n"
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(section, -1) {
		script += block[1]
	}
	cmd := exec.CommandContext(m.Context(), "bash", "-euc", script)
	cmd.Dir, cmd.Env = m.dir, append(os.Environ(), "no_proxy=127.0.0.1", "PATH="+filepath.Dir(inprocess.Binary(m))+":"+os.Getenv("PATH"))
	for _, n := range m.nodes {
		cmd.Env = append(cmd.Env, n.name+"="+n.ports.Admin)
	}
	out, err := cmd.CombinedOutput()
	m.Logf("%s:\n%s", page, out)
	if err != nil {
		m.Fatal(err)
	}
	return string(out)
}

func (m *faultyMeeting) expectOutput(out string, parts ...string) {
	m.Helper()
	for _, part := range parts {
		if !strings.Contains(out, part) {
			m.Errorf("the output lacks %q", part)
		}
	}
}

// get returns the body of a page of the admin listener.
func (n *node) get(path string) string {
	n.t.Helper()
	resp, err := http.Get("http://" + n.ports.Admin + "/" + path)
	if err != nil {
		n.t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		n.t.Fatal(err)
	}
	return string(body)
}

// cutLink cuts the link between two nodes, and waits until both report the detour.
func (m *faultyMeeting) cutLink(i, j int) {
	m.Helper()
	m.firewall.setCut(m.nodes[i].name, m.nodes[j].name)
	took := m.within(testkit.Timeout, "the link is routed", func() bool {
		return strings.Contains(m.nodes[i].get("readyz"), "routed") && strings.Contains(m.nodes[j].get("readyz"), "routed")
	})
	m.Logf("the link %d-%d was routed after %s", i, j, took.Round(time.Millisecond))
}

func (m *faultyMeeting) repairLinks() {
	m.Helper()
	m.firewall.setCut("", "")
	m.waitForCluster()
	m.until("all links are direct", func() bool {
		return !slices.ContainsFunc(m.nodes[0].list(), func(n admin.Node) bool { return len(n.BrokenLinks) > 0 })
	})
}

// owners returns the number of nodes that run the room.
func (m *faultyMeeting) owners() (count int) {
	for _, n := range m.nodes {
		if slices.ContainsFunc(n.list(), func(o admin.Node) bool { return o.Self && slices.Contains(o.Rooms, faultyRoom) }) {
			count++
		}
	}
	return count
}

// checkAgreement checks that the room runs once, that all nodes, clients and webhook receivers know all participants,
// and that all clients can read each other.
func (m *faultyMeeting) checkAgreement(when string) {
	m.Helper()
	m.waitForRoster(testkit.Timeout, faultyRoom, names(m.people)...)
	if n := m.owners(); n != 1 {
		m.Errorf("%s: the room runs on %d nodes", when, n)
	}
	for format, r := range m.receivers {
		m.Cleanup(func() {
			if m.Failed() {
				m.Logf("the %s receiver lists %q", format, r.names())
			}
		})
		took := m.within(healTimeout, fmt.Sprintf("%s: the %s receiver lists all participants", when, format), func() bool {
			return slices.Equal(r.names(), slices.Sorted(slices.Values(names(m.people))))
		})
		m.Logf("%s: the %s receiver agreed after %s", when, format, took.Round(time.Millisecond))
	}
	for _, p := range talkers(m.people) {
		m.say(p, when+", "+p.Name)
		m.waitForEvent(m.people, driver.Sight{What: driver.Said, Who: p.Name, Text: when + ", " + p.Name})
	}
	for _, p := range m.people {
		for _, other := range without(m.people, p) {
			m.within(healTimeout, fmt.Sprintf("%s: %s lists %s", when, p.Name, other.Name), func() bool {
				return p.count(driver.Came, other) > p.count(driver.Left, other)
			})
		}
	}
}

// count returns how many events of a kind the participant has received about another.
func (p *person) count(what driver.What, other *person) int {
	n, _ := p.Times(p.at.t.Context(), driver.Sight{What: what, Who: other.Name}) // an error counts none
	return n
}

// hangOwner stops the room's owner while the clients of the other nodes send 37 lines a second. Afterwards every client
// must have every line once.
func (m *faultyMeeting) hangOwner() {
	m.Helper()
	owner := m.owner(faultyRoom)
	speakers := slices.DeleteFunc(talkers(m.people), func(p *person) bool { return p.at == owner })
	each := 37 * int(hangTime/time.Second) / len(speakers)
	line := func(p *person, i int) string { return fmt.Sprintf("line %d of %s", i, p.Name) }
	owner.signal(syscall.SIGSTOP)
	var all sync.WaitGroup
	for _, p := range speakers {
		all.Go(func() {
			for i, begin := 0, time.Now(); i < each; i++ {
				<-time.After(time.Until(begin.Add(hangTime * time.Duration(i) / time.Duration(each))))
				if err := p.Say(m.Context(), "", line(p, i)); err != nil {
					m.Errorf("%s: %v", line(p, i), err)
					return
				}
			}
		})
	}
	<-time.After(hangTime)
	owner.signal(syscall.SIGCONT)
	took := m.within(healTimeout, "the room runs once", func() bool { return m.owners() == 1 })
	m.Logf("the room ran once again %s after the hang", took.Round(time.Millisecond))
	all.Wait()
	for _, p := range speakers {
		m.waitForEvent(m.people, driver.Sight{What: driver.Said, Text: line(p, each-1), Who: p.Name})
		for i := range each {
			m.expectCount(without(m.people, p), driver.Sight{What: driver.Said, Text: line(p, i)}, 1)
		}
	}
}

// restart restarts a node. Its clients join again on the next node.
func (m *faultyMeeting) restart(i int) {
	m.Helper()
	n, next := m.nodes[i], m.nodes[(i+1)%len(m.nodes)]
	leaves := map[[2]*person]int{} // by observer and leaver
	for _, p := range m.people {
		for _, other := range m.people {
			if p.at != n && other.at == n {
				leaves[[2]*person{p, other}] = p.count(driver.Left, other)
			}
		}
	}
	n.signal(syscall.SIGTERM)
	m.until(n.name+" exits", func() bool { return !slices.Contains(m.live(), n) })
	for pair, before := range leaves {
		m.within(healTimeout, pair[0].Name+" sees "+pair[1].Name+" leave", func() bool { return pair[0].count(driver.Left, pair[1]) > before })
	}
	for j, p := range m.people {
		if p.at == n {
			p.Close()
			m.people[j] = m.enter(next, p.d, faultyRoom, fmt.Sprint("Of ", p.Dialect, " again ", i))
		}
	}
	n.extra = append(n.extra, "DRAGOMAN_CLUSTER_SEEDS="+next.ports.Gossip)
	n.start()
	m.firewall.register(n)
	m.repairLinks()
}

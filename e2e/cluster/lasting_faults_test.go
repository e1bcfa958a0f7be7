//go:build long && !race

package cluster

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"dragoman/bridge"
	"dragoman/e2e/driver"
	inprocess "dragoman/e2e/node"
)

// inOwnNetwork runs a test on the nodes of startOnOwnHosts, in a child process.
func inOwnNetwork(t *testing.T, test func(*testCluster)) {
	if *sickChild > 0 {
		test(startOnOwnHosts(t))
		return
	}
	t.Parallel()
	runIsolated(t, t.Name(), 1)
}

// expectFindings runs the doctor of this version with a node's configuration.
func (n *node) expectFindings(findings ...string) {
	n.t.Helper()
	args := append(slices.Clone(n.wrap), inprocess.Binary(n.t), "doctor", "--dev")
	doctor := exec.Command(args[0], args[1:]...)
	doctor.Env = append(slices.Clone(n.cmd.Env), "DRAGOMAN_ADMIN_LISTEN="+n.ports.Admin, "DRAGOMAN_RECORDER_DIR=")
	out, _ := doctor.CombinedOutput() // a failed check is also an error
	for _, want := range findings {
		if !strings.Contains(strings.Join(strings.Fields(string(out)), " "), want) {
			n.t.Errorf("the doctor of %s does not report %q:\n%s", n.name, want, out)
		}
	}
}

// stopAndReadLog kills the node, because its log has no lock.
func (n *node) stopAndReadLog() string {
	n.signal(syscall.SIGKILL)
	return n.cmd.Log.String()
}

func TestWrongMTUIsNamed(t *testing.T) {
	inOwnNetwork(t, func(c *testCluster) {
		first, second := c.nodes[0], c.nodes[1]
		second.expectFindings("ok node n0", "the link carries large packets")
		c.nodes[2].signal(syscall.SIGKILL)
		r := &sickRound{round: &round{testCluster: c, victim: second}}
		repair := r.filter("iifname eth1 tcp sport 7947 meta length > 1420 drop", "accept")
		second.expectFindings("fail node n0", "the handshake stalls", "MTU")
		repair()

		second.signal(syscall.SIGKILL)
		for _, r.victim = range c.nodes[:2] {
			r.filter("iifname eth1 meta length > 1420 drop", "accept")
		}
		second.start()
		<-time.After(30 * time.Second)
		second.expectFindings("fail node n0", "the handshake stalls", "MTU")
		for _, n := range []*node{first, second} {
			if log := n.stopAndReadLog(); !strings.Contains(log, "cluster link keeps failing") || !strings.Contains(log, "MTU") {
				c.Errorf("the log of %s does not name the MTU", n.name)
			}
		}
	})
}

func TestLostAddressIsNamed(t *testing.T) {
	inOwnNetwork(t, func(c *testCluster) {
		const lost = "no longer has the node's cluster address " + between + "12"
		n := c.nodes[2]
		n.signal(syscall.SIGKILL)
		n.extra = append(n.extra, "DRAGOMAN_CLUSTER_BIND=:7946", "DRAGOMAN_CLUSTER_LINK_LISTEN=:7947")
		n.start()
		c.waitForCluster()
		for _, change := range [][]string{{"del", between + "12/24"}, {"add", between + "33/24"}} {
			c.check(exec.Command(n.wrap[0], slices.Concat(n.wrap[1:], []string{"ip", "address"}, change, []string{"dev", "eth1"})...).Run())
		}
		<-time.After(30 * time.Second) // the node notices the partition
		n.expectFindings("not ready for new clients", "fail cluster address", lost, "restart the node")
		log := n.stopAndReadLog()
		if _, later, found := strings.Cut(log, lost); !found || strings.Contains(later, "UDP probes failed") {
			c.Errorf("the log does not name the address, or still blames the network:\n%s", log)
		}
		n.start()
		c.waitForCluster()
	})
}

func TestCutOffNodeNotifiesEveryDialect(t *testing.T) {
	inOwnNetwork(t, func(c *testCluster) {
		c.noMedia = true
		c.nodes[0].do(http.MethodPost, "rooms", map[string]any{"id": "meeting"})
		ann := c.enter(c.nodes[0], dialect(c.TB, driver.Page), "meeting", "Ann")
		apart := []*person{c.enter(c.nodes[2], ann.d, "meeting", "Ben")}
		for _, d := range driver.Dialects() {
			apart = append(apart, c.enter(c.nodes[2], d, "meeting", "Of "+d.Name))
		}
		read := func(p *person, text string) {
			ctx, cancel := context.WithTimeout(c.Context(), time.Minute)
			defer cancel()
			if _, err := p.Driver.(driver.Reader).Read(ctx, text); err != nil {
				c.Fatalf("%s: %v", p.Name, err)
			}
		}
		r := &sickRound{round: &round{testCluster: c, victim: c.nodes[2]}}
		repair, started := r.filter("iifname eth1 drop", "accept"), time.Now()
		c.do("Ann writes to Ben", func(ctx context.Context) error { return ann.Say(ctx, "Ben", "hello") })
		read(ann, "Your latest private messages may not have arrived")
		for _, p := range apart {
			read(p, "Your server is cut off")
		}
		c.Logf("%q had the notice after %s", names(apart), time.Since(started).Round(time.Second))
		repair()
		read(apart[0], "Your server is no longer cut off")
		c.waitForRoster(time.Minute, "meeting", append(names(apart), ann.Name)...)
		if texts, _ := ann.Driver.(driver.Reader).ReadAll(c.Context()); strings.Contains(fmt.Sprint(texts), "cut off") {
			c.Errorf("the larger side has received %q", texts)
		}
	})
}

func TestPreviousReleaseDoctor(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	previous := &node{t: c, name: "previous", binary: previousRelease, extra: []string{"DRAGOMAN_LANGUAGES=de,en"}}
	c.nodes = []*node{previous}
	previous.start()
	current := c.add("current")
	c.add("other", "DRAGOMAN_LANGUAGES=de,en")
	c.waitForCluster()
	const newDefaults = "dialects.k3k.avatar_prefix, dialects.livekit.own_rooms_only, dialects.spreed.default_room" // since 0.11.0
	current.expectFindings("ok node previous", "ok node other", "differs on other: languages", "differs on previous: "+newDefaults+", languages")
	if log := previous.stopAndReadLog(); strings.Contains(log, "cluster link lost") || strings.Contains(log, "cluster link refused") {
		t.Error("the doctor has disturbed the links")
	}
}

func (c *testCluster) connectToDatabase() *pgx.Conn {
	conn, err := pgx.Connect(c.Context(), c.database)
	c.check(err)
	c.Cleanup(func() { conn.Close(context.Background()) })
	return conn
}

func TestExpiredDatabasePasswordHasAMetric(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t)
	db, user := c.connectToDatabase(), fmt.Sprint("expiring", time.Now().UnixNano())
	_, err := db.Exec(t.Context(), "CREATE USER "+user+" SUPERUSER PASSWORD 'secret'")
	c.check(err)
	u, _ := url.Parse(c.database)
	u.User = url.UserPassword(user, "secret")
	n := c.add("n0", "DRAGOMAN_STORE_URL="+u.String())
	for _, step := range []struct{ until, want string }{{"2001-01-01", "1"}, {"infinity", "0"}} {
		_, err = db.Exec(t.Context(), "ALTER USER "+user+" VALID UNTIL '"+step.until+"'")
		c.check(err)
		c.within(90*time.Second, "the metric is "+step.want, func() bool {
			<-time.After(time.Second)
			response, err := http.Get("http://" + n.ports.Admin + "/metrics")
			c.check(err)
			defer response.Body.Close()
			metrics, _ := io.ReadAll(response.Body)
			return strings.Contains(string(metrics), "\ndragoman_store_login_rejected "+step.want)
		})
	}
}

// TestCostOfAVisit measures PostgreSQL's write-ahead log, which all tests share, so it runs alone.
func TestCostOfAVisit(t *testing.T) {
	c := newTestCluster(t)
	c.noMedia = true
	c.add("n0")
	c.add("n1")
	c.waitForCluster()
	page, db, visitors := dialect(t, driver.Page), c.connectToDatabase(), 0
	c.enter(c.nodes[0], page, "hall", "Host")
	visit := func(stay time.Duration) {
		visitors++
		guest := newSparseClient(c.nodes[visitors%2], page, fmt.Sprint("Guest ", visitors))
		defer guest.Close()
		c.do("join", func(ctx context.Context) error { return guest.Join(ctx, "hall", bridge.NoRole) })
		<-time.After(stay)
	}
	position := func() (bytes int64) {
		<-time.After(1500 * time.Millisecond)
		c.check(db.QueryRow(t.Context(), `SELECT CAST(pg_current_wal_insert_lsn() - '0/0' AS BIGINT)`).Scan(&bytes))
		return bytes
	}
	measure := func() int64 {
		before := position()
		visit(1500 * time.Millisecond)
		return position() - before
	}
	first := measure()
	for range 2000 {
		visit(0)
	}
	c.waitForRoster(time.Minute, "hall", "Host")
	// Hundreds of visitors have lost their connections together, and the room stores them while they may reconnect.
	<-time.After(2 * time.Minute)
	last := min(measure(), measure(), measure()) // the call history and autovacuum write too
	t.Logf("the first visit wrote %d bytes, and one after 2000 visitors %d", first, last)
	if last > 10*first {
		t.Error("want at most ten times the first")
	}
}

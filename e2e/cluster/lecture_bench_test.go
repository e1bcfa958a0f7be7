//go:build long && !race

package cluster

import (
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"dragoman/bridge/store/pgtest"
)

var lectureSizes = flag.String("lecture", "5,100,1000", "the numbers of guests in BenchmarkLecture")

const (
	stepTime    = 5 * time.Second // within which all guests take a step
	stepTimeout = 3 * time.Minute
)

// BenchmarkLecture prints the cost of each step that all guests of a lecture take, for each guest. Six of ten use the
// meeting view, three OpenTalk and one Spreed. Use -benchtime=1x, and select a run, such as Lecture/sqlite/100$/this.
//
// "wait" is the time from the last user's action to the end of the step. "store" is the traffic with PostgreSQL in both
// directions, or the bytes that SQLite writes. All figures include the nodes' periodic work, which "idle" shows.
func BenchmarkLecture(b *testing.B) {
	for _, store := range []string{"sqlite", "postgres"} {
		for size := range strings.SplitSeq(*lectureSizes, ",") {
			for _, build := range [][2]string{{"previous", previousRelease}, {"this", ""}} {
				b.Run(store+"/"+size+"/"+build[0], func(b *testing.B) {
					guests, err := strconv.Atoi(size)
					if err != nil {
						b.Fatal(err)
					}
					startLecture(b, store, build[1], build[1]).play(guests)
					b.ReportMetric(0, "ns/op")
				})
			}
		}
	}
}

// The lecture is large enough for shared writes and for deltas on the links.
func TestPreviousReleaseLecture(t *testing.T) {
	t.Parallel()
	for name, builds := range map[string][2]string{"owner": {previousRelease, ""}, "edges": {"", previousRelease}} {
		t.Run(name, func(t *testing.T) { startLecture(t, "postgres", builds[0], builds[1]).play(40) })
	}
}

type lecture struct {
	*testCluster
	proxy   *pgtest.Proxy // nil with SQLite
	host    *viewAttendee
	view    hostView
	guests  []*attendee
	clients sync.WaitGroup
}

// startLecture starts one node with SQLite, or three with PostgreSQL at a round trip of 20 ms. The room is on the first
// node, and the host on the last. owner and edges name their binaries.
func startLecture(t testing.TB, store, owner, edges string) *lecture {
	l := &lecture{testCluster: &testCluster{TB: t, dir: t.TempDir()}}
	t.Cleanup(l.clients.Wait)
	l.keys, l.database = l.keyFile("keys"), "sqlite:"+l.dir+"/db"
	if store == "postgres" {
		database, err := world.database.Database(t.Context())
		l.check(err)
		l.proxy = pgtest.NewProxy(t, database)
		l.database = l.proxy.URL
	}
	l.addNode(owner)
	l.connectHost()
	if l.proxy != nil {
		l.addNode(edges)
		l.addNode(edges)
		l.host.left.Store(true) // the next connection replaces this one
		l.connectHost()
		l.proxy.SetRoundTrip(20 * time.Millisecond)
	}
	l.host.request("waitingRoom", document{"on": true})
	l.until("the waiting room is on", l.isHostAnswered)
	return l
}

func (l *lecture) addNode(binary string) {
	n := &node{t: l.testCluster, name: fmt.Sprint("n", len(l.nodes)), binary: binary}
	n.extra = []string{"DRAGOMAN_LOAD_CORES=0", "DRAGOMAN_RECORDER_DIR=" + l.dir} // k3k accepts consent only with a recorder
	if len(l.nodes) > 0 {
		n.extra = append(n.extra, "DRAGOMAN_CLUSTER_SEEDS="+l.nodes[0].ports.Gossip)
	}
	n.start()
	l.nodes = append(l.nodes, n)
	l.waitForCluster()
}

func (l *lecture) connectHost() {
	l.host = newAttendee(0, l.nodes[len(l.nodes)-1]).attendeeApp.(*viewAttendee)
	l.host.watch = l.view.apply
	l.connect(l.host.attendee)
	l.until("the host is inside", l.host.inside.Load)
}

func (l *lecture) connect(a *attendee) { l.clients.Go(func() { a.run(l.Context()) }) }

func (l *lecture) isHostAnswered() bool { return l.host.inside.Load() && l.host.pending.Load() == 0 }

func (l *lecture) play(guests int) {
	for i := range guests {
		l.guests = append(l.guests, newAttendee(1+i, l.nodes[i%len(l.nodes)]))
	}
	fmt.Printf("\n%s\n%-10s %9s %9s %9s %9s %9s\n", l.Name(), "step", "wait ms", "CPU ms", "store B", "links B", "connects")
	l.measure("knock", func() { l.spread(l.connect) }, func() bool { return len(l.view.list("knock")) == len(l.guests) })
	pressed := l.host.attempts.Load()
	l.measure("admit", func() { l.requestForAll("admit", "knock") }, func() bool {
		if now := l.host.attempts.Load(); now != pressed && l.isHostAnswered() { // the host presses the button again
			pressed = now
			l.requestForAll("admit", "knock")
		}
		return l.areAllIn("member")
	})
	l.measure("idle", func() { l.spread(func(*attendee) {}) }, l.isHostAnswered)
	l.measure("consent", func() { l.actAll("consent") }, l.areAllConfirmed)
	l.measure("hand", func() { l.actAll("hand") }, l.areAllConfirmed)
	l.measure("mute", func() { l.requestForAll("mute", "member") }, l.isHostAnswered)
	l.playPoll()
	l.measure("breakout", l.openBreakouts, func() bool { return l.areAllIn("elsewhere") })
	l.measure("return", func() { l.host.request("closeBreakouts", nil) }, func() bool { return l.areAllIn("member") })
	l.measure("reconnect", func() {
		for _, a := range l.guests {
			a.inside.Store(false)
			a.conn.Load().Close()
		}
	}, func() bool { return l.areAllIn("member") })
	l.measure("leave", func() {
		l.spread(func(a *attendee) {
			a.left.Store(true)
			a.act("leave", "")
			a.hangUp()
		})
	}, func() bool { return len(l.view.list("member")) == 0 })
}

func (l *lecture) playPoll() {
	l.host.request("startPoll", document{"text": "Is it clear?", "choices": []string{"Yes", "No"}, "seconds": 600})
	l.until("the poll runs", func() bool {
		id, _ := l.view.readPoll()
		return id != ""
	})
	l.measure("vote", func() { l.actAll("vote") }, l.areAllConfirmed)
	id, _ := l.view.readPoll()
	l.host.request("stopPoll", document{"activity": id})
	l.until("all votes are counted", func() bool {
		_, voters := l.view.readPoll()
		return voters == len(l.guests)
	})
}

func (l *lecture) openBreakouts() {
	var groups []document
	for members := range slices.Chunk(l.view.list("member"), 20) {
		groups = append(groups, document{"name": fmt.Sprint("Group ", len(groups)), "assignments": members})
	}
	l.host.request("openBreakouts", document{"groups": groups})
}

// spread calls f for all guests, evenly within stepTime.
func (l *lecture) spread(f func(*attendee)) {
	start := time.Now()
	for i, a := range l.guests {
		<-time.After(time.Until(start.Add(stepTime * time.Duration(i) / time.Duration(len(l.guests)))))
		f(a)
	}
}

func (l *lecture) actAll(step string) {
	poll, _ := l.view.readPoll()
	l.spread(func(a *attendee) {
		a.confirmed.Store(false)
		a.act(step, poll)
		a.sendControl(websocket.PingMessage, nil)
	})
}

func (l *lecture) requestForAll(kind, list string) {
	for _, id := range l.view.list(list) {
		l.host.request(kind, document{"target": id})
	}
}

func (l *lecture) areAllConfirmed() bool {
	return !slices.ContainsFunc(l.guests, func(a *attendee) bool { return !a.confirmed.Load() })
}

func (l *lecture) areAllIn(list string) bool {
	isOutside := func(a *attendee) bool { return !a.inside.Load() }
	return l.isHostAnswered() && !slices.ContainsFunc(l.guests, isOutside) && len(l.view.list(list)) == len(l.guests)
}

// measure prints a step's row.
func (l *lecture) measure(name string, start func(), isDone func() bool) {
	before := l.readCosts()
	start()
	started := time.Now()
	for !isDone() && time.Since(started) < stepTimeout {
		<-time.After(time.Millisecond + time.Since(started)/100)
	}
	wait := time.Since(started)
	<-time.After(2 * time.Second) // for the last write, and the events that are still queued
	after, guests := l.readCosts(), int64(len(l.guests))
	fmt.Printf("%-10s %9d %9.2f %9d %9d %9d\n", name, wait.Milliseconds(), (after.cpu-before.cpu).Seconds()*1000/float64(guests),
		(after.store-before.store)/guests, (after.links-before.links)/guests, after.connects-before.connects)
	if wait >= stepTimeout {
		l.Fatalf("the step is incomplete: %d inside, %d elsewhere, %d waiting", len(l.view.list("member")), len(l.view.list("elsewhere")), len(l.view.list("knock")))
	}
}

// lectureCosts has the totals of all nodes and clients.
type lectureCosts struct {
	cpu                    time.Duration
	store, links, connects int64
}

func (l *lecture) readCosts() (c lectureCosts) {
	for _, n := range l.nodes {
		c.cpu += n.readCPUTime()
		written, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", n.cmd.Process.Pid))
		l.check(err)
		c.store += sumMatches(written, `\nwrite_bytes: (\d+)`)
		_, port, _ := net.SplitHostPort(n.ports.Link)
		sockets, err := exec.CommandContext(l.Context(), "ss", "-tinH", "sport", "=", ":"+port).Output()
		l.check(err)
		c.links += sumMatches(sockets, `bytes_(?:acked|received):(\d+)`)
	}
	if l.proxy != nil {
		c.store = l.proxy.Bytes()
	}
	c.connects = l.host.attempts.Load()
	for _, a := range l.guests {
		c.connects += a.attempts.Load()
	}
	return c
}

func sumMatches(text []byte, pattern string) (sum int64) {
	for _, match := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
		n, _ := strconv.ParseInt(string(match[1]), 10, 64) // the pattern has only digits
		sum += n
	}
	return sum
}

//go:build long

package e2e

import (
	"bufio"
	"context"
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/e2e/driver"
	"dragoman/e2e/node"
)

// TestLoss is about clients that do not say that they go: one of each dialect in a room, seen
// by one of each, who only watch where they can. The rooms fill one after another, and all wait
// for the server's own deadlines at once. No other test runs beside it: its rooms are about
// what two cores can do with the race detector.
func TestLoss(t *testing.T) {
	n := node.Start(t, node.Options{})
	var filling sync.Mutex
	for name, lose := range map[string]func(m *meeting, witnesses []driver.Member){
		"killed": killed, "half_open": halfOpen, "stuck": stuck,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMeeting(t, n, driver.Dialect{}, driver.Dialect{})
			var witnesses []driver.Member
			func() {
				filling.Lock()
				defer filling.Unlock()
				for _, d := range driver.Dialects() {
					witnesses = append(witnesses, m.watch(d, "Witness of "+d.Name))
				}
				lose(m, witnesses)
			}()
			goOnce(m, witnesses)
		})
	}
}

// watch lets somebody join who sends nothing, where that is possible.
func (m *meeting) watch(d driver.Dialect, name string, more ...func(*driver.Options)) driver.Member {
	m.Helper()
	p := m.person(d, name, more...)
	m.do("join", func(ctx context.Context) error { return p.Join(ctx, m.room, bridge.NoRole) })
	if d.JoinsByMedia {
		m.do("publish", func(ctx context.Context) error { return p.Publish(ctx, bridge.Camera) })
	}
	return p
}

// anna is the one of a dialect who is lost.
func anna(d driver.Dialect) string { return "Anna of " + d.Name }

// lost is by when a client that is gone has left for the others: the longest
// deadline for a pong (Spreed: 60 s), and the grace of a seat after it (30 s).
const lost = 2 * time.Minute

// goOnce waits until all witnesses have seen everybody leave who is lost, and checks that
// they saw it once.
func goOnce(m *meeting, witnesses []driver.Member) {
	m.Helper()
	begin := time.Now()
	ctx, cancel := context.WithTimeout(m.ctx, lost)
	defer cancel()
	left := func(d driver.Dialect) driver.Sight { return driver.Sight{What: driver.Left, Who: anna(d)} }
	for _, d := range driver.Dialects() {
		m.Run(d.Name, func(t *testing.T) {
			for _, w := range witnesses {
				if err := w.Saw(ctx, left(d)); err != nil {
					t.Fatalf("%s does not see her leave: %v", w.Name, err)
				}
			}
			t.Logf("she was seen to leave after %s", time.Since(begin).Round(time.Millisecond))
		})
	}
	for i, w := range witnesses {
		m.after(witnesses[(i+1)%len(witnesses)], w)
		for _, d := range driver.Dialects() {
			m.times(w, left(d), 1)
		}
	}
}

// killed: the processes of clients are killed; nothing is closed in an orderly way.
func killed(m *meeting, witnesses []driver.Member) {
	var all []*exec.Cmd
	for _, d := range driver.Dialects() {
		all = append(all, m.process(d))
	}
	for _, d := range driver.Dialects() {
		m.each(witnesses, "see "+anna(d), func(ctx context.Context, w driver.Member) error {
			if err := w.Saw(ctx, driver.Sight{What: driver.Came, Who: anna(d)}); err != nil {
				return err
			}
			_, err := w.Sees(ctx, anna(d), bridge.Camera)
			return err
		})
	}
	for _, cmd := range all {
		m.must(cmd.Process.Kill(), "kill")
		_ = cmd.Wait() // it was killed
	}
}

// process starts a client in a process of its own, and returns when it is in the room.
func (m *meeting) process(d driver.Dialect) *exec.Cmd {
	m.Helper()
	addr, path := m.node.Place(d.Name)
	text, err := json.Marshal(child{Dialect: d.Name, Addr: addr, Path: path, Room: m.room, Name: anna(d)})
	m.must(err, "child")
	self, err := os.Executable()
	m.must(err, "own path")
	cmd := exec.CommandContext(m.ctx, self)
	cmd.Env = append(os.Environ(), childEnv+"="+string(text))
	cmd.Stderr = m.Output()
	in, err := cmd.StdinPipe()
	m.must(err, "stdin")
	m.Cleanup(func() { in.Close() })
	out, err := cmd.StdoutPipe()
	m.must(err, "stdout")
	m.must(cmd.Start(), "start")
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil || strings.TrimSpace(line) != "in" {
		m.Fatalf("the client says %q, %v", line, err)
	}
	return cmd
}

// halfOpen: the network swallows everything; neither side sees an end.
func halfOpen(m *meeting, witnesses []driver.Member) {
	var wires []*wire
	var lost []driver.Member
	for _, d := range driver.Dialects() {
		addr, _ := m.node.Place(d.Name)
		w, err := newWire(addr)
		m.must(err, "wire")
		m.Cleanup(w.close)
		wires = append(wires, w)
		lost = append(lost, m.watch(d, anna(d), func(o *driver.Options) { o.Addr = w.addr() }))
	}
	for _, d := range driver.Dialects() {
		for _, w := range witnesses {
			m.saw(w, driver.Sight{What: driver.Came, Who: anna(d)})
		}
	}
	for i, w := range wires {
		w.tear()
		lost[i].Close() // their media goes with it
	}
}

// stuck: clients stop reading while another one talks. The witnesses still get every message.
// TestOutboxBoundsBytes in package bridge checks the bound on what is queued for such a client.
func stuck(m *meeting, witnesses []driver.Member) {
	stop := make(chan struct{})
	for _, d := range driver.Dialects() {
		m.watch(d, anna(d), func(o *driver.Options) {
			o.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
				return dialDeaf(ctx, network, addr, stop)
			}
		})
		for _, w := range witnesses {
			m.saw(w, driver.Sight{What: driver.Came, Who: anna(d)})
		}
	}
	close(stop)
	// More than the kernel takes for somebody with such a window, in fewer frames
	// than one may send at once.
	talker := witnesses[slices.IndexFunc(driver.Dialects(), func(d driver.Dialect) bool { return !d.NoChat && d.LongestMessage == 0 })]
	for i := range 24 {
		text := strconv.Itoa(i) + strings.Repeat(" long", 12<<10)
		m.do("say", func(ctx context.Context) error { return talker.Say(ctx, "", text) })
		for _, w := range witnesses {
			if d, _ := driver.Lookup(w.Dialect); w.Name != talker.Name && w.Shows(driver.Said) && d.LongestMessage == 0 {
				m.saw(w, driver.Sight{What: driver.Said, Who: talker.Name, Text: text})
			}
		}
	}
}

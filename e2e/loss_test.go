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

// TestLoss covers clients that disappear without leaving. Each room has one such client of each dialect and one
// witness of each, which only receives where possible. The rooms fill one after another and then wait for the
// server's timeouts concurrently. The test is not parallel with others, because its rooms nearly saturate two
// cores under the race detector.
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
					witnesses = append(witnesses, m.joinAsViewer(d, "Witness of "+d.Name))
				}
				lose(m, witnesses)
			}()
			expectLeftOnce(m, witnesses)
		})
	}
}

// joinAsViewer joins a participant that publishes nothing, if its dialect allows that.
func (m *meeting) joinAsViewer(d driver.Dialect, name string, more ...func(*driver.Options)) driver.Member {
	m.Helper()
	p := m.newMember(d, name, more...)
	m.do("join", func(ctx context.Context) error { return p.Join(ctx, m.room, bridge.NoRole) })
	if d.JoinsByMedia {
		m.do("publish", func(ctx context.Context) error { return p.Publish(ctx, bridge.Camera) })
	}
	return p
}

// anna returns the name of a dialect's client that disappears.
func anna(d driver.Dialect) string { return "Anna of " + d.Name }

// lossTimeout bounds the time until a vanished client is reported as having left: the longest pong timeout
// (Spreed: 60 s) plus the session's grace period (30 s).
const lossTimeout = 2 * time.Minute

// expectLeftOnce waits until every witness has seen every vanished client leave, and checks that it saw that
// exactly once.
func expectLeftOnce(m *meeting, witnesses []driver.Member) {
	m.Helper()
	begin := time.Now()
	ctx, cancel := context.WithTimeout(m.ctx, lossTimeout)
	defer cancel()
	left := func(d driver.Dialect) driver.Sight { return driver.Sight{What: driver.Left, Who: anna(d)} }
	for _, d := range driver.Dialects() {
		m.Run(d.Name, func(t *testing.T) {
			for _, w := range witnesses {
				if err := w.Saw(ctx, left(d)); err != nil {
					t.Fatalf("%s did not see the lost client leave: %v", w.Name, err)
				}
			}
			t.Logf("the lost client was reported as left after %s", time.Since(begin).Round(time.Millisecond))
		})
	}
	for i, w := range witnesses {
		m.flushEvents(witnesses[(i+1)%len(witnesses)], w)
		for _, d := range driver.Dialects() {
			m.expectCount(w, left(d), 1)
		}
	}
}

// killed kills the clients' processes, so nothing is closed cleanly.
func killed(m *meeting, witnesses []driver.Member) {
	var all []*exec.Cmd
	for _, d := range driver.Dialects() {
		all = append(all, m.startClientProcess(d))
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

// startClientProcess starts a client in a child process and waits until it has joined.
func (m *meeting) startClientProcess(d driver.Dialect) *exec.Cmd {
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
		m.Fatalf("the client process printed %q, want \"in\": %v", line, err)
	}
	return cmd
}

// halfOpen drops all traffic, so neither side sees the connection close.
func halfOpen(m *meeting, witnesses []driver.Member) {
	var wires []*faultyProxy
	var lost []driver.Member
	for _, d := range driver.Dialects() {
		addr, _ := m.node.Place(d.Name)
		w, err := newFaultyProxy(addr)
		m.must(err, "wire")
		m.Cleanup(w.close)
		wires = append(wires, w)
		lost = append(lost, m.joinAsViewer(d, anna(d), func(o *driver.Options) { o.Addr = w.addr() }))
	}
	for _, d := range driver.Dialects() {
		for _, w := range witnesses {
			m.saw(w, driver.Sight{What: driver.Came, Who: anna(d)})
		}
	}
	for i, w := range wires {
		w.blackhole()
		lost[i].Close() // stops their media too
	}
}

// stuck makes clients stop reading while another one sends chat messages. The witnesses still get every message.
// TestOutboxBoundsBytes in package bridge checks the limit of such a client's queue.
func stuck(m *meeting, witnesses []driver.Member) {
	stop := make(chan struct{})
	for _, d := range driver.Dialects() {
		m.joinAsViewer(d, anna(d), func(o *driver.Options) {
			o.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
				return dialStalling(ctx, network, addr, stop)
			}
		})
		for _, w := range witnesses {
			m.saw(w, driver.Sight{What: driver.Came, Who: anna(d)})
		}
	}
	close(stop)
	// Send more than the kernel buffers for such a small window, in fewer frames than the rate limit's burst.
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

//go:build long && !race

package cluster

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"dragoman/bridge"
	"dragoman/cmd/serve"
)

var (
	moveGuests  = flag.Int("move.guests", 1000, "guests in TestLectureMove")
	moveProfile = flag.String("move.profile", "", "the file for a CPU profile of this version in TestLectureMove")
)

// smallMeetingVariable makes the test binary call runSmallMeeting with the variable's value.
const smallMeetingVariable = "TEST_SMALL_MEETING"

// TestLectureMove moves a lecture of meeting views to groups of 20, on one node with SQLite. A meeting of five
// chats on that node meanwhile. The limits are relative to the previous release. CPU times vary by up to half.
func TestLectureMove(t *testing.T) {
	var old, this moveCost
	t.Run("previous", func(t *testing.T) { old = measureMove(t, previousRelease, "") })
	t.Run("this", func(t *testing.T) { this = measureMove(t, "", *moveProfile) })
	if this.chat.all > time.Second {
		t.Errorf("a chat message of the other meeting took %v, want at most 1s", this.chat.all)
	}
	if old.bytes == 0 || this.bytes == 0 {
		return // a run has failed, or was not selected
	}
	bytes, cpu := float64(this.bytes)/float64(old.bytes), this.cpu.Seconds()/old.cpu.Seconds()
	t.Logf("this version needs %.2f of the bytes and %.2f of the CPU time", bytes, cpu)
	if bytes > 1.1 || cpu > 1.5 {
		t.Error("want at most 1.1 times the bytes, and 1.5 times the CPU time")
	}
}

type moveCost struct {
	bytes int64         // to all guests
	cpu   time.Duration // of the node
	chat  chatLatency
}

// chatLatency has the highest latencies of a meeting's messages.
type chatLatency struct {
	others time.Duration // until four of the five have a message
	all    time.Duration // the sender's copy also waits for the store
}

func measureMove(t *testing.T, binary, profile string) (cost moveCost) {
	l := startLecture(t, "sqlite", binary, "")
	n, views := l.nodes[0], l.joinViews(*moveGuests)
	stopMeeting := l.startSmallMeeting()
	bytesBefore := l.waitForSilence()
	if profile != "" {
		var saving sync.WaitGroup
		defer saving.Wait()
		saving.Go(func() {
			if err := n.saveCPUProfile(profile); err != nil {
				t.Error(err)
			}
		})
	}
	before := l.readCosts()
	l.openBreakouts()
	took := l.within(stepTimeout, "all have moved", func() bool {
		return !slices.ContainsFunc(views, func(v *viewAttendee) bool { return !v.moved.Load() }) && l.areAllIn("elsewhere")
	})
	cost.bytes = l.waitForSilence() - bytesBefore
	after := l.readCosts()
	cost.cpu, cost.chat = after.cpu-before.cpu, stopMeeting()
	t.Logf("%d guests moved in %.1f s: %d kB to each, %.1f s of CPU time, %d reconnections",
		len(views), took.Seconds(), cost.bytes/int64(len(views))/1000, cost.cpu.Seconds(), after.connects-before.connects)
	t.Logf("the other meeting's chat took up to %d ms, and %d ms with the sender's copy", cost.chat.others.Milliseconds(), cost.chat.all.Milliseconds())
	return cost
}

func newViewAttendee(number int, n *node) *viewAttendee {
	v := &viewAttendee{attendee: newAttendee(number, n)}
	v.attendeeApp = v
	return v
}

// joinViews fills the lecture with meeting views, without a waiting room.
func (l *lecture) joinViews(guests int) (views []*viewAttendee) {
	const maxJoining = 50 // more would exceed their timeouts on a slow host
	l.host.request("waitingRoom", document{"on": false})
	l.until("the waiting room is off", l.isHostAnswered)
	for i := range guests {
		v := newViewAttendee(1+i, l.nodes[0])
		views, l.guests = append(views, v), append(l.guests, v.attendee)
		if i >= maxJoining {
			l.within(stepTimeout, "an earlier guest is inside", views[i-maxJoining].inside.Load)
		}
		l.connect(v.attendee)
	}
	l.within(stepTimeout, "all are inside", func() bool { return l.areAllIn("member") })
	return views
}

// waitForSilence returns the bytes that the guests have received, once no more arrive.
func (l *lecture) waitForSilence() (total int64) {
	l.within(stepTimeout, "the guests have all events", func() bool {
		<-time.After(time.Second) // outlasts the delay of batched events
		last := total
		total = 0
		for _, a := range l.guests {
			total += a.received.Load()
		}
		return total == last
	})
	return total
}

func (n *node) saveCPUProfile(path string) error {
	req, err := http.NewRequestWithContext(n.t.Context(), http.MethodGet, "http://"+n.ports.Admin+"/api/v1/profiles/cpu?seconds=10", nil)
	if err != nil {
		return err
	}
	response, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	return os.WriteFile(path, data, 0o600)
}

// startSmallMeeting calls runSmallMeeting in another process, where the lecture's clients cannot delay its goroutines.
func (l *lecture) startSmallMeeting() (stop func() chatLatency) {
	ctx, cancel := context.WithTimeout(l.Context(), 2*stepTimeout)
	l.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, os.Args[0])
	cmd.Env, cmd.Stderr = append(os.Environ(), smallMeetingVariable+"="+l.nodes[0].ports.HTTP), os.Stderr
	in, err := cmd.StdinPipe()
	l.check(err)
	out, err := cmd.StdoutPipe()
	l.check(err)
	l.check(cmd.Start())
	_, err = fmt.Fscanln(out, new(string))
	l.check(err)
	return func() (slowest chatLatency) {
		l.check(in.Close())
		_, err := fmt.Fscanln(out, &slowest.others, &slowest.all)
		l.check(err)
		l.check(cmd.Wait())
		return slowest
	}
}

// runSmallMeeting joins five clients and prints a line. They chat in turns until the standard input ends. It then prints the
// fields of chatLatency in nanoseconds.
func runSmallMeeting(server string) {
	const size, pause = 5, 250 * time.Millisecond
	chatting, stop := context.WithCancel(context.Background())
	defer stop()
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // an error also ends the input
		stop()
	}()
	var views []*viewAttendee
	arrivals := make(chan struct{}, size)
	await := func(count int) {
		for range count {
			select {
			case <-arrivals:
			case <-time.After(stepTimeout):
				fmt.Fprintln(os.Stderr, "the meeting of five has not received a snapshot or a chat message")
				os.Exit(1)
			}
		}
	}
	for i := range size {
		v := newViewAttendee(60_000+i, &node{ports: serve.Ports{HTTP: server}})
		v.room, views = "team", append(views, v)
		joined := sync.OnceFunc(func() { arrivals <- struct{}{} }) // on any attempt: a busy node refuses a new meeting at first
		v.watch = func(kind string, _ []byte) {
			switch kind {
			case "snapshot":
				joined()
			case "chat":
				arrivals <- struct{}{}
			}
		}
		go v.run(context.Background()) // ends with the process
		await(1)
	}
	fmt.Println("ready")
	var slowest chatLatency
	for i := 0; bridge.Sleep(chatting, pause); i++ {
		sent := time.Now()
		views[i%size].request("say", document{"text": fmt.Sprint("Message ", i)})
		await(size - 1)
		slowest.others = max(slowest.others, time.Since(sent))
		await(1)
		slowest.all = max(slowest.all, time.Since(sent))
	}
	fmt.Println(slowest.others.Nanoseconds(), slowest.all.Nanoseconds())
}

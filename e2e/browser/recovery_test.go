//go:build long && !race

package browser

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"dragoman/e2e/node"
	"dragoman/e2e/testkit/measure"
)

var (
	recoveryRows     = flag.String("recovery.rows", "tcp-reset/tcp/lobby|udp-stops/udp|udp-starts/tcp/lobby", "regular expression for the EVENT/NETWORK/CLIENT rows of TestRecovery")
	recoveryClients  = flag.String("recovery.clients", "lobby livekit k3k", "the meeting view (lobby), livekit-client, or dialects of the lobby")
	recoveryBinaries = flag.String("recovery.against", "", "absolute paths of the binaries to compare this build with, separated by spaces")
	recoveryRounds   = flag.Int("recovery.rounds", 1, "how often each row runs")
	recoveryPatience = flag.Duration("recovery.patience", 30*time.Second, "how long a call is observed at most after an event")
)

// The limits for this build, in seconds.
const (
	maxReturn       = 5.0 // from a usable path to audio in both directions
	maxLegacyReturn = 10.0
	maxWordShift    = 0.3
)

// slowReturns replaces maxReturn in the rows in which livekit-client's own timers add to the time.
var slowReturns = map[string]float64{
	"udp-stops/udp/livekit":    6,  // the resume and its ICE restart take 2 s
	"new-address/tcp/livekit":  17, // the node cannot reach the client, whose ping times out after 15 s
	"new-address/turn/livekit": 17,
}

// settleTime is for how many seconds a call is observed after its audio has returned.
const settleTime = 6

// TestRecovery measures what faults of networks and devices do to a call, a bystander and the recording. All binaries
// run a row concurrently, so that they see the same load of the host. See README.md.
func TestRecovery(t *testing.T) {
	var lines []string
	for _, row := range slices.Repeat(selectRecoveryRows(), *recoveryRounds) {
		t.Run(row.String(), func(t *testing.T) {
			measure.Row(t, func(run *measure.Run) { lines = append(lines, row.run(run)...) })
		})
	}
	if len(lines) == 0 {
		t.Fatal("no row was measured")
	}
	slices.Sort(lines)
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "row\tbinary\ttransport\tback\taudio up\tdown\tvideo up\tdown\tplayout\tlate\twords lost\tmoved\tby")
	fmt.Fprintln(table, strings.Join(lines, "\n"))
	table.Flush()
}

// recoveryRow is an event on one network with one kind of client.
type recoveryRow struct {
	recoveryEvent
	network, client string
}

func (r recoveryRow) String() string { return r.name + "/" + r.network + "/" + r.client }

func selectRecoveryRows() (rows []recoveryRow) {
	selected := regexp.MustCompile(*recoveryRows)
	for _, event := range recoveryEvents {
		for network := range strings.FieldsSeq(event.networks) {
			for client := range strings.FieldsSeq(*recoveryClients) {
				if row := (recoveryRow{event, network, client}); selected.MatchString(row.String()) {
					rows = append(rows, row)
				}
			}
		}
	}
	return rows
}

// run returns a line of the table for each program. The first program is this build.
func (r recoveryRow) run(run *measure.Run) (lines []string) {
	t := run.T
	programs := append([]string{cmp.Or(run.Previous, node.Binary(t))}, strings.Fields(*recoveryBinaries)...)
	var calls []*recoveryCall
	for _, program := range programs {
		calls = append(calls, startRecoveryCall(t, program, r.network, r.client))
	}
	aged := time.After(r.age)
	waitForCalls(calls, 15*time.Second, func(c *recoveryCall) bool { return c.hasFlowed(1) })
	for _, c := range calls {
		if slices.ContainsFunc(c.guest.samples, hasAudio) {
			c.recording = c.run("recorder", "start", recoveryRoom, "--audio-only")
		}
	}
	<-time.After(4 * time.Second) // for the first sender reports
	<-aged
	run.Control("media flows before the event", calls[0].recording != "" && calls[0].hasFlowed(3))
	r.apply(calls)
	<-time.After(settleTime * time.Second)
	waitForCalls(calls, *recoveryPatience-settleTime*time.Second, func(c *recoveryCall) bool {
		return c.recording == "" || c.hasFlowed(settleTime) && r.acceptsTransport(c.guest.transportAt(unixSeconds(time.Now())))
	})
	end := unixSeconds(time.Now())
	for i, c := range calls {
		binary, result := filepath.Base(c.program), c.measure(end)
		if i == 0 {
			binary = "this build" + run.Attempt.Suffix()
			result.checkLimits(run, r)
		}
		lines = append(lines, fmt.Sprintf("%s\t%s\t%s", r, binary, result))
	}
	return lines
}

func (e recoveryEvent) apply(calls []*recoveryCall) {
	var ends []<-chan time.Time
	for _, c := range calls {
		e.start(c)
		c.started, ends = unixSeconds(time.Now()), append(ends, time.After(e.length))
	}
	for i, c := range calls {
		if <-ends[i]; e.end != nil {
			e.end(c)
		}
		c.ended = unixSeconds(time.Now())
	}
}

func (e recoveryEvent) acceptsTransport(name string) bool {
	return e.transport == "" || e.transport == name
}

// waitForCalls waits until each call has satisfied a condition, or the time has passed.
func waitForCalls(calls []*recoveryCall, limit time.Duration, done func(*recoveryCall) bool) {
	waiting := slices.Clone(calls)
	for start, tick := time.Now(), time.Tick(time.Second); len(waiting) > 0 && time.Since(start) < limit; <-tick {
		waiting = slices.DeleteFunc(waiting, done)
	}
}

// recoveryResult holds the measurements of one call. Times are in seconds, and "up" is from the guest to the bystander.
type recoveryResult struct {
	before, after                          string // the guest's transports; empty if it could not connect
	back                                   float64
	audioUp, audioDown, videoUp, videoDown float64
	playout, late                          float64
	lost, moved                            int
	shift                                  float64
}

// measure stops the recording, and evaluates the call up to a Unix time.
func (c *recoveryCall) measure(end float64) (r recoveryResult) {
	if c.recording == "" {
		return r
	}
	c.fetchSamples()
	captured := linkFiles(c.t, c.path("recordings/captures/"+c.recording))
	c.run("recorder", "stop", c.recording)
	var backUp, backDown float64
	r.before, r.after = c.guest.transportAt(c.started-1), c.guest.transportAt(end)
	r.audioUp, backUp = c.bystander.sumGaps(hasAudio, c.started, end)
	r.audioDown, backDown = c.guest.sumGaps(hasAudio, c.started, end)
	r.videoUp, _ = c.bystander.sumGaps(hasVideo, c.started, end)
	r.videoDown, _ = c.guest.sumGaps(hasVideo, c.started, end)
	r.back = max(backUp, backDown, c.ended) - c.ended
	r.playout, r.late = c.bystander.measurePlayout(backUp, backUp+settleTime)
	words := readWords(c.t, captured, "Guest")
	r.lost, r.moved, r.shift = words.compare(eval[[]int](c.guest.guest, "window.recovery.listWords()"), c.started-1, end-1)
	return r
}

func (r recoveryResult) String() string {
	if r.before == "" {
		return "no connection" + strings.Repeat("\t-", 10)
	}
	return fmt.Sprintf("%s > %s\t%.1f\t%.1f\t%.1f\t%.1f\t%.1f\t%.2f\t%.2f\t%d\t%d\t%.2f", r.before, r.after, r.back,
		r.audioUp, r.audioDown, r.videoUp, r.videoDown, r.playout, r.late, r.lost, r.moved, r.shift)
}

func (r recoveryResult) checkLimits(run *measure.Run, row recoveryRow) {
	event, client, limit := row.recoveryEvent, row.client, maxLegacyReturn
	if client == "lobby" || client == "livekit" {
		limit = max(maxReturn, slowReturns[row.String()])
	}
	if r.before == "" {
		run.T.Errorf("%s could not connect", client)
	}
	if r.back > max(limit, recoveryPatience.Seconds()-settleTime) { // a fault, whatever the previous release does
		run.T.Errorf("%s: audio has not returned", client)
	}
	run.AtMost("seconds until audio is back", r.back, limit)
	run.AtMost("moved words in the recording", float64(r.moved), 0)
	if !event.acceptsTransport(r.after) {
		run.T.Errorf("%s ends on %s, want %s", client, r.after, event.transport)
	}
}

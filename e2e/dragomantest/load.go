package dragomantest

import (
	"cmp"
	"testing"
	"time"

	"dragoman/e2e/transcript"
	"dragoman/e2e/transcript/load"
)

// LoadOptions configures [Node.Load].
type LoadOptions struct {
	// Copies is the number of meetings, at least 1.
	Copies int
	// Ramp is the time from the start of the first copy to that of the last. 0 starts all together.
	Ramp time.Duration
	// NoMedia plays only the signalling, which needs far less CPU time.
	NoMedia bool
	// Values and AcceptFile are as in [ReplayOptions].
	Values     map[string]string
	AcceptFile string
	// Timeout limits each copy, in addition to its recorded length. The default is 5 minutes.
	Timeout time.Duration
}

// LoadResult holds the measurements of [Node.Load].
type LoadResult struct {
	// Peak is the largest number of copies that ran at the same time.
	Peak int
	// Timings is sorted by measure and protocol.
	Timings []Timing
	// Limits lists the signs that the test's process was overloaded, such as a lack of CPU. The timings are then too high.
	Limits []string
}

// Measure names a duration that a load run measures.
type Measure string

// The measures of a [Timing].
const (
	TimeToJoin       Measure = "join"        // a client's waits for the node, from its dial until it is in the room
	TimeToFirstMedia Measure = "first media" // from the SDP offer of a peer connection until its first packet
	TimeToResponse   Measure = "response"    // from a request until its response
)

// Timing holds the percentiles of one measure for the clients of one protocol.
type Timing struct {
	Measure            Measure
	Protocol           Protocol
	Count              int // of samples
	P50, P90, P99, Max time.Duration
}

// Load plays copies of a transcript at the recorded pace, each in a room of its own, and logs the report of
// "dragoman replay --copies". The test fails unless all copies match.
//
// The clients share the process with the node, so the timings suit a comparison of releases or configurations on one host.
// To measure a site's capacity, run that command on another host.
func (n *Node) Load(t testing.TB, file string, o LoadOptions) LoadResult {
	t.Helper()
	p, err := n.preparePlay(file, o.Values, o.AcceptFile)
	var report *load.Report
	if err == nil {
		report, err = load.Run(t.Context(), p.script, []transcript.World{p.world}, load.Options{
			Copies: o.Copies, Ramp: o.Ramp, NoMedia: o.NoMedia, Timeout: cmp.Or(o.Timeout, defaultReplayTimeout), Replay: p.options,
		})
	}
	if err != nil {
		t.Fatalf("cannot play copies of %s: %s", file, replaceControls(err.Error()))
	}
	text := file + ": " + replaceControls(report.String())
	if report.Failure() != nil {
		t.Fatal(text)
	}
	t.Log(text)
	result := LoadResult{Peak: report.Peak, Limits: report.Generator.Limits}
	for _, x := range report.Timings {
		result.Timings = append(result.Timings, Timing{
			Measure: Measure(x.Measure), Protocol: Protocol(x.Dialect), Count: x.Count,
			P50: time.Duration(x.P50), P90: time.Duration(x.P90), P99: time.Duration(x.P99), Max: time.Duration(x.Max),
		})
	}
	return result
}

package load

import (
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"dragoman/e2e/transcript/replay"
)

// The measures of a Timing.
const (
	Join       = replay.Join       // a client's waits for the server, from its dial until it is in the room
	FirstMedia = replay.FirstMedia // from the SDP offer of a peer connection until its first packet
	Response   = replay.Response   // from a request until its response
)

// Duration is a time.Duration that is a number of milliseconds in JSON.
type Duration time.Duration

// MarshalJSON implements json.Marshaler.
func (d Duration) MarshalJSON() ([]byte, error) {
	return strconv.AppendFloat(nil, time.Duration(d).Seconds()*1000, 'f', 3, 64), nil
}

// String returns the duration in milliseconds or seconds, with one decimal.
func (d Duration) String() string {
	seconds := time.Duration(d).Seconds()
	if seconds >= 10 {
		return fmt.Sprintf("%.1fs", seconds)
	}
	return fmt.Sprintf("%.1fms", seconds*1000)
}

// Counts holds the numbers of copies in each state.
type Counts struct {
	Copies      int `json:"copies"`
	Running     int `json:"-"`
	Matched     int `json:"matched"`
	Failed      int `json:"failed"`
	Interrupted int `json:"interrupted"` // stopped before their end, without a difference
	Unstarted   int `json:"not_started"`
}

// String returns one line that omits the empty states.
func (c Counts) String() string {
	text := fmt.Sprintf("%d of %d copies match", c.Matched, c.Copies)
	states := []string{"failed", "running", "interrupted", "not started"}
	for i, n := range []int{c.Failed, c.Running, c.Interrupted, c.Unstarted} {
		if n > 0 {
			text += fmt.Sprintf(", %d %s", n, states[i])
		}
	}
	return text
}

// Report is the result of Run.
type Report struct {
	Counts
	// Peak is the largest number of copies that ran at the same time.
	Peak int      `json:"peak"`
	Took Duration `json:"took_ms"`
	// Steps is the number of steps in the transcript. Unchecked lists the lines of those that Options.NoMedia has omitted.
	Steps     int   `json:"steps"`
	Unchecked []int `json:"unchecked_lines"`
	// NoMedia is that of the options. The media in participants' states was then not checked, even if Unchecked is empty.
	NoMedia bool `json:"no_media"`
	// Accepted counts the accepted differences of all matching copies.
	Accepted int `json:"accepted_differences"`
	// Optional counts the steps of all matching copies that their timing has made pointless.
	Optional int `json:"optional_steps"`
	// Failures groups the failed copies by their first difference, largest group first.
	Failures []Failure `json:"failures"`
	// Timings is sorted by measure and dialect. It includes the copies that have failed.
	Timings []Timing `json:"timings"`
	// Behind has, for each copy, the longest time by which an action was later than recorded. The cause is the server,
	// unless Generator has a limit.
	Behind    Percentiles `json:"behind"`
	Generator Generator   `json:"generator"`
	// Match is the report of one copy that matches, or nil.
	Match *replay.Report `json:"-"`
}

// A Failure is a group of copies with the same first difference.
type Failure struct {
	Count int    `json:"count"`
	Line  int    `json:"line,omitempty"` // in the transcript
	Text  string `json:"text"`           // the difference or the error of the first copy
	// Hints names likely causes, such as a limit of the server.
	Hints []string `json:"hints,omitempty"`
	// Example is the report of the first copy.
	Example *replay.Report `json:"-"`
}

// A Timing summarizes one measure for the clients of one dialect.
type Timing struct {
	Measure replay.Measure `json:"measure"`
	Dialect string         `json:"dialect"`
	Percentiles
}

// Percentiles summarizes durations, with an error of at most 0.5 %.
type Percentiles struct {
	Count int      `json:"count"`
	Min   Duration `json:"min_ms"`
	P50   Duration `json:"p50_ms"`
	P90   Duration `json:"p90_ms"`
	P99   Duration `json:"p99_ms"`
	Max   Duration `json:"max_ms"`
}

// Failure returns an error unless all copies match.
func (r *Report) Failure() error {
	switch {
	case r.Failed > 0:
		return fmt.Errorf("%d of %d copies failed", r.Failed, r.Copies)
	case r.Matched < r.Copies:
		return fmt.Errorf("the run was interrupted after %d of %d copies", r.Matched, r.Copies)
	}
	return nil
}

// String returns the report as text with a table. It may quote the server and the transcript.
func (r *Report) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s (%s, at most %d at a time)\n", r.Counts, time.Duration(r.Took).Round(100*time.Millisecond), r.Peak)
	if r.NoMedia {
		fmt.Fprintf(&b, "without media: %d of %d steps were not checked, nor were the participants' media states\n", len(r.Unchecked), r.Steps)
	}
	if r.Accepted > 0 {
		fmt.Fprintf(&b, "accepted differences: %d in all matching copies\n", r.Accepted)
	}
	if r.Optional > 0 {
		fmt.Fprintf(&b, "optional steps skipped: %d in all matching copies\n", r.Optional)
	}
	for _, f := range r.Failures {
		fmt.Fprintf(&b, "\n%d × %s\n", f.Count, strings.ReplaceAll(f.Text, "\n", "\n    "))
		for _, hint := range f.Hints {
			fmt.Fprintf(&b, "    hint: %s\n", hint)
		}
	}
	if len(r.Timings) > 0 {
		table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
		_, _ = fmt.Fprintln(table, "\nMEASURE\tDIALECT\tCOUNT\tP50\tP90\tP99\tMAX")
		for _, t := range r.Timings {
			_, _ = fmt.Fprintf(table, "%s\t%s\t%d\t%s\t%s\t%s\t%s\n", t.Measure, t.Dialect, t.Count, t.P50, t.P90, t.P99, t.Max)
		}
		_ = table.Flush() // a Builder does not fail
	}
	fmt.Fprintf(&b, "\nbehind the recorded pace: %s in the median copy, at most %s\n", r.Behind.P50, r.Behind.Max)
	g := r.Generator
	fmt.Fprintf(&b, "load generator: %.1fs of CPU, at most %.2f of %d cores, scheduling lag %s (p99)\n",
		time.Duration(g.CPU).Seconds(), g.PeakCores, g.Cores, g.Lag.P99)
	for _, limit := range g.Limits {
		fmt.Fprintf(&b, "warning: the load generator was the limit: %s\n", limit)
	}
	return b.String()
}

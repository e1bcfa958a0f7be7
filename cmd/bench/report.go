package bench

import (
	"fmt"
	"io"
	"math"
	"strings"
	"time"
)

// barWidth is the length of the longest bar, in columns. The whole report fits in 100.
const barWidth = 50

// WriteTo writes the report for a terminal: a table, plots of CPU cost and latency, and an estimate of the host's
// capacity.
func (r Report) WriteTo(w io.Writer) (int64, error) {
	var b strings.Builder
	r.writeTable(&b)
	r.writePlot(&b, "CPU seconds per million packets", Result.perMillion)
	r.writePlot(&b, "Latency in ms, 99th percentile", func(x Result) float64 { return milliseconds(x.Worst) })
	r.writeCapacity(&b)
	n, err := io.WriteString(w, b.String())
	return int64(n), err
}

// isComparison reports whether result i is another server's, which follows Dragoman's for the same scenario.
func (r Report) isComparison(i int) bool { return i > 0 && r[i-1].Scenario == r[i].Scenario }

func (r Report) writeTable(b *strings.Builder) {
	row := func(cells ...any) {
		b.WriteString(strings.TrimRight(fmt.Sprintf("  %-8v %9v %7v %9v %7v %7v %9v %7v %9v %7v %6v", cells...), " ") + "\n")
	}
	row("", "packets", "server", "CPU-s per", "delay", "delay", "first", "lost", "KiB per", "above", "load")
	row("", "per s", "CPU %", "million", "p50 ms", "p99 ms", "frame ms", "packets", "receiver", "idle", "CPU %")
	var o Result // of this build
	for i, x := range r {
		if !r.isComparison(i) {
			o = x
			b.WriteString(x.Scenario.Name + "\n")
		}
		rate := func(n float64) string { return figure(n / x.Elapsed.Seconds()) }
		all, above := x.perSubscriber()
		row(x.Subject, rate(float64(x.Received)), rate(100*x.CPU.Seconds()), figure(x.perMillion()),
			figure(milliseconds(x.Median)), figure(milliseconds(x.Worst)), figure(milliseconds(x.Join)), x.Lost, all, above, rate(100*x.Load.Seconds()))
		if r.isComparison(i) {
			row("ratio", "", ratio(o.cores(), x.cores()), ratio(o.perMillion(), x.perMillion()), ratio(o.Median, x.Median), ratio(o.Worst, x.Worst),
				ratio(o.Join, x.Join), "", ratio(o.Memory, x.Memory), "", "")
		}
		if x.Before > 0 {
			fmt.Fprintf(b, "  %d KiB resident after the first tenth, %d KiB at the end\n", x.Before>>10, x.Memory>>10)
		}
	}
}

// writePlot draws one bar for each result that measures forwarding, on a linear scale from zero.
func (r Report) writePlot(b *strings.Builder, title string, value func(Result) float64) {
	var longest float64
	for _, x := range r {
		if x.Scenario.Joins == 0 {
			longest = max(longest, value(x))
		}
	}
	if longest == 0 {
		return
	}
	fmt.Fprintf(b, "\n%s (shorter is better)\n", title)
	for i, x := range r {
		if x.Scenario.Joins > 0 {
			continue
		}
		name, block := x.Scenario.Name, "█"
		if r.isComparison(i) {
			name, block = "", "░"
		}
		bar := strings.Repeat(block, max(0, int(math.Ceil(value(x)/longest*barWidth))))
		fmt.Fprintf(b, "  %-26s %-8s %s %s\n", name, x.Subject, bar, figure(value(x)))
	}
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }

func ratio[N ~int | ~int64 | ~float64](a, b N) string { return figure(float64(a) / float64(b)) }

// figure formats about three significant digits, or "" for a value that was not measured.
func figure(n float64) string {
	switch {
	case n == 0 || math.IsNaN(n) || math.IsInf(n, 0):
		return ""
	case n < 10:
		return fmt.Sprintf("%.2f", n)
	case n < 100:
		return fmt.Sprintf("%.1f", n)
	}
	return fmt.Sprintf("%.0f", n)
}

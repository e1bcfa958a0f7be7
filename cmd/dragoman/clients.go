package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/bridge/usage"
	"dragoman/dialects/admin"
)

func clientsCommand() *cobra.Command {
	var output, dialect string
	var days int
	c := &cobra.Command{
		Use: "clients", Short: "Show which dialects, clients and versions are in use", Args: cobra.NoArgs,
		Long: "Shows whether each dialect is still used, and by which clients and versions, on all nodes. Replays do not count.\n" +
			"The counts have no personal data, and do not need the call history. Days are in UTC, and times are local.",
		Example: "  dragoman clients\n  dragoman clients --dialect spreed --days 90",
	}
	node := nodeFlags(c)
	outputFlag(c, &output)
	c.Flags().IntVar(&days, "days", admin.DefaultClientDays, fmt.Sprintf("the period, including today; at most %d", usage.RetentionDays))
	c.Flags().StringVar(&dialect, "dialect", "", "only this dialect")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if days < 1 || days > usage.RetentionDays {
			return usageError{fmt.Errorf("invalid --days %d: expected 1 to %d", days, usage.RetentionDays)}
		}
		client, err := node.client()
		if err != nil {
			return err
		}
		report, err := client.Clients(c.Context(), days, dialect)
		if err != nil {
			return err
		}
		warnOfUnanswered(c, report.Unanswered)
		return writeOutput(c, output, report, func(t *table) { writeClientReport(t, report) })
	}
	return c
}

func writeClientReport(t *table, report admin.ClientReport) {
	t.row("DIALECT", "STATUS", "LAST USE", "SESSIONS", "API CALLS", "COUNTED SINCE")
	for _, d := range report.Dialects {
		t.row(d.Dialect, describeDialectUse(d), formatMinute(d.LastUse), fmt.Sprint(d.Sessions), fmt.Sprint(d.APICalls), formatMinute(d.CountedSince))
	}
	if !slices.ContainsFunc(report.Dialects, func(d admin.DialectUse) bool { return len(d.Clients) > 0 }) {
		return
	}
	t.row()
	t.row("DIALECT", "CLIENT", "VERSION", "LAST USE", "SESSIONS", fmt.Sprintf("PER DAY (%d)", len(report.Days)), "API CALLS", "UNSUPPORTED")
	for _, d := range report.Dialects {
		for _, c := range d.Clients {
			t.row(d.Dialect, c.Name, cmp.Or(c.Version, "-"), formatMinute(c.LastUse), fmt.Sprint(c.Sessions), drawSparkline(c.SessionsPerDay),
				fmt.Sprint(c.APICalls), describeUnsupported(c))
		}
	}
}

func describeDialectUse(d admin.DialectUse) string {
	text := d.Status
	if d.Status == admin.DialectUnused {
		text += " since " + d.UnusedSince.Local().Format(time.DateOnly)
	}
	if !d.Enabled && d.Status != admin.DialectUnknown {
		text += ", now off"
	}
	return text
}

func formatMinute(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.Local().Format("2006-01-02 15:04")
}

// drawSparkline draws a bar for each day. In a long period, a bar covers several days.
func drawSparkline(perDay []int64) string {
	const maxBars = 31
	levels := []rune("·▁▂▃▄▅▆▇█")
	step := (len(perDay) + maxBars - 1) / maxBars
	var bars []int64
	peak := int64(1)
	for end := len(perDay); end > 0; end -= step {
		var sum int64
		for _, n := range perDay[max(end-step, 0):end] {
			sum += n
		}
		bars, peak = append(bars, sum), max(peak, sum)
	}
	var line strings.Builder
	for _, n := range slices.Backward(bars) {
		line.WriteRune(levels[(max(n, 0)*int64(len(levels)-1)+peak-1)/peak])
	}
	return line.String()
}

func describeUnsupported(c usage.ClientSummary) string {
	const maxNames = 3
	var names []string
	for _, r := range c.Requests[:min(len(c.Requests), maxNames)] {
		names = append(names, r.Name)
	}
	if len(c.Requests) > maxNames {
		names = append(names, "…")
	}
	if len(names) == 0 {
		return strconv.FormatInt(c.Unsupported, 10)
	}
	return fmt.Sprintf("%d: %s", c.Unsupported, strings.Join(names, ", "))
}

package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"dragoman/bridge/history"
	"dragoman/dialects/admin"
)

func historyCommand() *cobra.Command {
	var search admin.HistorySearch
	var output, from, to string
	c := &cobra.Command{
		Use: "history [ID]", Short: "Search the call history, or explain a meeting's quality", Args: cobra.MaximumNArgs(1),
		Long: "Without an ID, lists the matching sessions, newest first. With a session's ID, shows its meeting: a timeline\n" +
			"for each participant, and the likely cause of bad quality. Times are local.",
		Example: "  dragoman history --name jane --from 2d\n  dragoman history --room standup --from 2026-03-02 --to 2026-03-02\n" +
			"  dragoman history --dialect spreed --client Firefox --client-version 115",
		ValidArgsFunction: cobra.NoFileCompletions,
	}
	node := nodeFlags(c)
	outputFlag(c, &output)
	c.Flags().StringVar(&search.Room, "room", "", "only this room; if there is none of this name, like --title")
	c.Flags().StringVar(&search.Title, "title", "", "a part of the title of a scheduled meeting")
	c.Flags().StringVar(&search.Dialect, "dialect", "", "only this dialect")
	c.Flags().StringVar(&search.Client, "client", "", `only this client, as "dragoman clients" names it`)
	c.Flags().StringVar(&search.Version, "client-version", "", `only this version, as "dragoman clients" shows it`)
	c.Flags().StringVar(&search.Name, "name", "", "a word of the participant's name, or at least its first three letters")
	c.Flags().StringVar(&from, "from", "", "start of the period: "+historyTimeForms)
	c.Flags().StringVar(&to, "to", "", "end of the period, like --from; a date includes its whole day")
	c.Flags().IntVar(&search.Limit, "limit", admin.DefaultHistoryLimit, fmt.Sprintf("sessions per page, at most %d", history.MaxRecords))
	c.Flags().StringVar(&search.After, "after", "", "continue a search; each page prints the value for the next one")
	c.RunE = func(c *cobra.Command, args []string) error {
		var fromErr, toErr error
		search.From, fromErr = parseHistoryTime("from", from, time.Now())
		search.To, toErr = parseHistoryTime("to", to, time.Now())
		if err := cmp.Or(fromErr, toErr); err != nil {
			return err
		}
		if len(args) > 0 && slices.ContainsFunc([]string{"room", "title", "dialect", "client", "client-version", "name", "from", "to", "limit", "after"}, c.Flags().Changed) {
			return usageError{errors.New("give either an ID or the flags of a search")}
		}
		client, err := node.client()
		if err != nil {
			return err
		}
		if len(args) > 0 {
			meeting, err := client.HistoryMeeting(c.Context(), args[0])
			if err != nil {
				return err
			}
			return writeOutput(c, output, meeting, func(t *table) { writeHistoryMeeting(t, meeting) })
		}
		page, err := client.SearchHistory(c.Context(), search)
		if err != nil {
			return err
		}
		return writeHistoryPage(c, output, page, search.Name != "")
	}
	return c
}

const historyTimeForms = `2026-03-02, "2026-03-02 14:30", RFC 3339, or an age like 90m or 2d`

// parseHistoryTime parses the value of --from or --to in the time zone of now.
func parseHistoryTime(flag, text string, now time.Time) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	if days, err := strconv.ParseUint(strings.TrimSuffix(text, "d"), 10, 16); err == nil && strings.HasSuffix(text, "d") {
		return now.AddDate(0, 0, -int(days)), nil
	}
	if age, err := time.ParseDuration(text); err == nil {
		return now.Add(-age.Abs()), nil
	}
	for _, layout := range []string{time.DateOnly, "2006-01-02 15:04", time.DateTime, time.DateTime + "Z07:00"} {
		if t, err := time.ParseInLocation(layout, strings.Replace(text, "T", " ", 1), now.Location()); err == nil {
			if layout == time.DateOnly && flag == "to" {
				t = t.AddDate(0, 0, 1).Add(-time.Microsecond)
			}
			return t, nil
		}
	}
	return time.Time{}, usageError{fmt.Errorf("invalid --%s %q: expected %s", flag, text, historyTimeForms)}
}

func writeHistoryPage(c *cobra.Command, output string, page admin.HistoryPage, byName bool) error {
	err := writeOutput(c, output, page, func(t *table) {
		t.row("ID", "JOINED", "DURATION", "ROOM", "NAME", "END", "CAUSE", "IMPAIRED")
		for _, r := range page.Records {
			t.row(r.ID.String(), r.Joined.Local().Format(time.DateTime), r.Until.Sub(r.Joined).Round(time.Second).String(),
				shortenCell(cmp.Or(r.RoomTitle, string(r.Room))), shortenCell(r.Name), cmp.Or(string(r.End), "running"), string(r.Cause), formatImpaired(r))
		}
	})
	switch {
	case page.Next != "":
		c.PrintErrf("more sessions match: continue with --after %s\n", escapeControl(page.Next, ""))
	case len(page.Records) == 0 && byName:
		c.PrintErrln("no session matches; --name needs a whole word, or at least its first three letters")
	}
	return err
}

func formatImpaired(r history.Record) string {
	if r.ImpairedTime() <= 0 {
		return "-"
	}
	return fmt.Sprintf("%s (%d %%)", r.ImpairedTime(), r.ImpairedPercent)
}

// shortenCell keeps one long name from widening all rows.
func shortenCell(text string) string {
	const width = 40
	if runes := []rune(text); len(runes) > width {
		return string(runes[:width-1]) + "…"
	}
	return cmp.Or(text, "-")
}

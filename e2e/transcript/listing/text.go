package listing

import (
	"bufio"
	"fmt"
	"io"
	"math"
	"strings"
)

// Options selects what a listing or a page shows.
type Options struct {
	// All includes routine signalling and declarations, and gives each step its own line. A page only starts that way.
	All bool
	// Frames adds each step's JSON to the text.
	Frames bool
	// Clean escapes the control characters of a text. It must keep valid JSON valid, and must not be nil.
	Clean func(string) string
}

// A paragraph is one line of the text: a step, or the same effect at several clients.
type paragraph struct {
	*entry
	names []string
}

// WriteText writes the steps in order. The effects of an action are indented below it.
func (l *Listing) WriteText(w io.Writer, o Options) error {
	b := bufio.NewWriter(w)
	var clients []string
	for _, c := range l.clients {
		clients = append(clients, c.name+when(l.detail(c) != "", " ("+l.detail(c)+")"))
	}
	lines := []string{l.file + ": " + l.script.Title + when(!l.isMeeting(), " ("+l.script.Dialect+")")}
	if len(clients) > 0 {
		lines = append(lines, "clients: "+strings.Join(clients, ", "))
	}
	write := func(lines ...string) {
		for _, line := range lines {
			_, _ = b.WriteString(o.Clean(line) + "\n") // a bufio.Writer keeps its error until Flush
		}
	}
	write(append(lines, "", l.formatColumns("line", "time")+"step")...)
	paragraphs, hidden := l.selectParagraphs(o)
	for _, p := range paragraphs {
		indent := when(p.role == event || p.role == check, "  ")
		sentence := strings.TrimPrefix(joinNames(p.names)+" "+p.text, " ") + when(p.step.Note != "", "  # "+p.step.Note)
		write(l.formatColumns(fmt.Sprint(p.step.Line), formatTime(p.step.T)) + indent + sentence)
		if o.Frames {
			write(l.formatColumns("", "") + indent + "  " + encodeStep(p.step))
		}
	}
	if hidden > 0 {
		write("", fmt.Sprintf("%d of %d steps are routine and not listed; --all lists them", hidden, len(l.entries)))
	}
	return b.Flush()
}

func (l *Listing) formatColumns(line, time string) string {
	return fmt.Sprintf("%6s  ", line) + when(l.isRecorded, fmt.Sprintf("%9s  ", time))
}

// formatTime returns milliseconds as minutes and seconds, or "" for a step without a time.
func formatTime(t float64) string {
	if t <= 0 || t > math.MaxInt64/2 {
		return ""
	}
	ms := int64(t)
	return fmt.Sprintf("%d:%02d.%03d", ms/60_000, ms/1000%60, ms%1000)
}

// selectParagraphs merges the equal effects of one action, unless that would reorder the frames of a client.
func (l *Listing) selectParagraphs(o Options) (all []paragraph, hidden int) {
	byText, last := map[string]int{}, map[*client]int{} // indexes into all, since the last action
	for i := range l.entries {
		e := &l.entries[i]
		if e.routine && !o.All {
			hidden++
			continue
		}
		name := l.nameOfSender(e)
		at, ok := byText[e.text]
		if previous, has := last[e.client]; ok && e.isMergeable(o) && (!has || previous < at) {
			all[at].names, last[e.client] = append(all[at].names, name), at
			continue
		}
		if e.role == request || e.role == action {
			byText, last = map[string]int{}, map[*client]int{}
		} else {
			byText[e.text], last[e.client] = len(all), len(all)
		}
		all = append(all, paragraph{e, []string{name}})
	}
	return all, hidden
}

// isMergeable excludes a shortened text, which may hide a difference, and the singular "was disconnected".
func (e *entry) isMergeable(o Options) bool {
	return !o.All && !o.Frames && e.step.Note == "" && e.step.Do != "closed" && !strings.Contains(e.text, "…")
}

// nameOfSender returns the client's name, in a meeting with the number of a later connection.
func (l *Listing) nameOfSender(e *entry) string {
	if e.client == nil || l.isMeeting() {
		return e.step.Who
	}
	return e.client.name
}

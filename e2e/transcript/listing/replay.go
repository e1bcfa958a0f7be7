package listing

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/e2e/transcript/replay"
	"dragoman/e2e/transcript/report"
)

// A Replay is the outcome of one file.
type Replay struct {
	File     string
	Report   *replay.Report
	Unplayed bool // the file is invalid, or lacks one of its needs
	Compared bool // the report is that of report.Compare
}

// The marks of a row, in the order of their precedence. The first five are the classes of findings.
const (
	markFirst    = "first"
	markDiffers  = "differs"
	markFollows  = "follows"
	markAccepted = "accepted"
	markMinor    = "minor"
	markUntried  = "untried"
	markOptional = "optional"
)

var markOrder = []string{markFirst, markDiffers, markFollows, markAccepted, markMinor, markUntried, markOptional, ""}

// A finding is a replay.Finding as the page needs it.
type finding struct {
	Row         int                     `json:"row"`
	Class       string                  `json:"class"`
	Title       string                  `json:"title"`
	Cause       string                  `json:"cause"`
	Accepted    string                  `json:"accepted"`
	Differences []transcript.Difference `json:"differences,omitempty"`
	Arrived     []string                `json:"arrived,omitempty"`
	IsMissing   bool                    `json:"isMissing"` // Arrived holds other frames than the expected one
	IsOld       bool                    `json:"isOld"`     // Arrived is from the old server of a comparison
}

// WriteReport writes a self-contained HTML page with a sequence diagram of each file, in which the differences are
// marked. The files that fail come first.
func WriteReport(w io.Writer, replays []Replay, o Options) error {
	var failed, passed []pageFile
	for _, r := range replays {
		file := pageFile{
			Name: o.Clean(r.File), Title: o.Clean(r.Report.Script.Title), Verdict: r.verdict(), Summary: r.summarize(),
			load: func() *diagram { return r.newDiagram(o) },
		}
		if r.Report.Same() {
			passed = append(passed, file)
		} else {
			failed = append(failed, file)
		}
	}
	files := append(failed, passed...)
	title := fmt.Sprintf("%d of %d transcripts match", len(passed), len(files))
	if len(files) == 1 {
		title = files[0].Verdict + ": " + files[0].Name
	}
	return writePage(w, title, files, o)
}

func (r Replay) verdict() string {
	switch {
	case r.Unplayed:
		return "not played"
	case r.Report.Err != nil:
		return "aborted"
	case !r.Report.Same():
		return "differs"
	}
	return "matches"
}

func (r Replay) summarize() string {
	if r.Unplayed {
		return ""
	}
	count := func(n int, noun string) string { return fmt.Sprintf("%d %s%s", n, noun, when(n != 1, "s")) }
	differences := 0
	for i := range r.Report.Findings {
		if r.Report.Findings[i].Counts() {
			differences++
		}
	}
	untried, optional := len(r.Report.Untried), len(r.Report.Optional)
	return when(differences > 0, count(differences, "difference")+", ") + count(len(r.Report.Script.Steps), "step") +
		when(untried > 0, fmt.Sprintf(", %d untried", untried)) + when(optional > 0, fmt.Sprintf(", %d optional", optional)) +
		", " + r.Report.Took.Round(time.Millisecond).String()
}

func (r Replay) newDiagram(o Options) *diagram {
	l := New(r.File, r.Report.Script)
	d := l.newDiagram(o)
	d.Compared = r.Compared
	if r.Report.Err != nil {
		d.Error = o.Clean(r.Report.Err.Error())
	}
	if !r.Report.Same() {
		for _, hint := range r.Report.Hints {
			d.Hints = append(d.Hints, o.Clean(hint))
		}
		if len(r.Report.Unset) > 0 {
			d.Hints = append(d.Hints, o.Clean("no value was given for these secrets (use --secrets or --set NAME=VALUE): "+strings.Join(r.Report.Unset, ", ")))
		}
	}
	for mark, lines := range map[string][]int{markUntried: r.Report.Untried, markOptional: r.Report.Optional} {
		for _, line := range lines {
			if i, ok := d.findRow(line); ok {
				d.Rows[i].addMark(mark)
			}
		}
	}
	l.addFindings(d, r, o)
	return d
}

// findRow returns the index of a line's step. d must have only steps. For line 0 it returns the index after the last.
func (d *diagram) findRow(line int) (index int, ok bool) {
	if line == 0 {
		return len(d.Rows), false
	}
	return slices.BinarySearchFunc(d.Rows, line, func(r row, line int) int { return r.Line - line })
}

func (r *row) addMark(mark string) {
	if slices.Index(markOrder, mark) < slices.Index(markOrder, r.Mark) {
		r.Mark = mark
	}
}

// addFindings marks the steps that differ. Any other finding gets a row before the step that was being played.
func (l *Listing) addFindings(d *diagram, r Replay, o Options) {
	own, before := map[int][]int{}, map[int][]int{} // indexes of findings, by the index of a step
	first := r.Report.First()
	for i := range r.Report.Findings {
		f := &r.Report.Findings[i]
		d.Findings = append(d.Findings, l.newFinding(f, f == first, o))
		d.Findings[i].IsOld = r.Compared && f.Got == report.OnlyOld
		if at, ok := d.findRow(f.Line); ok && isAboutStep(f, d.Rows[at].step) {
			own[at] = append(own[at], i)
		} else {
			before[at] = append(before[at], i)
		}
	}
	steps := d.Rows
	d.Rows = make([]row, 0, len(steps)+len(d.Findings))
	add := func(next row, findings ...int) {
		for _, i := range findings {
			d.Findings[i].Row = len(d.Rows)
			next.addMark(d.Findings[i].Class)
		}
		d.Rows = append(d.Rows, next)
	}
	for at := range len(steps) + 1 {
		for _, i := range before[at] {
			f := &r.Report.Findings[i]
			add(row{Line: f.Line, Lane: slices.Index(l.clients, l.clientOf(f.Who)) + 1, Role: event, Text: d.Findings[i].Title}, i)
		}
		if at < len(steps) {
			add(steps[at], own[at]...)
		}
	}
}

// isAboutStep reports whether a finding is the failure of a step, and did not only occur while the step was played.
func isAboutStep(f *replay.Finding, s *transcript.Step) bool {
	if f.Problem == replay.Unplayed {
		return true
	}
	if f.Who != s.Who || (f.Frame == "media") != (s.Do == "media") {
		return false
	}
	return f.Kind != transcript.Additional || len(f.Differences) > 0 || s.Do == "media" || s.Do == "nothing"
}

func (l *Listing) newFinding(f *replay.Finding, isFirst bool, o Options) finding {
	who := f.Who
	if c := l.clientOf(f.Who); c != nil && !l.isMeeting() {
		who = c.name
	}
	out := finding{
		Class: classify(f, isFirst), Cause: o.Clean(f.Cause), Accepted: o.Clean(f.Accepted), IsMissing: f.Kind == transcript.Absent && len(f.Differences) == 0,
		Title: o.Clean(when(who != "", who+": ") + cmp.Or(shorten(f.Frame), "a frame") + " (" + cmp.Or(string(f.Problem), string(f.Kind)) + ")"),
	}
	if len(f.Differences) == 0 && f.Want+f.Got != "" {
		out.Differences = []transcript.Difference{{Want: o.Clean(referToFrame(f.Want, out.IsMissing)), Got: o.Clean(referToFrame(f.Got, len(f.Arrived) > 0))}}
	}
	var additional []transcript.Difference // these rarely cause a failure, so they come last
	for _, d := range f.Differences {
		d.Path, d.Want, d.Got = o.Clean(d.Path), o.Clean(d.Want), o.Clean(d.Got)
		if d.Kind == transcript.Additional {
			additional = append(additional, d)
		} else {
			out.Differences = append(out.Differences, d)
		}
	}
	out.Differences = append(out.Differences, additional...)
	for _, frame := range f.Arrived {
		out.Arrived = append(out.Arrived, o.Clean(reorderFrame(frame)))
	}
	return out
}

// referToFrame replaces the JSON of a frame that the page shows in full.
func referToFrame(text string, isShown bool) string {
	if isShown && strings.HasPrefix(text, "{") {
		return "the frame below"
	}
	return text
}

func classify(f *replay.Finding, isFirst bool) string {
	switch {
	case isFirst:
		return markFirst
	case f.Accepted != "":
		return markAccepted
	case f.Minor:
		return markMinor
	case f.Follows:
		return markFollows
	}
	return markDiffers
}

package report

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"dragoman/dialects/transcript"
	"dragoman/e2e/transcript/replay"
)

// Text formats results for human readers.
type Text struct {
	Colour bool
	Width  int // terminal width; 0 means unlimited
	// Clean escapes terminal control characters; nil if the output is not a terminal.
	Clean func(string) string
	// Sides labels the two sides of a difference. The default is "transcript" and "server".
	Sides [2]string
	// Unfolded prints the details of the differences that follow from an earlier one too.
	Unfolded bool
}

const optionalCount = "optional steps skipped: %d"

// maxInstead bounds the frames that are printed in place of a missing one.
const maxInstead = 3

// colours holds the ANSI colour code of each kind.
var colours = map[transcript.Kind]string{
	transcript.Changed: "31", transcript.Absent: "31", transcript.Reordered: "33", transcript.Late: "33", transcript.Additional: "36",
}

func (t Text) paint(colour, text string) string {
	if !t.Colour || colour == "" {
		return text
	}
	return "\x1b[" + colour + "m" + text + "\x1b[0m"
}

func (t Text) clean(s string) string {
	if t.Clean == nil {
		return s
	}
	return t.Clean(s)
}

// Write writes one result: a status line, followed by the findings.
func (t Text) Write(w io.Writer, r Result) error {
	var b strings.Builder
	head, colour := "matches", "32"
	if !r.Same() {
		head, colour = "differs", "31"
	}
	fmt.Fprintf(&b, "%s  %s (%s)", t.paint(colour, head), t.clean(r.Name), r.Took.Round(time.Millisecond))
	if text := summary(listFindings(r.Report)); text != "" {
		b.WriteString(": " + text)
	}
	if n := len(r.Optional); n > 0 {
		fmt.Fprintf(&b, "; "+optionalCount, n)
	}
	b.WriteString("\n")
	if r.Err != nil {
		fmt.Fprintf(&b, "  replay aborted: %s\n", t.clean(r.Err.Error()))
	}
	t.findings(&b, r.Report)
	_, err := io.WriteString(w, b.String())
	return err
}

// listFindings omits the harmless differences of a meeting, which has some in every run.
func listFindings(r *replay.Report) []replay.Finding {
	isMeeting := r.Script != nil && r.Script.Dialect == transcript.Meeting
	return slices.DeleteFunc(slices.Clone(r.Findings), func(f replay.Finding) bool { return f.Minor && isMeeting })
}

func (t Text) findings(b *strings.Builder, r *replay.Report) {
	var folded []replay.Finding
	listed := listFindings(r)
	first := slices.IndexFunc(listed, func(f replay.Finding) bool { return f.Counts() })
	for i, f := range listed {
		switch {
		case f.Follows && !t.Unfolded:
			folded = append(folded, f)
		case i == first && len(listed) > 1:
			t.finding(b, &f, t.paint("1", "first difference: "))
		default:
			t.finding(b, &f, "")
		}
	}
	t.followers(b, folded)
	if n := len(r.Untried); n > 0 {
		fmt.Fprintf(b, "  steps that were not played: %d, starting at line %d\n", n, r.Untried[0])
	}
	if r.Same() {
		return
	}
	for _, hint := range r.Hints {
		fmt.Fprintf(b, "  %s\n", t.clean(hint))
	}
	if len(r.Unset) > 0 {
		fmt.Fprintf(b, "  no value was given for these secrets (use --secrets or --set NAME=VALUE): %s\n", strings.Join(r.Unset, ", "))
	}
}

// followers lists the first few of the differences that follow from others.
func (t Text) followers(b *strings.Builder, all []replay.Finding) {
	const listed = 5
	if len(all) > 0 {
		fmt.Fprintf(b, "  differences that probably follow from these: %d\n", len(all))
	}
	for i := range all[:min(listed, len(all))] {
		fmt.Fprintf(b, "    %s\n", t.title(&all[i]))
	}
	if len(all) > listed {
		fmt.Fprintf(b, "    and %d more; --html and --output json have all\n", len(all)-listed)
	}
}

func (t Text) title(f *replay.Finding) string {
	where := fmt.Sprintf("line %d", f.Line)
	if f.Line == 0 {
		where = "at the end"
	}
	title := fmt.Sprintf("%s  %s %s", where, t.clean(f.Client()), t.clean(f.Frame))
	if f.Problem != "" {
		title += ": " + string(f.Problem)
	}
	return title
}

func (t Text) finding(b *strings.Builder, f *replay.Finding, label string) {
	b.WriteString("  " + label + t.title(f))
	if f.Accepted != "" {
		fmt.Fprintf(b, "  (accepted: %s)", t.clean(f.Accepted))
	}
	b.WriteString("\n")
	if f.Cause != "" {
		fmt.Fprintf(b, "    after %s\n", t.clean(f.Cause))
	}
	if len(f.Differences) == 0 || f.Problem == replay.Refused {
		t.line(b, f.Kind, f.Counts(), "", f.Want, f.Got)
	}
	if f.Kind == transcript.Absent && f.Problem == "" && len(f.Differences) == 0 {
		for _, frame := range f.Arrived[:min(maxInstead, len(f.Arrived))] {
			fmt.Fprintf(b, "      instead     %s\n", t.clean(transcript.Shorten(frame)))
		}
	}
	for _, d := range f.Differences {
		kind := d.Kind
		if kind == "" {
			kind = f.Kind
		}
		t.line(b, kind, f.Counts() && kind != transcript.Additional, d.Path, d.Want, d.Got)
	}
}

// line writes the expected and the received value, side by side if they fit.
func (t Text) line(b *strings.Builder, kind transcript.Kind, counts bool, path, want, got string) {
	want, got, path = t.clean(want), t.clean(got), t.clean(path)
	colour := colours[kind]
	if !counts {
		colour = "2"
	}
	head := fmt.Sprintf("    %-10s  ", kind)
	sides := t.Sides
	if sides == [2]string{} {
		sides = [2]string{"transcript", "server"}
	}
	room := (t.Width - len(head) - utf8.RuneCountInString(path) - 7) / 2
	long := max(utf8.RuneCountInString(want), utf8.RuneCountInString(got))
	switch {
	case want == "" || kind == transcript.Additional && want == "nothing":
		fmt.Fprintf(b, "%s%s  %s\n", t.paint(colour, head), path, got)
	case t.Width > 0 && long <= room:
		fmt.Fprintf(b, "%s%s  %s  |  %s\n", t.paint(colour, head), path, want, t.paint(colour, got))
	default:
		fmt.Fprintf(b, "%s%s\n", t.paint(colour, head), path)
		n := max(len(sides[0]), len(sides[1]))
		fmt.Fprintf(b, "      %-*s  %s\n      %-*s  %s\n", n, sides[0], want, n, sides[1], t.paint(colour, got))
	}
}

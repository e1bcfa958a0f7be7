package report

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"dragoman/dialects/transcript"
	"dragoman/e2e/transcript/replay"
)

// OnlyOld is the Got of a finding that only the old server has.
const OnlyOld = "matches the transcript"

// Compare returns the differences between two servers that played the same transcript. A deviation from the
// transcript that both share is not reported, unless it is a refusal or missing media: two servers that
// do not hold the meeting prove nothing.
func Compare(old, new *replay.Report) *replay.Report {
	out := &replay.Report{Script: new.Script, Err: new.Err, Untried: new.Untried, Optional: new.Optional, Unset: new.Unset, Hints: new.Hints, Took: old.Took + new.Took}
	if out.Err == nil && old.Err != nil {
		out.Err = fmt.Errorf("reference server: %w", old.Err)
	}
	before := indexFindings(old)
	for i := range new.Findings {
		f := new.Findings[i]
		if preventsMeeting(&f) {
			out.Findings = append(out.Findings, f)
			continue
		}
		if was, ok := before[findingKey(&f, "")]; ok && len(f.Differences) == 0 && was.Got == f.Got {
			continue
		}
		if len(f.Differences) > 0 {
			f.Differences = differingFields(before, &f)
			if len(f.Differences) == 0 {
				continue
			}
		}
		out.Findings = append(out.Findings, f)
	}
	after := indexFindings(new)
	for i := range old.Findings { // findings that only the old server has
		f := old.Findings[i]
		if _, ok := after[findingKey(&f, "")]; ok {
			continue
		}
		f.Want, f.Got = f.Got, OnlyOld
		for j := range f.Differences {
			d := &f.Differences[j]
			d.Want, d.Got = d.Got, d.Want
		}
		out.Findings = append(out.Findings, f)
	}
	slices.SortStableFunc(out.Findings, compareLines)
	out.AcceptFindings(nil)
	return out
}

// compareLines orders findings by line. Those without one are at the end.
func compareLines(a, b replay.Finding) int {
	return cmp.Compare(cmp.Or(a.Line, math.MaxInt), cmp.Or(b.Line, math.MaxInt))
}

func preventsMeeting(f *replay.Finding) bool {
	return f.Counts() && slices.Contains([]replay.Problem{replay.Refused, replay.NoMedia, replay.Waiting, replay.Unplayed}, f.Problem)
}

// differingFields returns the fields in which the new server differs from the old one.
func differingFields(before map[string]transcript.Difference, f *replay.Finding) (left []transcript.Difference) {
	for _, d := range f.Differences {
		was, ok := before[findingKey(f, d.Path)]
		if ok && was.Got == d.Got {
			continue
		}
		if ok {
			d.Want = was.Got
		}
		left = append(left, d)
	}
	return left
}

// findingKey identifies the location of a difference.
func findingKey(f *replay.Finding, path string) string {
	return fmt.Sprint(f.Line, " ", f.Who, " ", f.Frame, " ", f.Kind, " ", path)
}

func indexFindings(r *replay.Report) map[string]transcript.Difference {
	all := map[string]transcript.Difference{}
	for i := range r.Findings {
		f := &r.Findings[i]
		all[findingKey(f, "")] = transcript.Difference{Want: f.Want, Got: f.Got}
		for _, d := range f.Differences {
			all[findingKey(f, d.Path)] = d
		}
	}
	return all
}

package listing

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"dragoman/dialects/transcript"
	"dragoman/e2e/transcript/replay"
	"dragoman/e2e/transcript/report"
)

func smallScript(t *testing.T) *transcript.Script {
	t.Helper()
	event := `{"who":"a","dir":"<","msg":{"type":"x"}}`
	return read(t, `{"transcript":1,"dialect":"toy"}`, `{"who":"a","do":"dial"}`, `{"who":"b","do":"dial"}`, event, event, event, event, event)
}

func TestFindingsMarkTheirRows(t *testing.T) {
	changed := []transcript.Difference{{Path: "$.more", Kind: transcript.Additional}, {Path: "$.type", Kind: transcript.Changed}}
	d := Replay{Report: &replay.Report{Script: smallScript(t), Untried: []int{7}, Optional: []int{8}, Findings: []replay.Finding{
		{Kind: transcript.Changed, Line: 4, Who: "a", Differences: changed, Accepted: "known"},
		{Kind: transcript.Additional, Line: 5, Who: "a", Minor: true},
		{Kind: transcript.Changed, Line: 5, Who: "a", Differences: changed, Arrived: []string{`{"more":1,"type":"y"}`}},
		{Kind: transcript.Changed, Line: 6, Who: "b"},
		{Kind: transcript.Absent, Line: 6, Who: "a", Follows: true},
		{Kind: transcript.Additional, Who: "b", Problem: replay.HangUp},
	}}}.newDiagram(plain)
	var got []string
	for _, r := range d.Rows {
		got = append(got, fmt.Sprint(r.Line, " ", d.Lanes[r.Lane].Name, " ", r.Mark))
	}
	want := []string{"2 a ", "3 b ", "4 a accepted", "5 a minor", "5 a first", "6 b differs", "6 a follows", "7 a untried", "8 a optional", "0 b differs"}
	if !slices.Equal(got, want) {
		t.Errorf("the rows are %q, want %q", got, want)
	}
	if f := d.Findings[2]; f.Row != 4 || f.Differences[0].Path != "$.type" || f.Arrived[0] != `{"type":"y","more":1}` {
		t.Errorf("the first difference is %+v", f)
	}
}

func TestComparisonNamesTheServerOfAFrame(t *testing.T) {
	script := smallScript(t)
	differsAt := func(line int) *replay.Report {
		return &replay.Report{Script: script, Findings: []replay.Finding{{Kind: transcript.Changed, Line: line, Who: "a", Got: "y", Arrived: []string{"y"}}}}
	}
	d := Replay{Report: report.Compare(differsAt(4), differsAt(5)), Compared: true}.newDiagram(plain)
	for _, f := range d.Findings {
		if line := d.Rows[f.Row].Line; f.IsOld != (line == 4) {
			t.Errorf("line %d: IsOld is %t", line, f.IsOld)
		}
	}
	if len(d.Findings) != 2 || !d.Compared {
		t.Errorf("the diagram is %+v", d)
	}
}

func TestReportListsFailuresFirst(t *testing.T) {
	script, failure := smallScript(t), errors.New("</script>")
	var b strings.Builder
	err := WriteReport(&b, []Replay{
		{File: "good", Report: &replay.Report{Script: script}},
		{File: "invalid", Report: &replay.Report{Script: &transcript.Script{}, Err: failure}, Unplayed: true},
		{File: "slow", Report: &replay.Report{Script: script, Err: failure}},
	}, plain)
	if err != nil {
		t.Fatal(err)
	}
	wantInOrder(t, b.String(), "<title>1 of 3 transcripts match<", `"invalid"`, `"not played"`, `"slow"`, `"aborted"`, `"good"`, `"matches"`, `\u003c/script\u003e`)
}

package report

import (
	"encoding/json"
	"encoding/xml"
	"errors"
	"strings"
	"testing"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/e2e/transcript/replay"
)

func found() []Result {
	script := &transcript.Script{Header: transcript.Header{Dialect: "ahoy", Title: "t"}}
	return []Result{
		{"same.jsonl", &replay.Report{Script: script, Took: time.Second, Optional: []int{7}}},
		{"differs.jsonl", &replay.Report{Script: script, Unset: []string{"password1"}, Untried: []int{9, 12}, Findings: []replay.Finding{
			{Kind: transcript.Changed, Line: 4, Who: "a", Frame: "JOIN_response", Differences: []transcript.Difference{
				{Path: "$.status", Want: "200", Got: "403", Kind: transcript.Changed}, {Path: "$.reason", Want: `"OK"`, Got: "nothing", Kind: transcript.Absent},
			}},
			{Kind: transcript.Absent, Line: 5, Who: "b", Frame: "JOIN_indication", Want: "{…}", Got: "nothing within 15s"},
			{Kind: transcript.Additional, Who: "b", Frame: "NEWS", Got: "<news>", Minor: true},
		}}},
		{"broken.jsonl", &replay.Report{Script: script, Err: errors.New("no more time")}},
	}
}

func TestText(t *testing.T) {
	var plain, wide strings.Builder
	for _, r := range found() {
		if err := errors.Join((Text{}).Write(&plain, r), (Text{Width: 160, Colour: true}).Write(&wide, r)); err != nil {
			t.Fatal(err)
		}
	}
	for _, want := range []string{
		"matches  same.jsonl (1s); optional steps skipped: 1\n", "differs  differs.jsonl (0s): 1 changed, 1 missing; minor: 1 additional\n", "  first difference: line 4  a JOIN_response\n",
		"      transcript  200\n      server      403\n", "nothing within 15s", "steps that were not played: 2, starting at line 9", "--set NAME=VALUE): password1",
		"replay aborted: no more time",
	} {
		if !strings.Contains(plain.String(), want) {
			t.Errorf("no %q in\n%s", want, plain.String())
		}
	}
	if want := "$.status  200  |  \x1b[31m403\x1b[0m\n"; !strings.Contains(wide.String(), want) {
		t.Errorf("no %q in\n%s", want, wide.String())
	}
}

func TestTextFoldsFollowers(t *testing.T) {
	r := found()[1]
	r.Findings[1].Arrived = []string{`{"messageType":"WAIT_indication"}`}
	for line := range 9 {
		r.Findings = append(r.Findings, replay.Finding{Kind: transcript.Absent, Line: 20 + line, Who: "b", Frame: "X", Want: "the details", Follows: true})
	}
	var folded, junit strings.Builder
	if err := errors.Join((Text{}).Write(&folded, r), JUnit(&junit, []Result{r})); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`instead     {"messageType":"WAIT_indication"}`, "probably follow from these: 9", "    line 20  b X\n", "    and 4 more"} {
		if !strings.Contains(folded.String(), want) {
			t.Errorf("no %q in\n%s", want, folded.String())
		}
	}
	if strings.Contains(folded.String(), "the details") || strings.Count(junit.String(), "the details") != 9 {
		t.Errorf("only JUnit has the details of all differences:\n%s\n%s", folded.String(), junit.String())
	}
}

func TestJUnitAndJSON(t *testing.T) {
	var b strings.Builder
	if err := JUnit(&b, found()); err != nil {
		t.Fatal(err)
	}
	var got suites
	if err := xml.Unmarshal([]byte(b.String()), &got); err != nil || got.Tests != 3 || got.Failures != 1 || got.Errors != 1 || len(got.Suites) != 1 || len(got.Suites[0].Cases) != 3 {
		t.Errorf("%v, %+v in\n%s", err, got, b.String())
	}
	b.Reset()
	if err := JSON(&b, found()); err != nil {
		t.Fatal(err)
	}
	var all []result
	if err := json.Unmarshal([]byte(b.String()), &all); err != nil || len(all) != 3 || !all[0].Same || all[1].Same || all[1].Findings[0].Differences[0].Got != "403" || all[2].Error == "" {
		t.Errorf("%v in\n%s", err, b.String())
	}
}

func TestAccept(t *testing.T) {
	all, err := ReadAccepted(strings.NewReader(`{"frame":"JOIN_*","path":"$.status","reason":"it is locked"}
		{"frame":"JOIN_response","path":"$.reason","kind":"missing","reason":"nobody reads it"} {"kind":"missing","frame":"JOIN_indication","reason":"not yet"} {"path":"$.x","reason":"unused"}`))
	if err != nil {
		t.Fatal(err)
	}
	r := found()[1]
	if Accept(all, r.Report); r.Same() || r.First().Problem != replay.Unplayed || r.First().Line != 9 {
		t.Errorf("the accepted differences hide the steps that were not played: %+v", r.Findings)
	}
	r = found()[1]
	r.Untried = nil
	Accept(all, r.Report)
	if !r.Same() || r.Findings[0].Accepted != "it is locked; nobody reads it" {
		t.Errorf("%+v", r.Findings)
	}
	if left := Unused(all); len(left) != 1 || left[0].Reason != "unused" {
		t.Errorf("unused: %+v", left)
	}
	r = found()[1]
	Accept(all[:1], r.Report)
	if r.Findings[0].Accepted != "" {
		t.Error("a finding was accepted although only one of its two fields is")
	}
	for _, bad := range []string{`{"path":"x"}`, `{"reason":" "}`, `{"why":"x"}`, `{`} {
		if _, err := ReadAccepted(strings.NewReader(bad)); err == nil {
			t.Errorf("invalid input %s was accepted", bad)
		}
	}
}

// Compare reports only the differences between the two servers.
func TestCompare(t *testing.T) {
	old, new := found()[1].Report, found()[1].Report
	if r := Compare(old, new); r.Same() || r.First().Problem != replay.Unplayed {
		t.Errorf("steps that neither server has played pass: %+v", r.Findings)
	}
	old.Untried, new.Untried = nil, nil
	if r := Compare(old, new); len(r.Findings) != 0 || !r.Same() {
		t.Errorf("identical servers differ: %+v", r.Findings)
	}
	new.Findings[0].Differences[0].Got = "404"
	r := Compare(old, new)
	if len(r.Findings) != 1 || len(r.Findings[0].Differences) != 1 || r.Findings[0].Differences[0].Want != "403" || r.Findings[0].Differences[0].Got != "404" {
		t.Errorf("%+v", r.Findings)
	}
	new.Findings = new.Findings[:1]
	if r := Compare(old, new); len(r.Findings) != 3 || r.Same() {
		t.Errorf("%+v", r.Findings)
	}
}

func TestCompareKeepsSharedFailures(t *testing.T) {
	for _, problem := range []replay.Problem{replay.Refused, replay.NoMedia} {
		both := &replay.Report{Findings: []replay.Finding{{Kind: transcript.Absent, Problem: problem}}}
		if Compare(both, both).Same() {
			t.Errorf("%s at both servers passes", problem)
		}
	}
}

func TestJUnitCountsOptionalSteps(t *testing.T) {
	var b strings.Builder
	if err := JUnit(&b, found()); err != nil || !strings.Contains(b.String(), "optional steps skipped: 1") {
		t.Error(err, b.String())
	}
}

func TestCompareMarksEarliestDifference(t *testing.T) {
	script := found()[0].Script
	old := &replay.Report{Script: script, Findings: []replay.Finding{{Kind: transcript.Changed, Line: 4, Frame: "A"}}}
	new := &replay.Report{Script: script, Findings: []replay.Finding{{Kind: transcript.Changed, Line: 9, Frame: "B"}, {Kind: transcript.Additional, Frame: "C"}}}
	if r := Compare(old, new); r.First().Line != 4 || r.Findings[2].Line != 0 {
		t.Errorf("%+v", r.Findings)
	}
}

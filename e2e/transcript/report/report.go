// Package report formats the differences between servers and transcripts as text, JSON or JUnit XML.
package report

import (
	"encoding/json"
	"encoding/xml"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"dragoman/dialects/transcript"
	"dragoman/e2e/transcript/replay"
)

// Result is the outcome of one transcript.
type Result struct {
	Name string
	*replay.Report
}

// result is the JSON form of a Result.
type result struct {
	Name     string           `json:"transcript"`
	Dialect  string           `json:"dialect"`
	Title    string           `json:"title"`
	Same     bool             `json:"same"`
	Seconds  float64          `json:"seconds"`
	Error    string           `json:"error,omitempty"`
	Findings []replay.Finding `json:"findings"`
	Untried  []int            `json:"untried,omitempty"`
	Optional []int            `json:"optional,omitempty"`
	Unset    []string         `json:"unset,omitempty"`
}

// JSON writes all results as one array.
func JSON(w io.Writer, all []Result) error {
	out := make([]result, len(all))
	for i, r := range all {
		out[i] = result{
			Name: r.Name, Dialect: r.Script.Dialect, Title: r.Script.Title, Same: r.Same(), Seconds: r.Took.Seconds(),
			Findings: r.Findings, Untried: r.Untried, Optional: r.Optional, Unset: r.Unset,
		}
		if r.Err != nil {
			out[i].Error = r.Err.Error()
		}
		if r.Findings == nil {
			out[i].Findings = []replay.Finding{}
		}
	}
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(out)
}

// The elements of JUnit's format.
type (
	suites struct {
		XMLName  xml.Name `xml:"testsuites"`
		Tests    int      `xml:"tests,attr"`
		Failures int      `xml:"failures,attr"`
		Errors   int      `xml:"errors,attr"`
		Suites   []suite  `xml:"testsuite"`
	}
	suite struct {
		Name     string  `xml:"name,attr"`
		Tests    int     `xml:"tests,attr"`
		Failures int     `xml:"failures,attr"`
		Errors   int     `xml:"errors,attr"`
		Seconds  string  `xml:"time,attr"`
		Cases    []tcase `xml:"testcase"`
	}
	tcase struct {
		Class   string   `xml:"classname,attr"`
		Name    string   `xml:"name,attr"`
		Seconds string   `xml:"time,attr"`
		Failure *failure `xml:"failure,omitempty"`
		Error   *failure `xml:"error,omitempty"`
		Out     string   `xml:"system-out,omitempty"`
	}
	failure struct {
		Message string `xml:"message,attr"`
		Type    string `xml:"type,attr"`
		Text    string `xml:",chardata"`
	}
)

// JUnit writes the results as JUnit XML, with a test suite for each dialect and a test case for each transcript.
func JUnit(w io.Writer, all []Result) error {
	out := suites{Tests: len(all)}
	for _, r := range all {
		i := slices.IndexFunc(out.Suites, func(s suite) bool { return s.Name == r.Script.Dialect })
		if i < 0 {
			i = len(out.Suites)
			out.Suites = append(out.Suites, suite{Name: r.Script.Dialect})
		}
		s := &out.Suites[i]
		c := tcase{Class: r.Script.Dialect, Name: r.Name, Seconds: seconds(r.Took)}
		var text strings.Builder
		Text{Unfolded: true}.findings(&text, r.Report)
		switch {
		case r.Err != nil:
			c.Error = &failure{Message: r.Err.Error(), Type: "error", Text: text.String()}
			s.Errors++
		case !r.Same():
			c.Failure = &failure{Message: summary(r.Findings), Type: "differs", Text: text.String()}
			s.Failures++
		default:
			if n := len(r.Optional); n > 0 {
				fmt.Fprintf(&text, "  "+optionalCount+"\n", n)
			}
			c.Out = text.String()
		}
		s.Tests++
		s.Cases = append(s.Cases, c)
	}
	for i := range out.Suites {
		s := &out.Suites[i]
		var took time.Duration
		for _, r := range all {
			if r.Script.Dialect == s.Name {
				took += r.Took
			}
		}
		s.Seconds = seconds(took)
		out.Failures += s.Failures
		out.Errors += s.Errors
	}
	if _, err := io.WriteString(w, xml.Header); err != nil {
		return err
	}
	e := xml.NewEncoder(w)
	e.Indent("", "  ")
	if err := e.Encode(out); err != nil {
		return err
	}
	_, err := io.WriteString(w, "\n")
	return err
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.3f", d.Seconds()) }

// summary counts the findings: "2 changed, 1 missing; minor: 3 additional".
func summary(all []replay.Finding) string {
	counted := func(counts bool) string {
		var parts []string
		for _, kind := range []transcript.Kind{transcript.Changed, transcript.Absent, transcript.Reordered, transcript.Late, transcript.Additional} {
			n := 0
			for i := range all {
				if all[i].Kind == kind && all[i].Counts() == counts && all[i].Accepted == "" {
					n++
				}
			}
			if n > 0 {
				parts = append(parts, fmt.Sprintf("%d %s", n, kind))
			}
		}
		return strings.Join(parts, ", ")
	}
	text, more := counted(true), counted(false)
	accepted := 0
	for i := range all {
		if all[i].Accepted != "" {
			accepted++
		}
	}
	if more != "" {
		text = strings.TrimPrefix(text+"; minor: "+more, "; ")
	}
	if accepted > 0 {
		text = strings.TrimPrefix(fmt.Sprintf("%s; %d accepted", text, accepted), "; ")
	}
	return text
}

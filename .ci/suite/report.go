package main

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"gotest.tools/gotestsum/testjson"
)

const (
	slowest  = 10 // tests that are named for their time
	gistSize = 12 // lines of each failure; all of them were printed when it happened
)

// report sums a run up. It is short, because the end of a log is often all that people get.
func report(out io.Writer, parts []part) {
	var leaves []testjson.TestCase
	var times, failures, commands []string
	total := 0
	for _, p := range parts {
		if p.tests == nil {
			continue
		}
		total += p.tests.Total()
		leaves = append(leaves, leavesOf(p.tests)...)
		packages := strings.Join(slices.DeleteFunc(slices.Clone(p.args), isFlag), " ")
		times = append(times, fmt.Sprintf("%8s, %8s of CPU  %.100s", p.took.Round(time.Second), p.cpu.Round(time.Second), packages))
		failures = append(failures, p.tests.Errors()...)
		for _, t := range testjson.FilterFailedUnique(p.tests.Failed()) {
			failures = append(failures, fmt.Sprintf("--- FAIL: %s %s%s", t.Test, t.Package, gist(p.tests.OutputLines(t))))
			if line := p.again(t); !slices.Contains(commands, line) {
				commands = append(commands, line)
			}
		}
		if p.race != nil {
			failures = append(failures, "A data race fails all tests that run at the time. The first one:"+indent(p.race))
		}
	}
	slices.SortFunc(leaves, func(a, b testjson.TestCase) int { return cmp.Compare(b.Elapsed, a.Elapsed) })
	var slow []string
	for _, t := range leaves[:min(slowest, len(leaves))] {
		slow = append(slow, fmt.Sprintf("%8s  %s %s", t.Elapsed.Round(100*time.Millisecond), t.Package, t.Test))
	}
	section(out, "Slowest", slow)
	section(out, "Parts", times)
	section(out, "Run just that again", commands)
	section(out, "Failed", failures)
	fmt.Fprintf(out, "\n%d tests, %d failed\n", total, len(commands))
}

func section(out io.Writer, title string, lines []string) {
	if len(lines) > 0 {
		fmt.Fprintf(out, "\n=== %s\n%s\n", title, strings.Join(lines, "\n"))
	}
}

// noise are the logs of servers, and what go test says of every test.
var noise = regexp.MustCompile(`^\s*(time=|\{"time":|=== |--- |$)`)

// gist is the start of a panic, or else the last things that a test has said.
func gist(output []string) string {
	lines := slices.DeleteFunc(slices.Clone(output), noise.MatchString)
	if at := slices.IndexFunc(lines, func(l string) bool { return strings.HasPrefix(l, "panic: ") }); at >= 0 {
		return indent(lines[at:min(at+gistSize, len(lines))])
	}
	if at := slices.IndexFunc(lines, func(l string) bool { return strings.Contains(l, "race detected during") }); at >= 0 {
		return indent(lines[at : at+1])
	}
	return indent(lines[max(0, len(lines)-gistSize):])
}

func indent(lines []string) string {
	var b strings.Builder
	for _, line := range lines {
		fmt.Fprintf(&b, "\n    %.300s", strings.TrimSpace(line))
	}
	return b.String()
}

// access starts a stack in a report of the race detector.
var access = regexp.MustCompile(`(?i)^(previous )?(atomic )?(read|write) at 0x`)

// noteRace keeps the top of both stacks of the first data race. Its report may be in the output
// of any test, also of one that passes.
func (p *part) noteRace(line string) {
	const each = 9 // lines: a heading and four calls
	switch {
	case p.stacks < 2 && access.MatchString(line):
		p.stacks, p.wanted = p.stacks+1, each
	case strings.TrimSpace(line) == "": // the end of a stack
		p.wanted = 0
	}
	if p.wanted > 0 {
		p.race, p.wanted = append(p.race, line), p.wanted-1
	}
}

// leavesOf returns the tests that have no tests below them.
func leavesOf(tests *testjson.Execution) (all []testjson.TestCase) {
	for _, name := range tests.Packages() {
		cases := tests.Package(name).TestCases()
		parents := map[string]bool{}
		for _, t := range cases {
			parents[t.Test.Parent()] = true
		}
		for _, t := range cases {
			if !parents[t.Test.Name()] {
				all = append(all, t)
			}
		}
	}
	return all
}

// again returns the command that runs a failed test again, with the flags that matter to it.
func (p *part) again(t testjson.TestCase) string {
	line := "go test"
	for _, arg := range p.args {
		name, _, _ := strings.Cut(strings.TrimLeft(arg, "-"), "=")
		if isFlag(arg) && !slices.Contains([]string{"run", "skip", "count", "p", "vet"}, name) {
			line += " " + arg
		}
	}
	if pattern := pattern(t.Test); pattern != "" {
		line += " -run '" + pattern + "'"
	}
	return line + " " + t.Package
}

// pattern is what -run takes for one test.
func pattern(t testjson.TestName) string {
	if t.Name() == "" { // the whole package: it did not build, or something was left running
		return ""
	}
	parts := strings.Split(t.Name(), "/")
	for i, p := range parts {
		parts[i] = "^" + regexp.QuoteMeta(p) + "$"
	}
	return strings.Join(parts, "/")
}

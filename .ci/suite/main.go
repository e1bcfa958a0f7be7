// Command suite runs tests, and says at the end which were the slowest, what failed, and how
// to run just that again.
//
//	suite [-times N] [-busy N] [-without PACKAGES] -- GO_TEST_ARGUMENTS [-- GO_TEST_ARGUMENTS]...
//
// Each set of arguments is a `go test` of its own, one after another: for packages that want
// the race detector, for those that do not, for those that want the machine for themselves.
// Flags are written -name=value. ./... stands for all packages that are named nowhere else.
package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"gotest.tools/gotestsum/testjson"
)

func main() {
	times := flag.Int("times", 1, "run everything so many `times`")
	busy := flag.Int("busy", 0, "keep so many `cores` busy with nothing meanwhile")
	without := flag.String("without", "", "`packages` that are no part of ./..., with blanks between them")
	flag.Parse()
	for range *busy {
		go func() {
			for { //nolint:staticcheck // that is what it is for
			}
		}()
	}
	s := suite{out: os.Stdout}
	sets, err := s.expand(split(flag.Args()), strings.Fields(*without))
	if err == nil {
		err = s.run(sets, *times)
	}
	s.report()
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// split cuts arguments at each "--".
func split(args []string) (sets [][]string) {
	for {
		i := slices.Index(args, "--")
		if i < 0 {
			return append(sets, args)
		}
		sets, args = append(sets, args[:i]), args[i+1:]
	}
}

// all are the packages that no set names.
const all = "./..."

// expand puts packages in the place of all.
func (s *suite) expand(sets [][]string, without []string) ([][]string, error) {
	named, err := s.list(append(slices.DeleteFunc(slices.Concat(sets...), func(arg string) bool {
		return arg == all || strings.HasPrefix(arg, "-")
	}), without...))
	if err != nil {
		return nil, err
	}
	others, err := s.list([]string{all})
	if err != nil {
		return nil, err
	}
	others = slices.DeleteFunc(others, func(p string) bool { return slices.Contains(named, p) })
	for i, set := range sets {
		if at := slices.Index(set, all); at >= 0 {
			sets[i] = slices.Replace(slices.Clone(set), at, at+1, others...)
		}
	}
	return sets, nil
}

// list returns the paths of packages.
func (s *suite) list(packages []string) ([]string, error) {
	if len(packages) == 0 {
		return nil, nil
	}
	cmd := exec.Command("go", append([]string{"list"}, packages...)...)
	cmd.Dir, cmd.Stderr = s.dir, os.Stderr
	out, err := cmd.Output()
	return strings.Fields(string(out)), err
}

// suite is what has been run so far.
type suite struct {
	out   io.Writer
	dir   string // where to run go; empty: here
	tests *testjson.Execution
	parts []part
	of    map[string]int // the part of each package
}

// part is one `go test`.
type part struct {
	args []string
	took time.Duration
}

// run runs all sets, also after one that failed: a run is to tell everything.
func (s *suite) run(sets [][]string, times int) error {
	var errs []error
	for range times {
		for _, args := range sets {
			errs = append(errs, s.test(args))
		}
	}
	return errors.Join(errs...)
}

// test runs one set.
func (s *suite) test(args []string) error {
	cmd := exec.Command("go", append([]string{"test", "-json"}, args...)...)
	cmd.Dir = s.dir
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	stderr, err := cmd.StderrPipe()
	if err != nil {
		return err
	}
	begin := time.Now()
	if err := cmd.Start(); err != nil {
		return err
	}
	tests, scanned := testjson.ScanTestOutput(testjson.ScanConfig{
		RunID: len(s.parts), Stdout: stdout, Stderr: stderr, Execution: s.tests, IgnoreNonJSONOutputLines: true,
		Handler: progress{s, testjson.NewEventFormatter(s.out, "pkgname-and-test-fails", testjson.FormatOptions{HideEmptyPackages: true})},
	})
	s.tests = tests
	err = errors.Join(scanned, cmd.Wait())
	s.parts = append(s.parts, part{args, time.Since(begin)})
	return err
}

// progress tells of each package when it is done, and of each test that fails at once.
type progress struct {
	s *suite
	testjson.EventFormatter
}

func (p progress) Event(e testjson.TestEvent, tests *testjson.Execution) error {
	if p.s.of == nil {
		p.s.of = map[string]int{}
	}
	p.s.of[e.Package] = len(p.s.parts)
	return p.Format(e, tests)
}

func (progress) Err(text string) error {
	_, err := fmt.Fprintln(os.Stderr, text)
	return err
}

// slowest is how many tests are named for their time.
const slowest = 10

func (s *suite) report() {
	if s.tests == nil {
		return
	}
	fmt.Fprintf(s.out, "\n=== Slowest\n")
	for _, t := range top(s.tests) {
		fmt.Fprintf(s.out, "%8s  %s %s\n", t.Elapsed.Round(100*time.Millisecond), t.Package, t.Test)
	}
	fmt.Fprintf(s.out, "\n=== Parts\n")
	for _, p := range s.parts {
		fmt.Fprintf(s.out, "%8s  go test %.100s\n", p.took.Round(time.Second), strings.Join(p.args, " "))
	}
	testjson.PrintSummary(s.out, s.tests, testjson.SummarizeAll&^testjson.SummarizeSkipped)
	if failed := testjson.FilterFailedUnique(s.tests.Failed()); len(failed) > 0 {
		fmt.Fprintf(s.out, "\n=== Run just that again\n")
		for _, line := range s.again(failed) {
			fmt.Fprintln(s.out, line)
		}
	}
}

// top returns the slowest tests that have no tests below them.
func top(tests *testjson.Execution) []testjson.TestCase {
	var all []testjson.TestCase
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
	slices.SortFunc(all, func(a, b testjson.TestCase) int { return cmp.Compare(b.Elapsed, a.Elapsed) })
	return all[:min(slowest, len(all))]
}

// again returns the commands that run failed tests again, with the flags that they had.
func (s *suite) again(failed []testjson.TestCase) (lines []string) {
	for _, t := range failed {
		line := "go test"
		for _, arg := range s.parts[s.of[t.Package]].args {
			if name, _, _ := strings.Cut(strings.TrimLeft(arg, "-"), "="); arg[0] == '-' && name != "run" && name != "count" {
				line += " " + arg
			}
		}
		if pattern := pattern(t.Test); pattern != "" {
			line += " -run '" + pattern + "'"
		}
		if line += " " + t.Package; !slices.Contains(lines, line) {
			lines = append(lines, line)
		}
	}
	return lines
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
